#include "server/door/client_door.h"

#include <algorithm>
#include <utility>

#include <capnp/dynamic.h>

#include "base/clock.h"
#include "base/excerpt.h"
#include "base/text.h"
#include "base/wire_names.h"
#include "net/password.h"
#include "schema/members_codec.h"
#include "schema/open_call.h"
#include "schema/status_codec.h"
#include "server/door/published_status.h"
#include "server/door/submit.h"
#include "server/door/wire.h"
#include "server/pipeline/call_rights.h"
#include "server/status/health_page.h"

namespace server {

using base::Code;
using base::Result;
using base::Status;

namespace {

std::string audited_fault(schema::Holdfast::FaultParams::Reader fault) {
  const std::string name = fault.getName();
  if (!fault.getOn()) return name.empty() && !fault.getClear() ? "" : "fault clear " + name;
  std::string all = "fault set " + name;
  for (const auto each : fault.getParameters())
    all += " " + std::string(each.getName()) + "=" + std::string(each.getValue());
  return all;
}

/// Each fault that is injected or cleared is logged and put into the journal, so that people who
/// look into an incident can tell it from a real one.
Status switch_fault(Shared& shared, schema::Holdfast::FaultParams::Reader params) {
  if (!shared.config.allow_faults) {
    return {Code::kFaultsNotAllowed, "start holdfastd with --allow-faults"};
  }
  const std::string name = params.getName();
  if (!params.getOn()) {
    if (name.empty() && !params.getClear()) return Status::ok();
    const auto faults = shared.faults.list({});
    const bool was_on = std::any_of(faults.begin(), faults.end(), [&](const schema::Fault& fault) {
      return fault.on && (name.empty() || fault.name == name);
    });
    const Status status = shared.faults.clear(name);
    if (status.is_ok() && was_on) {
      shared.lines.write(LogLevel::kWarn, "fault cleared",
                         {{"fault", name.empty() ? "all" : name}});
      shared.journal.add(
          {base::wall_ms(), base::event::kFaultCleared, 0, "", name.empty() ? "all" : name});
    }
    return status;
  }
  std::vector<FaultParameter> parameters;
  std::string text;
  for (auto each : params.getParameters()) {
    parameters.emplace_back(each.getName(), each.getValue());
    text += (text.empty() ? "" : " ") + parameters.back().first + "=" + parameters.back().second;
  }
  const std::uint64_t for_ms =
      params.getForMs() == 0 ? base::FaultSwitch::kForever : params.getForMs();
  const Status status = shared.faults.set(name, parameters, for_ms, fault_peers(shared));
  if (status.is_ok()) {
    text = base::excerpt(text);
    shared.lines.write(
        LogLevel::kWarn, "fault injected",
        {{"fault", name}, {"parameters", text}, {"for_ms", std::uint64_t{params.getForMs()}}});
    shared.journal.add(
        {base::wall_ms(), base::event::kFaultSet, 0, "", text.empty() ? name : name + " " + text});
  }
  return status;
}

}  // namespace

/// The capability of one connection. KJ may destroy it after the door, because it cancels the calls
/// of a connection in a later turn of the event loop. So it checks whether the door still exists.
class ClientDoor::Capability final : public schema::Cancellable<schema::Holdfast> {
 public:
  Capability(std::shared_ptr<const Parts*> door, std::function<Status()> become_client,
             std::shared_ptr<kj::Canceler> calls, Caller caller,
             std::shared_ptr<Forwarding> forwarding, bool is_branch)
      : door_of_(std::move(door)),
        become_client_(std::move(become_client)),
        calls_(std::move(calls)),
        forwarding_(std::move(forwarding)),
        is_branch_(is_branch),
        caller_(std::make_shared<const Caller>(std::move(caller))) {
    (*door_of_)->counters.connections += !is_branch_;
  }
  ~Capability() noexcept {
    if (*door_of_ != nullptr) (*door_of_)->counters.connections -= !is_branch_;
  }

  using AnyContext = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;

  /// Every call passes here first. So none can forget to ask what its caller may do.
  DispatchCallResult dispatchCall(std::uint64_t interface, std::uint16_t method,
                                  AnyContext context) override {
    if (method >= kMethodRights.size()) return internalUnimplemented("Holdfast", interface, method);
    keep_token_alive();
    const Needs needs =
        is_events(method) && caller_->uncertified ? Needs::kUser : kMethodRights[method].needs;
    const bool by_rights = needs != Needs::kNothing || is_events(method);
    // Faults must be set and cleared at an empty member, too.
    const bool doubts = needs == Needs::kFaults
                            ? door().pipeline.restart_has_lost_rights(caller_->author)
                            : by_rights && door().pipeline.rights_may_be_lost(caller_->author);
    if (may(needs).is_ok() && !doubts) return Cancellable::dispatchCall(interface, method, context);
    auto asked =
        fresh_rights(door().pipeline)
            .then([this, interface, method, context,
                   needs](Status&& told) mutable -> kj::Promise<void> {
              const Status status = told.is_ok() ? may(needs) : told;
              if (status.is_ok()) return Server::dispatchCall(interface, method, context).promise;
              if (needs == Needs::kFaults)
                audit_fault(context.getParams().getAs<schema::Holdfast::FaultParams>(), status);
              if (needs == Needs::kSnapshots)
                audit(door().shared.lines, *caller_, {kAuditedSnapshot}, status);
              refuse(method, status, context);
              return kj::READY_NOW;
            });
    DispatchCallResult later{kj::mv(asked), false};
#if CAPNP_VERSION_MAJOR >= 1
    later.allowCancellation = true;
#endif
    return later;
  }

  kj::Promise<void> submit(SubmitContext context) override {
    auto answered = calls_->wrap(server::submit(door(), context, caller_, is_client()));
    if (forwarding_ == nullptr) return answered;
    return answered.then([this, context]() mutable {
      const std::size_t bytes = context.getResults().totalSize().wordCount * sizeof(capnp::word);
      if (!forwarding_->backlog.admits(share_, bytes, forwarding_->sent_bytes()))
        kj::throwFatalException(KJ_EXCEPTION(OVERLOADED, "too many large answers wait to be sent"));
    });
  }
  kj::Promise<void> branch(BranchContext context) override {
    KJ_REQUIRE(forwarding_ != nullptr, "a client has no right to this call of followers");
    KJ_REQUIRE(*door_of_ != nullptr, "the door is closed");
    Caller caller = *caller_;
    caller.connection = std::make_shared<Connection>();
    context.getResults().setMember(
        kj::heap<Capability>(door_of_, nullptr, calls_, std::move(caller), forwarding_, true));
    return kj::READY_NOW;
  }
  kj::Promise<void> identify(IdentifyContext context) override {
    const std::string user = context.getParams().getUser();
    const std::string token = context.getParams().getToken();
    if (context.getParams().hasSerial() && caller_->is_member) {
      Caller known = *caller_;
      known.is_follower = true;
      known.forwarded = {context.getParams().getSerial(), context.getParams().getCertifiedMember()};
      caller_ = std::make_shared<const Caller>(std::move(known));
    }
    // At once, since the probe does not wait for the answer. Hashes take the same time to compare,
    // however much of the token is right.
    if (net::hash_token(token) == net::hash_token(door().shared.own_token)) {
      call_it({.own = true});
      return kj::READY_NOW;
    }
    const std::string& root = door().shared.config.root_token;
    if (!root.empty() && net::hash_token(token) == net::hash_token(root)) {
      call_it({.user = std::string(kv::kRoot)});
      return kj::READY_NOW;
    }
    if (user.empty()) {
      return door().host.identities().find(token).then(
          [this, context, token](Result<kv::Author>&& found) mutable {
            if (found.is_ok()) call_it(found.value(), token);
            schema::write_status(found.status(), context.getResults());
          });
    }
    // A member could change all data anyway. So it may speak for its own clients.
    if (caller_->is_member) call_it({.user = user});
    const Status stranger(Code::kUnauthenticated, "only members speak for others");
    schema::write_status(caller_->is_member ? Status::ok() : stranger, context.getResults());
    return kj::READY_NOW;
  }
  kj::Promise<void> status(StatusContext context) override {
    const bool brief = context.getParams().getBrief();
    schema::MemberStatus status = status_of(door().shared, door().http_address, brief);
    if (const auto& load = door().counters.overload)
      status.overload = {load->bottleneck, load->calls_per_second, load->bytes_per_second};
    schema::write(status, context.getResults().initStatus());
    return kj::READY_NOW;
  }
  kj::Promise<void> fault(FaultContext context) override {
    const Status status = switch_fault(door().shared, context.getParams());
    audit_fault(context.getParams(), status);
    auto results = context.getResults();
    schema::write_status(status, results);
    if (door().shared.config.allow_faults) {
      const auto faults = door().shared.faults.list(fault_peers(door().shared));
      schema::write(faults, results.initFaults(static_cast<unsigned>(faults.size())));
    }
    return kj::READY_NOW;
  }
  kj::Promise<void> health(HealthContext context) override {
    HealthQuery query;
    query.verbose = true;
    context.getResults().setJson(health_page(door().shared, query));
    return kj::READY_NOW;
  }
  kj::Promise<void> traces(TracesContext context) override {
    context.getResults().setJson(door().host.traces().json());
    return kj::READY_NOW;
  }
  kj::Promise<void> snapshot(SnapshotContext context) override {
    require_client();
    return calls_->wrap(door().exports.open(context, *caller_));
  }
  kj::Promise<void> leases(LeasesContext context) override {
    require_client();
    return calls_->wrap(ask_for_leases(door(), context, caller_));
  }
  kj::Promise<void> watch(WatchContext context) override {
    require_client();
    return door().watches.open(context, caller_);
  }
  kj::Promise<void> events(EventsContext context) override {
    require_client();
    return calls_->wrap(door().watches.events(context, caller_));
  }

 private:
  /// It needs nothing here, because the rights for its watch are checked later.
  static bool is_events(std::uint16_t method) {
    return kMethodRights[method].call == "events";
  }
  Status may(Needs needs) const {
    if (needs == Needs::kNothing) return Status::ok();
    const RightsBoard::Copy rights = door().shared.rights.read();
    Status admitted = check_uncertified(*rights, *caller_);
    if (admitted.is_ok()) admitted = PublishedStatus(door().shared).check_certificate(*caller_);
    return admitted.is_ok() ? check(*rights, caller_->author, needs) : admitted;
  }
  void audit_fault(schema::Holdfast::FaultParams::Reader fault, const Status& outcome) const {
    audit(door().shared.lines, *caller_, {audited_fault(fault)}, outcome);
  }
  /// Fills in the fields `code` and `detail`. A method whose results have none fails.
  static void refuse(std::uint16_t method, const Status& why, AnyContext context) {
    if (is_events(method)) {
      auto results = context.getResults(capnp::MessageSize{64, 0});
      return schema::write_status(why,
                                  results.initAs<schema::Holdfast::EventsResults>().initBatch());
    }
    const auto type = capnp::Schema::from<schema::Holdfast>().getMethods()[method].getResultType();
    KJ_IF_MAYBE (code, type.findFieldByName("code")) {
      auto results =
          context.getResults(capnp::MessageSize{64, 0}).initAs<capnp::DynamicStruct>(type);
      results.set(*code, static_cast<std::uint16_t>(why.code()));
      results.set("detail", base::printable(why.detail()).c_str());
    } else {
      // KJ_EXCEPTION would add the C++ expression to the text.
      kj::throwFatalException(kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                            kj::str(base::printable(why.to_string()).c_str())));
    }
  }
  void keep_token_alive() {
    constexpr std::uint64_t kEveryMs = 1000;
    if (caller_->token.empty() || base::boot_ms() < next_renewal_ms_) return;
    next_renewal_ms_ = base::boot_ms() + kEveryMs;
    door().pipeline.renew_token(caller_);
  }
  void call_it(kv::Author author, std::string token = "") {
    Caller known = *caller_;
    known.author = std::move(author);
    known.token = std::move(token);
    caller_ = std::make_shared<const Caller>(std::move(known));
  }
  const Parts& door() const {
    KJ_REQUIRE(*door_of_ != nullptr, "the door is closed");
    return **door_of_;
  }
  /// Runs `become_client_` until it has succeeded once. Methods for operators (status, health,
  /// traces, fault) do not call this. So they work also when there are too many clients, and
  /// injected faults can always be cleared.
  Status is_client() {
    if (!become_client_) return Status::ok();
    Status status = become_client_();
    if (status.is_ok()) become_client_ = nullptr;
    return status;
  }
  void require_client() {
    const Status status = is_client();
    if (!status.is_ok()) {
      kj::throwFatalException(KJ_EXCEPTION(OVERLOADED, status.detail().c_str()));
    }
  }
  const std::shared_ptr<const Parts*> door_of_;
  std::function<Status()> become_client_;
  /// Cancels the calls of this connection when it ends. Cap'n Proto does so too, but if a faulty
  /// client has used one question id for two calls, it knows only one of them.
  const std::shared_ptr<kj::Canceler> calls_;
  const std::shared_ptr<Forwarding> forwarding_;
  const bool is_branch_;
  AnswerBacklog::Share share_;
  CallerPtr caller_;
  std::uint64_t next_renewal_ms_ = 0;
};

schema::Holdfast::Client ClientDoor::connect(std::function<Status()> become_client,
                                             std::shared_ptr<kj::Canceler> calls, Caller caller,
                                             std::shared_ptr<Forwarding> forwarding) {
  return kj::heap<Capability>(self_, std::move(become_client), std::move(calls), std::move(caller),
                              std::move(forwarding), false);
}

}  // namespace server

#include "server/door/client_door.h"

#include <algorithm>
#include <utility>

#include <capnp/dynamic.h>

#include "base/clock.h"
#include "base/excerpt.h"
#include "net/password.h"
#include "schema/codec.h"
#include "schema/members_codec.h"
#include "server/door/tokens.h"
#include "server/door/wire.h"
#include "server/status/health_page.h"

namespace server {

using base::Code;
using base::Result;
using base::Status;

/// One submit that is under way. The request for its call at place `i` has the id number *
/// kMaxCalls + i.
/// When a client cancels its submit, the member still works on the requests. So the Submission
/// stays, and counts against the connection's limit, until they are answered or their deadline
/// passes.
struct ClientDoor::Submission {
  enum class Turn : std::uint8_t {
    kNotNeeded,
    kWaits,
    kCame,
    /// hand_on() and send_due() do not send it: it waits for rights or a password, or its time is
    /// over.
    kElsewhere,
  };

  SubmitCall call;
  InFlight in_flight;  // unanswered calls of the connection, all submits together
  CallerPtr caller;
  std::vector<std::vector<std::string>> audits;  // of each call, as ClientRequest::audit
  std::vector<std::optional<RequestOutcome>> outcomes;
  std::vector<Turn> turns;             // of each call
  std::vector<std::uint64_t> work_us;  // of each call, as ClientRequest::work_us
  std::vector<bool> writes;            // for each call: whether it can change anything
  std::vector<std::uint64_t> traces;  // for each call: the id by which its client can find it again
  std::uint64_t began_us = 0;
  std::uint64_t deadline_ms = 0;
  std::size_t open = 0;  // calls without an outcome
};

/// The content of one submit, copied out of its message.
struct ClientDoor::Submitted {
  struct Each {
    std::uint64_t trace = 0;
    std::size_t size_bytes = 0;
    Result<ClientRequest> request;                        // an error refuses the call
    std::optional<PasswordCall> password = std::nullopt;  // then `request` holds nothing
  };
  CallerPtr caller;
  std::uint64_t number = 0;
  std::uint64_t deadline_ms = 0;
  std::vector<Each> calls;
};

/// The capability of one connection. KJ may destroy it after the door, because it cancels the calls
/// of a connection in a later turn of the event loop. So it checks whether the door still exists.
class ClientDoor::Connection final : public schema::Holdfast::Server {
 public:
  Connection(std::shared_ptr<ClientDoor*> door, std::function<Status()> become_client,
             std::shared_ptr<kj::Canceler> calls, Caller caller)
      : door_of_(std::move(door)),
        become_client_(std::move(become_client)),
        calls_(std::move(calls)),
        caller_(std::make_shared<const Caller>(std::move(caller))) {
    ++(*door_of_)->counters_.connections;
  }
  ~Connection() noexcept {
    if (*door_of_ != nullptr) --(*door_of_)->counters_.connections;
  }

  using AnyContext = capnp::CallContext<capnp::AnyPointer, capnp::AnyPointer>;

  /// Every call passes here first. So none can forget to ask what its caller may do.
  DispatchCallResult dispatchCall(std::uint64_t interface, std::uint16_t method,
                                  AnyContext context) override {
    if (method >= kMethodRights.size()) return internalUnimplemented("Holdfast", interface, method);
    keep_token_alive();
    const Needs needs = kMethodRights[method].needs;
    const bool by_rights = needs != Needs::kNothing || is_events(method);
    if (may(needs).is_ok() && !(by_rights && door().rights_may_be_lost(caller_->author)))
      return Server::dispatchCall(interface, method, context);
    auto asked = door().fresh_rights().then(
        [this, interface, method, context, needs](Status&& told) mutable -> kj::Promise<void> {
          const Status status = told.is_ok() ? may(needs) : told;
          if (status.is_ok()) return Server::dispatchCall(interface, method, context).promise;
          if (needs == Needs::kFaults)
            audit_fault(context.getParams().getAs<schema::Holdfast::FaultParams>(), status);
          if (needs == Needs::kSnapshots)
            audit(door().shared_.lines, *caller_, {kAuditedSnapshot}, status);
          refuse(method, status, context);
          return kj::READY_NOW;
        });
    return {kj::mv(asked), false};
  }

  kj::Promise<void> submit(SubmitContext context) override {
    return calls_->wrap(door().submit(context, in_flight_, is_client(), caller_));
  }
  kj::Promise<void> identify(IdentifyContext context) override {
    const std::string user = context.getParams().getUser();
    const std::string token = context.getParams().getToken();
    // At once, since the probe does not wait for the answer. Hashes take the same time to compare,
    // however much of the token is right.
    if (net::hash_token(token) == net::hash_token(door().shared_.own_token)) {
      call_it({.own = true});
      return kj::READY_NOW;
    }
    const std::string& root = door().shared_.config.root_token;
    if (!root.empty() && net::hash_token(token) == net::hash_token(root)) {
      call_it({.user = std::string(kv::kRoot)});
      return kj::READY_NOW;
    }
    if (user.empty()) {
      return door().find_login(token).then(
          [this, context, token](Result<kv::Author>&& found) mutable {
            if (found.is_ok()) call_it(found.value(), token_hash(token));
            answer(found.status(), context.getResults());
          });
    }
    // A member could change all data anyway. So it may speak for its own clients.
    if (caller_->is_member) call_it({.user = user});
    const Status stranger(Code::kUnauthenticated, "only members speak for others");
    answer(caller_->is_member ? Status::ok() : stranger, context.getResults());
    return kj::READY_NOW;
  }
  kj::Promise<void> status(StatusContext context) override {
    const bool brief = context.getParams().getBrief();
    schema::write(status_of(door().shared_, door().http_address_, brief),
                  context.getResults().initStatus());
    return kj::READY_NOW;
  }
  kj::Promise<void> fault(FaultContext context) override {
    const Status status = door().switch_fault(context.getParams());
    audit_fault(context.getParams(), status);
    auto results = context.getResults();
    answer(status, results);
    if (door().shared_.config.allow_faults) {
      const auto faults = door().shared_.faults.list(fault_peers(door().shared_));
      schema::write(faults, results.initFaults(static_cast<unsigned>(faults.size())));
    }
    return kj::READY_NOW;
  }
  kj::Promise<void> health(HealthContext context) override {
    HealthQuery query;
    query.verbose = true;
    context.getResults().setJson(health_page(door().shared_, query));
    return kj::READY_NOW;
  }
  kj::Promise<void> traces(TracesContext context) override {
    context.getResults().setJson(door().traces_.json());
    return kj::READY_NOW;
  }
  kj::Promise<void> snapshot(SnapshotContext context) override {
    require_client();
    return calls_->wrap(door().exports_.open(context, *caller_));
  }
  kj::Promise<void> leases(LeasesContext context) override {
    require_client();
    const kv::Author& author = caller_->author;
    const bool all = kv::may_do_everything(*door().shared_.rights.read(), author);
    return calls_->wrap(
        door().leases_.ask(context, all ? std::nullopt : std::optional(author.user)));
  }
  kj::Promise<void> watch(WatchContext context) override {
    require_client();
    return door().watches_.open(context, caller_->author);
  }
  kj::Promise<void> events(EventsContext context) override {
    require_client();
    return calls_->wrap(door().watches_.events(context, caller_->author));
  }

 private:
  /// It needs nothing here, because the rights for its watch are checked later.
  static bool is_events(std::uint16_t method) { return kMethodRights[method].call == "events"; }
  Status may(Needs needs) const {
    if (needs == Needs::kNothing) return Status::ok();
    return check(*door().shared_.rights.read(), caller_->author, needs);
  }
  void audit_fault(schema::Holdfast::FaultParams::Reader fault, const Status& outcome) const {
    audit(door().shared_.lines, *caller_, {audited(fault)}, outcome);
  }
  template <class Results>
  static void answer(const Status& status, Results to) {
    to.setCode(static_cast<std::uint16_t>(status.code()));
    to.setDetail(status.detail());
  }
  /// Fills in the fields `code` and `detail`. A method whose results have none fails.
  static void refuse(std::uint16_t method, const Status& why, AnyContext context) {
    if (is_events(method)) {
      auto results = context.getResults(capnp::MessageSize{64, 0});
      return answer(why, results.initAs<schema::Holdfast::EventsResults>().initBatch());
    }
    const auto type = capnp::Schema::from<schema::Holdfast>().getMethods()[method].getResultType();
    KJ_IF_MAYBE (code, type.findFieldByName("code")) {
      auto results =
          context.getResults(capnp::MessageSize{64, 0}).initAs<capnp::DynamicStruct>(type);
      results.set(*code, static_cast<std::uint16_t>(why.code()));
      results.set("detail", why.detail().c_str());
    } else {
      // KJ_EXCEPTION would add the C++ expression to the text.
      kj::throwFatalException(kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                            kj::str(why.to_string().c_str())));
    }
  }
  void keep_token_alive() {
    constexpr std::uint64_t kEveryMs = 1000;
    if (token_hash_.empty() || base::boot_ms() < next_renewal_ms_) return;
    next_renewal_ms_ = base::boot_ms() + kEveryMs;
    door().renew_login(caller_->author, token_hash_);
  }
  void call_it(kv::Author author, std::string token_hash = "") {
    token_hash_ = std::move(token_hash);
    Caller known = *caller_;
    known.author = std::move(author);
    caller_ = std::make_shared<const Caller>(std::move(known));
  }
  ClientDoor& door() const {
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
  const std::shared_ptr<ClientDoor*> door_of_;
  std::function<Status()> become_client_;
  /// Cancels the calls of this connection when it ends. Cap'n Proto does so too, but if a faulty
  /// client has used one question id for two calls, it knows only one of them.
  const std::shared_ptr<kj::Canceler> calls_;
  const InFlight in_flight_ = std::make_shared<std::size_t>(0);
  CallerPtr caller_;
  std::string token_hash_;  // of the token that has proved who the caller is; empty: none has
  std::uint64_t next_renewal_ms_ = 0;
};

ClientDoor::ClientDoor(ClientDoorOptions options, Shared& shared, std::string http_address,
                       DoorPorts ports, DoorCounters& counters)
    : options_(options),
      shared_(shared),
      http_address_(std::move(http_address)),
      state_(ports.state),
      send_(std::move(ports.send)),
      work_slowly_(std::move(ports.work_slowly)),
      counters_(counters),
      admission_(options_.admission),
      exports_(shared_, ports.state, std::move(ports.post)),
      traces_(shared_.config.name, shared_.timelines,
              [this](base::MemberId id) { return known_member(shared_, id).name; }),
      leases_(shared_, std::move(ports.send_leases)),
      watches_(
          shared_, std::move(ports.pull),
          [this](std::function<void(const Status&)> then) { with_fresh_rights(std::move(then)); },
          [this](const kv::Author& author) { return rights_may_be_lost(author); }),
      self_(std::make_shared<ClientDoor*>(this)),
      failed_logins_(shared_.lines) {}
ClientDoor::~ClientDoor() {
  *self_ = nullptr;
}

schema::Holdfast::Client ClientDoor::connect(std::function<Status()> become_client,
                                             std::shared_ptr<kj::Canceler> calls, Caller caller) {
  return kj::heap<Connection>(self_, std::move(become_client), std::move(calls), std::move(caller));
}

kj::Promise<void> ClientDoor::submit(SubmitCall::Context context, InFlight in_flight,
                                     const Status& client, CallerPtr caller) {
  return SubmitCall::begin(
      context,
      [&](schema::Holdfast::SubmitParams::Reader params) {
        return read(params, *in_flight, client, std::move(caller));
      },
      [&](SubmitCall call, Submitted submitted) {
        keep(std::move(call), std::move(submitted), in_flight);
      });
}

/// `client`: why this connection cannot be one of a client; ok if it is one.
ClientDoor::Submitted ClientDoor::read(schema::Holdfast::SubmitParams::Reader params,
                                       std::size_t in_flight, const Status& client,
                                       CallerPtr caller) {
  const auto calls = params.getCalls();
  KJ_REQUIRE(calls.size() <= kMaxCalls, "too many calls in one submit");
  // Throws if all calls together are larger than their message allows. They can be, if they point
  // to the same bytes. The size of each single call does not count towards that limit.
  (void)params.totalSize();
  const std::uint32_t asked_ms = params.getDeadlineMs();
  const std::uint32_t wait_ms =
      asked_ms == 0 ? options_.default_deadline_ms : std::min(asked_ms, options_.max_deadline_ms);
  const Seen seen = schema::read(params.getSeen());
  std::size_t room = client.is_ok() ? admission_.room(in_flight) : 0;
  Submitted submitted;
  submitted.caller = std::move(caller);
  submitted.number = next_number_++;
  submitted.deadline_ms = base::boot_ms() + wait_ms;
  for (unsigned i = 0; i < calls.size(); ++i) {
    // What operators ask for is always let in. Other calls are refused before they cost more than
    // this.
    const bool let_in = calls[i].isMembers() || calls[i].isMoveLeader() || room > 0;
    if (let_in && room > 0) --room;
    auto request =
        let_in ? understand(calls[i], submitted.number * kMaxCalls + i, submitted.caller->author)
               : (client.is_ok() ? admission_.refusal() : client);
    if (request.is_ok()) {
      request->seen = seen;
      request->deadline_ms = submitted.deadline_ms;
      judge(request.value(), needs_of(calls[i]), submitted.caller->author);
    }
    const std::size_t size_bytes = calls[i].totalSize().wordCount * sizeof(capnp::word) + 64;
    submitted.calls.push_back({calls[i].getTrace(), size_bytes, std::move(request)});
    if (calls[i].isHashPassword())
      submitted.calls.back().password = {false, "", calls[i].getHashPassword(), submitted.caller};
    if (calls[i].isLogIn())
      submitted.calls.back().password = {true, calls[i].getLogIn().getUser(),
                                         calls[i].getLogIn().getPassword(), submitted.caller};
  }
  return submitted;
}

void ClientDoor::keep(SubmitCall call, Submitted submitted, InFlight in_flight) {
  const std::size_t size = submitted.calls.size();
  admission_.began(*in_flight, size);
  counters_.calls += size;
  auto kept = std::make_unique<Submission>(
      Submission{.call = std::move(call),
                 .in_flight = std::move(in_flight),
                 .caller = submitted.caller,
                 .audits = std::vector<std::vector<std::string>>(size),
                 .outcomes = std::vector<std::optional<RequestOutcome>>(size),
                 .turns = std::vector<Submission::Turn>(size),
                 .work_us = std::vector<std::uint64_t>(size),
                 .writes = std::vector<bool>(size),
                 .traces = {},
                 .began_us = base::boot_us(),
                 .deadline_ms = submitted.deadline_ms,
                 .open = size});
  Submission& submission = *kept;
  const std::uint64_t number = submitted.number;
  hand_on(submission, std::move(submitted));
  submissions_.emplace(number, std::move(kept));
  deadlines_.emplace(submission.deadline_ms, number);
  if (submission.open == 0) complete(number);
  send_due();
  check_next_passwords();
}

/// Sends the requests of a submit to the loop, except those that wait for their turn.
void ClientDoor::hand_on(Submission& submission, Submitted submitted) {
  using Turn = Submission::Turn;
  const Status full(Code::kOverloaded, "too much is queued at this member");
  std::vector<Submitted::Each>& calls = submitted.calls;
  std::vector<ClientRequest> requests;
  std::size_t size_bytes = 0;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    auto& request = calls[i].request;
    submission.traces.push_back(calls[i].trace);
    if (!request) {
      refuse(submission, i, request.status());
      continue;
    }
    submission.writes[i] = !std::holds_alternative<ReadRequest>(request->body);
    submission.audits[i] = std::move(request->audit);
    if (calls[i].password) {
      submission.turns[i] = Turn::kElsewhere;
      auto outcome = use_password(request->id, std::move(*calls[i].password));
      if (outcome) settle(submission, i, std::move(*outcome));
    } else if (request->may) {
      send_if_allowed(std::move(request).value(), calls[i].size_bytes);
      submission.turns[i] = Turn::kElsewhere;
    } else if (request->work_us == 0 || !options_.turns) {
      requests.push_back(std::move(request).value());
      size_bytes += calls[i].size_bytes;
    } else {
      Turns& turns = submission.writes[i] ? write_turns_ : read_turns_;
      submission.work_us[i] = request->work_us;
      if (turns.add(std::move(request).value(), calls[i].size_bytes, submission.in_flight.get())) {
        submission.turns[i] = Turn::kWaits;
      } else {
        refuse(submission, i, full);
      }
    }
  }
  if (requests.empty() || send_(std::move(requests), size_bytes)) return;
  for (std::size_t i = 0; i < calls.size(); ++i) {
    if (!submission.outcomes[i] && submission.turns[i] == Turn::kNotNeeded)
      refuse(submission, i, full);
  }
}

void ClientDoor::send_due() {
  send_due(read_turns_);
  send_due(write_turns_);
}

/// Hands on the requests whose turn has come.
void ClientDoor::send_due(Turns& turns) {
  const auto submission_of = [this](std::uint64_t id) -> Submission* {
    const auto at = submissions_.find(id / kMaxCalls);
    return at == submissions_.end() ? nullptr : at->second.get();
  };
  Turns::Due due = turns.take([&](std::uint64_t id) {
    Submission* submission = submission_of(id);
    return submission != nullptr && submission->call.waits();
  });
  if (due.requests.empty()) return;
  std::vector<std::uint64_t> ids;
  for (const ClientRequest& request : due.requests) {
    ids.push_back(request.id);
    submission_of(request.id)->turns[request.id % kMaxCalls] = Submission::Turn::kCame;
  }
  if (send_(std::move(due.requests), due.size_bytes)) return;
  for (const std::uint64_t id : ids) {
    Submission& submission = *submission_of(id);
    refuse(submission, id % kMaxCalls, {Code::kOverloaded, "too much is queued at this member"});
    if (submission.open == 0) complete(id / kMaxCalls);
  }
}

void ClientDoor::refuse(Submission& submission, std::size_t call, Status status) {
  ++counters_.refused_calls;
  settle(submission, call, refusal(std::move(status)));
}

RequestOutcome ClientDoor::refusal(Status status) const {
  RequestOutcome outcome;
  outcome.status = std::move(status);
  outcome.header = header_of(shared_);
  outcome.leader = shared_.board.read()->replica.core.leader;
  return outcome;
}

void ClientDoor::settle(Submission& submission, std::size_t call, RequestOutcome outcome) {
  CHECK(!submission.outcomes[call].has_value(), "one outcome a call");
  if (submission.turns[call] == Submission::Turn::kCame) {
    (submission.writes[call] ? write_turns_ : read_turns_).ended(submission.work_us[call]);
  }
  const Status result = outcome.status.is_ok() ? Status(outcome.reply.code, "") : outcome.status;
  audit(shared_.lines, *submission.caller, submission.audits[call], result);
  const std::uint64_t now_us = base::boot_us();
  if (outcome.status.is_ok()) {
    base::DurationHistogram& times =
        submission.writes[call] ? shared_.write_times : shared_.read_times;
    times.record_us(now_us - submission.began_us);
  }
  traces_.ended({.trace = submission.traces[call],
                 .kind = submission.writes[call] ? "write" : "read",
                 .began_us = submission.began_us,
                 .ended_us = now_us,
                 .status = outcome.status,
                 .term = outcome.header.term,
                 .index = outcome.index});
  submission.outcomes[call] = submission.call.waits() ? std::move(outcome) : RequestOutcome();
  --submission.open;
  admission_.ended(*submission.in_flight);
}

void ClientDoor::answer(std::vector<ClientAnswer> answers) {
  for (auto& answer : answers) {
    if (answer.id >= LeaseCalls::kFirstId) {
      leases_.answer(std::move(answer));
      continue;
    }
    if (answer.id >= kFirstOwnId) {
      own_read_done(answer.id, answer.outcome.status);
      continue;
    }
    login_done(answer.id, answer.outcome);
    const std::uint64_t number = answer.id / kMaxCalls;
    const auto at = submissions_.find(number);
    if (at == submissions_.end()) {  // it was answered at its deadline
      if (const auto late = late_writes_.extract(answer.id)) write_turns_.ended(late.mapped());
      continue;
    }
    settle(*at->second, answer.id % kMaxCalls, std::move(answer.outcome));
    if (at->second->open == 0) complete(number);
  }
  send_due();
}

void ClientDoor::tick(std::uint64_t now_ms) {
  exports_.expire(now_ms);
  leases_.expire(now_ms);
  look_at_rights();
  failed_logins_.tick(now_ms);
  watches_.tick(now_ms);
  admission_.tick(now_ms, shared_.apply_backlog.waits_us());
  read_turns_.tick(now_ms, shared_.apply_backlog.waits_us());
  write_turns_.tick(now_ms, shared_.apply_backlog.waits_us());
  counters_.calls_let_in = admission_.limit();
  counters_.submits = submissions_.size();
  counters_.lease_questions = leases_.open();
  counters_.polls = watches_.polls();
  counters_.snapshots = exports_.size();
  counters_.watches = watches_.watches();
  counters_.watch_events = watches_.sent_events();
  while (!deadlines_.empty() && deadlines_.begin()->first <= now_ms) {
    time_out(deadlines_.begin()->second);
  }
  send_due();
}

/// Answers the calls of a submit whose time is over. A write that was proposed may still be
/// applied, so its client is told that the outcome is unknown. All other calls have no effect any
/// more.
void ClientDoor::time_out(std::uint64_t number) {
  Submission& submission = *submissions_.at(number);
  for (std::size_t i = 0; i < submission.outcomes.size(); ++i) {
    if (submission.outcomes[i]) continue;
    ++counters_.timed_out_calls;
    const std::uint64_t id = number * kMaxCalls + i;
    const bool waits = submission.turns[i] == Submission::Turn::kWaits || unproven_.contains(id);
    if (submission.writes[i] && submission.turns[i] == Submission::Turn::kCame) {
      // Otherwise a client with short deadlines would fill the log with work for minutes.
      late_writes_.emplace(id, submission.work_us[i]);
      submission.turns[i] = Submission::Turn::kElsewhere;
    }
    if (!submission.writes[i]) state_.apply.abandon(id);
    logins_.erase(id);
    RequestOutcome outcome;
    outcome.status =
        submission.writes[i] && !waits
            ? Status(Code::kTimeout, "not answered in time")
            : Status(Code::kTimeoutBeforeSend, "not answered in time; the call had no effect");
    outcome.header = header_of(shared_);
    outcome.leader = shared_.board.read()->replica.core.leader;
    settle(submission, i, std::move(outcome));
  }
  complete(number);
}

bool ClientDoor::is_awaited(std::uint64_t id) const {
  const auto at = submissions_.find(id / kMaxCalls);
  return at != submissions_.end() && !at->second->outcomes[id % kMaxCalls] &&
         at->second->call.waits();
}

void ClientDoor::complete(std::uint64_t number) {
  const auto at = submissions_.find(number);
  const std::unique_ptr<Submission> submission = std::move(at->second);
  submissions_.erase(at);
  deadlines_.erase({submission->deadline_ms, number});
  submission->call.answer([&](schema::Holdfast::SubmitResults::Builder to) {
    const auto size = static_cast<unsigned>(submission->outcomes.size());
    to.setCallsLetIn(static_cast<std::uint32_t>(admission_.share()));
    auto outcomes = to.initOutcomes(size);
    std::size_t room_bytes = options_.answer_bytes;
    for (unsigned i = 0; i < size; ++i) {
      room_bytes -= write_outcome(*submission->outcomes[i], shared_, room_bytes, outcomes[i]);
    }
  });
}

/// Each fault that is injected or cleared is logged and put into the journal, so that people who
/// look into an incident can tell it from a real one.
Status ClientDoor::switch_fault(schema::Holdfast::FaultParams::Reader params) {
  if (!shared_.config.allow_faults) {
    return {Code::kFaultsNotAllowed, "start holdfastd with --allow-faults"};
  }
  const std::string name = params.getName();
  if (!params.getOn()) {
    if (name.empty() && !params.getClear()) return Status::ok();
    const auto faults = shared_.faults.list({});
    const bool was_on = std::any_of(faults.begin(), faults.end(), [&](const schema::Fault& fault) {
      return fault.on && (name.empty() || fault.name == name);
    });
    const Status status = shared_.faults.clear(name);
    if (status.is_ok() && was_on) {
      shared_.lines.write(LogLevel::kWarn, "fault cleared",
                          {{"fault", name.empty() ? "all" : name}});
      shared_.journal.add({base::wall_ms(), "fault-cleared", 0, "", name.empty() ? "all" : name});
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
  const Status status = shared_.faults.set(name, parameters, for_ms, fault_peers(shared_));
  if (status.is_ok()) {
    text = base::excerpt(text);
    shared_.lines.write(
        LogLevel::kWarn, "fault injected",
        {{"fault", name}, {"parameters", text}, {"for_ms", std::uint64_t{params.getForMs()}}});
    shared_.journal.add(
        {base::wall_ms(), "fault-set", 0, "", text.empty() ? name : name + " " + text});
  }
  return status;
}

}  // namespace server

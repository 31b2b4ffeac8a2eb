#include "sim/member/pipeline_host.h"

#include <algorithm>
#include <utility>

namespace sim {
namespace {

constexpr Time kNativeTimeout = 5 * kSecond;
/// One batch in so many finds the mailbox of the loop full.
constexpr std::uint64_t kFullOneIn = 200;

}  // namespace

PipelineHost::PipelineHost(Node& node, std::shared_ptr<bool> alive,
                           const server::PipelineOptions& options, std::uint64_t seed)
    : node_(node),
      alive_(std::move(alive)),
      random_(seed),
      pipeline_(options, {*this, *this, *this, forwarder_, *this, *this, nullptr, nullptr},
                counters_) {}

EventQueue::Event PipelineHost::event(std::function<void()> work) const {
  return [&node = node_, alive = alive_, work = std::move(work)] {
    if (*alive) node.post(work);
  };
}

server::Answer PipelineHost::failure(base::Code code) const {
  return server::answer_of({code, "on the way to the leader"}, *this);
}

std::function<void()> PipelineHost::call(const server::CallerPtr& caller, server::Call::Body body,
                                         Done done, std::uint32_t timeout_ms) {
  const auto call =
      std::make_shared<server::Call>(server::Call{.body = std::move(body),
                                                  .caller = caller,
                                                  .timeout_ms = pipeline_.managed_timeout_ms(),
                                                  .managed = true});
  if (timeout_ms != 0) call->client_deadline_ms = now_ms() + timeout_ms;
  node_.post([this, call, done = std::move(done)] { begin(call, done); });
  return event([this, call] { pipeline_.cancel(call); });
}

void PipelineHost::serve(std::size_t from, server::Call::Body body, std::uint32_t timeout_ms,
                         std::function<void(PipelineHost&, server::Answer&&)> done) {
  server::CallerPtr& caller = followers_[from];
  if (caller == nullptr) caller = std::make_shared<server::Caller>();
  const auto call = std::make_shared<server::Call>(
      server::Call{.body = std::move(body), .caller = caller, .timeout_ms = timeout_ms});
  node_.post([this, call, done = std::move(done)] {
    admit(call, [this, done](server::Answer&& answer) { done(*this, std::move(answer)); });
  });
}

void PipelineHost::call_native(server::Call::Body body, const server::Seen& seen, Done done) {
  const Time timeout = std::max(kNativeTimeout, node_.options().client_timeout.high);
  const auto call = std::make_shared<server::Call>(
      server::Call{.body = std::move(body),
                   .caller = nullptr,
                   .timeout_ms = static_cast<std::uint32_t>(timeout / kMillisecond),
                   .seen = seen});
  node_.post([this, call, done = std::move(done)] {
    // They share a connection, as the threads of a program do, while it may have more calls.
    if (native_->connection->calls >= node_.options().calls_per_connection)
      native_ = std::make_shared<server::Caller>();
    call->caller = native_;
    admit(call, done);
  });
}

/// As server/door/submit.cc.
void PipelineHost::admit(const server::CallPtr& call, Done done) {
  server::Admission& admission = pipeline_.admission();
  const bool is_exempt = call->is<server::LeasesRequest>() || call->is<server::MemberChange>() ||
                         call->is<server::MoveLeaderRequest>();
  if (!is_exempt && admission.room(call->caller->connection->calls) == 0)
    call->body = admission.refusal();
  begin(call, std::move(done));
}

void PipelineHost::begin(const server::CallPtr& call, Done done) {
  call->done = [this, &body = call->body, done = std::move(done)](server::Answer&& answer) {
    const auto* open = std::get_if<kv::OpenSession>(&body);
    if (open != nullptr && answer.status.is_ok() && answer.session != open->session)
      journal().violation("a session has another id than was drawn for it");
    done(std::move(answer));
  };
  open_.push_back(call);
  pipeline_.begin(call);
}

bool PipelineHost::carries_member_change() const {
  return std::ranges::any_of(open_, [](const server::CallPtr& call) {
    return call->is<server::MemberChange>() && !call->has_ended();
  });
}

void PipelineHost::tick() {
  const std::uint64_t now = now_ms();
  pipeline_.tick(now);
  if (status_.draining) (void)pipeline_.drain();
  std::erase_if(open_, [](const server::CallPtr& call) { return call->has_ended(); });
  if (std::ranges::any_of(open_, [now](const auto& call) { return call->deadline_ms <= now; }))
    journal().violation("node " + std::to_string(number()) + " keeps a call beyond its deadline");
}

server::Header PipelineHost::header() const {
  const kv::Position& at = status_.position;
  return {.cluster = node_.identity().cluster,
          .generation = at.generation,
          .member = node_.id(),
          .revision = at.revision,
          .term = status_.core.term,
          .time = at.time,
          .applied = at.applied,
          .hash = at.hash,
          .lacks_writes = status_.last_write.is_missing_at(at)};
}

std::vector<schema::Member> PipelineHost::members_of(const raft::Configuration& all) const {
  std::vector<schema::Member> members;
  for (const base::MemberId id : all.ids())
    members.push_back({id, all.find(id)->incarnation, "", "", "", all.find_voter(id) != nullptr});
  return members;
}

void PipelineHost::flush_soon() {
  surroundings().queue->after(0, event([this] { pipeline_.flush(); }));
}

void PipelineHost::mail(Time& last, std::function<void()> work) {
  last = std::max(last, surroundings().queue->now() + node_.options().mailbox_delay.draw(random_));
  surroundings().queue->at(last, event(std::move(work)));
}

/// The worst case for a crash: the flag goes at once, and comes only with the end of the sync.
void PipelineHost::store_ack_flag(bool raised, std::function<void(bool)> then) {
  if (!raised) node_.told().ack_flag = false;
  journal().count(raised ? "flag of acknowledgements raised" : "flag of acknowledgements lowered");
  const Time sync = raised ? node_.disk().sync_delay.draw(random_) + node_.disk().fsync : 0;
  from_disk_ = std::max(from_disk_, surroundings().queue->now()) + sync;
  end_ack_flag_store(raised, std::move(then));
}

/// The sync of a raised flag hangs with the disk. No later store is under way, so the order stays.
void PipelineHost::end_ack_flag_store(bool raised, std::function<void(bool)> then) {
  mail(from_disk_, [this, raised, then = std::move(then)] {
    if (raised && node_.disk().hangs) {
      from_disk_ = surroundings().queue->now() + 20 * kMillisecond;
      return end_ack_flag_store(raised, then);
    }
    Node::Told& told = node_.told();
    told.ack_flag = raised;
    if (raised) told.before_overdue_flag.reset();
    then(true);
  });
}

void PipelineHost::ack_flag_is_overdue(std::uint64_t) {
  journal().count("flag of acknowledgements overdue");
  node_.told().before_overdue_flag = node_.told().written;
}

bool PipelineHost::send(std::vector<server::ClientRequest>&& requests, std::size_t) {
  if (node_.options().spurious_refusals && random_.chance(kFullOneIn)) return false;
  mail(to_loop_, [this, requests = std::move(requests)] {
    for (const server::ClientRequest& request : requests) {
      node_.submit(request, [this, id = request.id](const server::RequestOutcome& outcome) {
        mail(from_loop_, [this, id, outcome] { pipeline_.answer({{id, outcome}}); });
      });
    }
  });
  return true;
}

}  // namespace sim

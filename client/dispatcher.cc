// The way of a call from submit() to the message that carries it: queues, batches, sessions.
#include "client/dispatcher.h"

#include <algorithm>
#include <random>

#include "kv/size.h"
#include "schema/codec.h"
#include "schema/members_codec.h"

namespace client {
namespace {

std::uint64_t seed_of(const Options& options) {
  if (options.seed != 0) return options.seed;
  std::random_device device;
  return static_cast<std::uint64_t>(device()) << 32 | device();
}

}  // namespace

Dispatcher::Dispatcher(net::Loop& loop, Options options, kj::Timer& timer)
    : loop_(loop),
      timer_(timer),
      options_(std::move(options)),
      known_(KnownCluster::of(options_)),
      random_(seed_of(options_)),
      endpoints_(options_.endpoints, random_.next()),
      seen_(options_.seen),
      tasks_(*this) {
  if (options_.reads_in_order) endpoints_.go_in_order();
}

Dispatcher::~Dispatcher() = default;

std::uint64_t Dispatcher::now_ms() const {
  return static_cast<std::uint64_t>((timer_.now() - kj::origin<kj::TimePoint>()) /
                                    kj::MILLISECONDS);
}

void Dispatcher::taskFailed(kj::Exception&& exception) {
  // Every task handles its own failures. A failure that gets here is a bug in this library.
  CHECK(false, "a task of the client failed: " + describe(exception));
}

kj::Promise<Outcome> Dispatcher::submit(CallPtr call) {
  auto paf = kj::newPromiseAndFulfiller<Outcome>();
  call->fulfiller = kj::mv(paf.fulfiller);
  // The calls in flight may all be writes that wait for a session, so its opening has no bound. Nor
  // has its closing, which frees memory of the members.
  const bool counts =
      call->kind != Call::Kind::kOpenSession && call->kind != Call::Kind::kCloseSession;
  if (counts && calls_.size() >= options_.calls_max) {
    Outcome outcome;
    outcome.status = base::Status(
        base::Code::kOverloaded,
        "this client already has " + std::to_string(calls_.size()) + " calls in flight");
    call->fulfiller->fulfill(kj::mv(outcome));
    return kj::mv(paf.promise);
  }
  call->id = ++last_id_;
  call->trace = random_.next() | 1;  // never 0, which means that a call has no trace
  // A message that is too large ends the connection, so everything that can be long counts.
  const MemberChange& change = call->change;
  call->size_bytes = kv::size_bytes(call->transaction) + call->user.size() + call->password.size() +
                     call->to.size() + change.name.size() + change.peer_address.size() +
                     change.client_address.size();
  call->started_ms = now_ms();
  call->deadline_ms = call->started_ms + options_.timeout_ms + 1;  // + 1: now_ms() rounds down
  calls_.emplace(call->id, call);
  enqueue(call);
  arm();
  return kj::mv(paf.promise);
}

void Dispatcher::enqueue(const CallPtr& call) {
  Queue& queue = call->anywhere() ? for_any_ : for_leader_;
  // Calls leave in the order in which they were made. But a write that has its sequence number goes
  // first: the session's window may be full because of it, and the others then wait for it.
  const auto place = [](const CallPtr& each) {
    return std::pair(each->kind != Call::Kind::kWrite || !each->session, each->id);
  };
  const bool is_last = queue.empty() || place(queue.back()) < place(call);
  queue.insert(is_last ? queue.end() : std::ranges::upper_bound(queue, place(call), {}, place),
               call);
  schedule_flush();
}

void Dispatcher::schedule_flush() {
  if (flush_scheduled_) return;
  flush_scheduled_ = true;
  // This runs after everything else in this turn of the loop, so that all calls of the turn share
  // one message.
  tasks_.add(kj::evalLast([this] {
    flush_scheduled_ = false;
    flush();
  }));
}

void Dispatcher::flush() {
  const std::uint64_t now = now_ms();
  const auto any = endpoints_.any(now);
  if (!for_leader_.empty()) {
    const auto to = endpoints_.leader() ? endpoints_.leader() : endpoints_.relay();
    if (to && !awaits_old_leader(*to, now)) send_queue(for_leader_, *to);
  }
  if (!for_any_.empty() && any.has_value()) send_queue(for_any_, *any);
  if (!for_leader_.empty() || !for_any_.empty())
    if (!endpoints_.confirmed()) search(now);
}

/// An old leader that has refused one write is about to refuse the next. Later ones should not pass
/// that.
bool Dispatcher::awaits_old_leader(const std::string& leader, std::uint64_t now) const {
  return std::ranges::any_of(attempts_, [&](const auto& each) {
    const Attempt& attempt = *each.second;
    return attempt.address != leader && !attempt.calls.front()->anywhere() &&
           now < attempt.sent_ms + options_.silence_ms / 4;
  });
}

void Dispatcher::send_queue(Queue& queue, const std::string& address) {
  Channel* to = channel(address);
  if (to == nullptr) return;
  while (!queue.empty() && to->has_room() && window_.room() > 0) {
    auto batch = take_batch(queue);
    if (batch.empty()) return;
    send(*to, std::move(batch));
  }
}

/// Whether a call has waited so long for its turn that no answer would come in time. The members
/// should not work for nobody. The oldest call is always sent first, so under a lasting overload
/// every call leaves with just the time that is demanded here.
bool Dispatcher::is_late(const Call& call) const {
  constexpr std::uint64_t kLeastMs = 500;
  if (!window_.limited() || call.kind == Call::Kind::kOpenSession) return false;
  const std::uint64_t timeout_ms = options_.timeout_ms;
  const std::uint64_t needed_ms =
      std::clamp(slow_answer_ms_ * 3 / 2, std::min(timeout_ms / 10, kLeastMs), timeout_ms / 2);
  return now_ms() + needed_ms > call.deadline_ms;
}

std::vector<CallPtr> Dispatcher::take_batch(Queue& queue) {
  std::vector<CallPtr> batch;
  std::size_t bytes = 0;
  const std::size_t most = std::min(kBatchCalls, window_.room());
  while (!queue.empty() && batch.size() < most) {
    CallPtr call = queue.front();
    if (!call->done && is_late(*call)) {
      finish(call, conclusion(*call, {base::Code::kOverloaded,
                                      "it waited for its turn until its time was nearly over"}));
    }
    if (!call->done) {
      const bool fits = batch.empty() || (!call->alone && bytes + call->size_bytes <= kBatchBytes);
      if (!fits || (call->not_before_ms != 0 && now_ms() < call->not_before_ms)) break;
      if (call->kind == Call::Kind::kWrite && !prepare(call)) {
        if (session_) break;  // the window is full: the write stays first in the queue
        queue.pop_front();
        for_session_.push_back(call);
        open_session();
        continue;
      }
      bytes += call->size_bytes;
      batch.push_back(call);
    }
    queue.pop_front();
    if (call->alone && !call->done) break;
  }
  return batch;
}

/// Gives a write its session and sequence. Returns false if no session is open, or its window is
/// full.
bool Dispatcher::prepare(const CallPtr& call) {
  if (call->session) return true;
  if (!session_) return false;
  const auto sequence = sequences_->next();
  if (!sequence.has_value()) return false;
  call->session = session_;
  call->sequence = *sequence;
  return true;
}

void Dispatcher::open_session() {
  if (opening_) return;
  opening_ = true;
  auto call = std::make_shared<Call>();
  call->kind = Call::Kind::kOpenSession;
  tasks_.add(submit(call).then(
      [this, call](Outcome&& outcome) { session_opened(outcome, call->session); }));
}

void Dispatcher::close_session(base::SessionId session) {
  auto call = std::make_shared<Call>();
  call->kind = Call::Kind::kCloseSession;
  call->session = session;
  // If it fails, the members forget the session by themselves once they need its place.
  tasks_.add(submit(call).ignoreResult());
}

void Dispatcher::session_opened(const Outcome& outcome, base::SessionId session) {
  opening_ = false;
  Queue waiting;
  waiting.swap(for_session_);
  base::Status status = outcome.status;
  if (status.is_ok() && !session)
    status = base::Status(base::Code::kProtocol, "the member named no session");
  if (status.is_ok()) {
    session_ = session;
    sequences_ = std::make_unique<Sequences>(kv::Limits{}.session_window);
    const std::uint64_t more_ms = options_.session_extends_timeout ? session_ms_ : 0;
    for (const auto& call : waiting) {
      call->deadline_ms =
          std::max(call->deadline_ms, call->started_ms + options_.timeout_ms + more_ms);
      enqueue(call);
    }
    return;
  }
  // Opening a session has failed. Writes that began to wait later than the first one may have time
  // left, so they try again.
  const std::uint64_t now = now_ms();
  for (const auto& call : waiting) {
    if (call->done) continue;
    if (status.retryable() && now < call->deadline_ms && !ends_early(*call, now))
      retry(call, backoff_ms(*call, 10, 200));
    else
      finish(call, base::Status(status.code(), "opening a session: " + status.detail()));
  }
}

void Dispatcher::drop_session(base::SessionId session) {
  if (session_ != session) return;
  session_ = base::SessionId();
  sequences_.reset();
}

namespace {

void write_call(const Call& call, std::uint64_t acknowledged_below, schema::Call::Builder to) {
  switch (call.kind) {
    case Call::Kind::kOpenSession:
      to.setOpenSession();
      return;
    case Call::Kind::kCloseSession:
      to.setCloseSession(call.session.value);
      to.setUnawaited(call.unawaited);
      return;
    case Call::Kind::kWrite: {
      auto write = to.initWrite();
      write.setSession(call.session.value);
      write.setSequence(call.sequence);
      write.setAcknowledgedBelow(acknowledged_below);
      schema::write(call.transaction, write.initTransaction());
      return;
    }
    case Call::Kind::kResolve: {
      // A write with `seal` asks for the outcome of the sequence, or cancels it (kv::Write::seal).
      auto write = to.initWrite();
      write.setSession(call.session.value);
      write.setSequence(call.sequence);
      write.setSeal(true);
      return;
    }
    case Call::Kind::kRead: {
      auto read = to.initRead();
      read.setSerializable(call.consistency == Consistency::kSerializable);
      read.setMaxStalenessMs(call.max_staleness_ms);
      schema::write(call.transaction, read.initTransaction());
      return;
    }
    case Call::Kind::kMembers:
      schema::write(call.change, to.initMembers());
      return;
    case Call::Kind::kMoveLeader:
      to.setMoveLeader(call.to);
      return;
    case Call::Kind::kLogIn:
      to.initLogIn().setUser(call.user);
      to.getLogIn().setPassword(call.password);
      return;
    case Call::Kind::kHashPassword:
      to.setHashPassword(call.password);
      return;
  }
}

}  // namespace

void Dispatcher::send(Channel& channel, std::vector<CallPtr> calls) {
  const std::uint64_t now = now_ms();
  auto attempt = std::make_shared<Attempt>();
  attempt->id = ++last_id_;
  attempt->address = channel.address();
  attempt->cluster = cluster_;
  attempt->sent_ms = now;
  attempt->calls = std::move(calls);
  attempt->relayed = !endpoints_.leader() && !attempt->calls.front()->anywhere();
  attempts_.emplace(attempt->id, attempt);
  window_.sent(attempt->calls.size());
  endpoints_.sent(attempt->address, attempt->calls.size());

  // The whole submit has one deadline, the latest of its calls. Calls whose own time is over before
  // that are ended here, by end_calls().
  std::uint64_t bytes = 0, deadline_ms = now + 1;
  for (const auto& call : attempt->calls) {
    bytes += call->size_bytes;
    deadline_ms = std::max(deadline_ms, call->deadline_ms);
  }
  // About how many words the message will have. If it has more, it only costs another allocation.
  auto request = channel.submit(bytes / 8 + attempt->calls.size() * 32 + 24, now);
  request.setDeadlineMs(static_cast<std::uint32_t>(deadline_ms - now));
  request.setForward(attempt->relayed);
  schema::write(seen_, request.initSeen());
  auto list = request.initCalls(static_cast<unsigned>(attempt->calls.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    Call& call = *attempt->calls[i];
    call.attempt = attempt->id;
    // acknowledged_below() is about the current session. A call of an earlier one acknowledges
    // nothing.
    const bool current = sequences_ != nullptr && call.session == session_;
    list[i].setTrace(call.trace);
    write_call(call, current ? sequences_->acknowledged_below() : 0, list[i]);
  }
  std::weak_ptr<Channel> weak = channels_.at(channel.address());
  tasks_.add(request.send().then(
      [this, attempt, weak](capnp::Response<schema::Holdfast::SubmitResults>&& reply) {
        if (auto open = weak.lock()) {
          open->settled();
          open->heard(now_ms());
        }
        answered(attempt, reply);
      },
      [this, attempt, weak](kj::Exception&& exception) {
        if (auto open = weak.lock()) open->settled();
        attempt_failed(attempt, exception);
      }));
}

/// The channel to an address. It is opened if there is none. Null if the address is not valid.
Channel* Dispatcher::channel(const std::string& address) {
  auto found = channels_.find(address);
  if (found != channels_.end()) return found->second.get();
  auto opened = Channel::open(loop_, address, options_, endpoints_.patience(address),
                              [this](Channel& c) { channel_changed(c); });
  if (!opened.is_ok()) {
    endpoints_.failed(address, opened.status().detail(), now_ms());
    return nullptr;
  }
  opened.value()->begin_round_trip(now_ms());
  return channels_.emplace(address, opened.value()).first->second.get();
}

void Dispatcher::channel_changed(Channel& channel) {
  if (channel.state() == Channel::State::kClosed) {
    eject(channel.address(), channel.reason());
    return;
  }
  if (!channel.verified()) channel.end_round_trip(now_ms());
  // Each member first says which cluster it belongs to, and whether it leads. Its address may have
  // been given to a member of another cluster, which would take a write as well.
  if (!channel.asking() && !(channel.verified() && endpoints_.confirmed())) ask(channel);
  schedule_flush();
}

}  // namespace client

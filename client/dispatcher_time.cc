// What happens to calls as time passes: deadlines, retries, silent endpoints, the search for a
// leader.
#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "client/dispatcher.h"
#include "client/heard_leader.h"
#include "client/refusal.h"
#include "client/wire.h"
#include "net/tls.h"
#include "schema/members_codec.h"

namespace client {

/// How long to wait before looking at the calls again. A client that has searched for a leader for
/// a while looks less often. Thousands of them on one machine would otherwise need a whole core,
/// and the members there could not answer.
std::uint32_t Dispatcher::pause_ms() const {
  constexpr std::uint64_t kSearchesMs = 500;
  constexpr std::uint32_t kLongPauseMs = 50;
  if (endpoints_.confirmed() || endpoints_.leader_seen_since(now_ms() - kSearchesMs))
    return kTickMs;
  return std::clamp(options_.silence_ms / 8, kTickMs, kLongPauseMs);
}

void Dispatcher::arm() {
  if (armed_ || calls_.empty()) return;
  armed_ = true;
  last_tick_ms_ = now_ms();
  tasks_.add(timer_.afterDelay(pause_ms() * kj::MILLISECONDS).then([this] {
    armed_ = false;
    tick();
  }));
}

void Dispatcher::tick() {
  const std::uint64_t now = now_ms();
  // If this process itself was asleep, it could hear nobody. So no endpoint is blamed for that
  // silence.
  if (now - last_tick_ms_ > options_.silence_ms / 2)
    for (const auto& [address, channel] : channels_) channel->heard(now);
  end_calls(now);
  watch_channels(now);
  watch_attempts(now);
  if (!endpoints_.confirmed()) search(now);
  schedule_flush();
  arm();
}

/// Ends the calls whose time is over, and repeats those whose pause is over. A program may have
/// thousands of calls under way. So this looks at each of them only now and then, and otherwise at
/// those that are next.
void Dispatcher::end_calls(std::uint64_t now) {
  // The oldest call ends first, unless it has waited for a session. Then the others are found
  // below.
  while (!calls_.empty() && now >= calls_.begin()->second->deadline_ms) {
    const CallPtr oldest = calls_.begin()->second;
    end_unanswered(oldest, now);
  }
  while (!pauses_.empty() && now >= pauses_.begin()->first) {
    const CallPtr call = pauses_.begin()->second;
    pauses_.erase(pauses_.begin());
    if (!call->done && call->fulfiller->isWaiting()) enqueue(call);
  }
  if (calls_.empty()) pauses_.clear();  // these calls have ended during their pause
  constexpr std::uint64_t kLookEveryMs = 100;
  if (now < looked_ms_ + kLookEveryMs) return;
  looked_ms_ = now;
  end_hopeless_calls(now);
}

/// Ends the calls that nobody waits for any more, and those for which more waiting does not help.
/// If a caller has dropped its promise, the fulfiller is not waiting any more.
void Dispatcher::end_hopeless_calls(std::uint64_t now) {
  std::vector<CallPtr> hopeless;
  const auto is_over = [now](Call& call) {
    return !call.fulfiller->isWaiting() || now >= call.deadline_ms;
  };
  const base::Status same =
      endpoints_.confirmed() ? base::Status::ok() : known_->check_not_replaced(base::boot_ms());
  for (const auto& [id, call] : calls_)
    if (!same.is_ok() || is_over(*call) || ends_early(*call, now)) hopeless.push_back(call);
  for (const auto& call : hopeless) {
    if (same.is_ok()) {
      end_unanswered(call, now);
    } else {
      end_early(call, same);
    }
  }
  // Without a leader, nobody else takes them out.
  for (Queue* queue : {&for_leader_, &for_any_})
    std::erase_if(*queue, [](const CallPtr& each) { return each->done; });
}

void Dispatcher::end_early(const CallPtr& call, const base::Status& why) {
  if (call->attempt != 0) call->attempts.note({base::Code::kTimeout, "an attempt got no answer"});
  finish(call, conclusion(*call, why));
}

void Dispatcher::end_unanswered(const CallPtr& call, std::uint64_t now) {
  if (is_hopeless(*call, now)) return end_early(call, {why_hopeless(now), endpoints_.describe()});
  base::Status status = at_deadline(*call, options_.timeout_ms);
  if (!endpoints_.confirmed())
    status = {status.code(), endpoints_.describe() + "; " + status.detail()};
  finish(call, status);
}

bool Dispatcher::ends_early(const Call& call, std::uint64_t now) const {
  return options_.waits_for_leader ? endpoints_.refused_by_all() : is_hopeless(call, now);
}

/// The code for a call that ends before its deadline. A member uses this library, too, to serve
/// clients of etcd. If its own certificate is refused, they must hear "unavailable", because only
/// then do they try another member.
base::Code Dispatcher::why_hopeless(std::uint64_t now) const {
  const auto credentials = loop_.credentials();
  const bool member = credentials != nullptr && credentials->own().is_member;
  if (endpoints_.refused_for_good() && !member) return base::Code::kUnauthenticated;
  const bool heard = !endpoints_.refused_by_all() && endpoints_.heard_since(now - leaderless_ms());
  return heard ? base::Code::kNoLeader : base::Code::kUnavailable;
}

/// To reach a member takes three round trips: TCP, TLS and the status. The first may name another.
std::uint64_t Dispatcher::leaderless_ms() const {
  std::uint64_t round_trip_ms = 0;
  for (const auto& [address, channel] : channels_)
    round_trip_ms = std::max(round_trip_ms, channel->round_trip_ms());
  return options_.leaderless_ms + 6 * round_trip_ms;
}

/// A call is hopeless if it has waited for leaderless_ms(),
/// and nobody has led in that time. For a read that any member can answer, it takes that nobody has
/// answered at all. More waiting is then unlikely to help. Nor does it help if all endpoints refuse
/// this client's certificate, or its lack of one.
bool Dispatcher::is_hopeless(const Call& call, std::uint64_t now) const {
  if (endpoints_.refused_by_all()) return true;
  if (now <= call.started_ms + options_.leaderless_ms) return false;
  const std::uint64_t since = now - std::min(now, leaderless_ms());
  if (since <= call.started_ms) return false;
  if (call.anywhere()) return !endpoints_.heard_since(since);
  if (call.attempt != 0) return false;  // its connection is open, and a late leader is no lost one
  return !endpoints_.confirmed() && !endpoints_.leader_seen_since(since);
}

/// Sends calls elsewhere if a member is silent. A member that works on a long write says nothing
/// either. So after half of the time it is asked for its status, which it can tell at once if it is
/// well. A member is not silent while a large call or answer moves.
///
/// Its connections stay open for longer. Perhaps thousands of clients ask this member in the same
/// moment. If each of them gave up and connected again, the member would only have more to do.
void Dispatcher::watch_channels(std::uint64_t now) {
  constexpr std::uint64_t kCloseAfter = 4;  // times as long
  std::vector<std::string> silent, gone;
  for (const auto& [address, channel] : channels_) {
    if (channel->state() != Channel::State::kOpen) continue;
    if (channel->silent_ms(now) >= options_.silence_ms / 8) channel->note_progress(now);
    const std::uint64_t silent_ms = channel->silent_ms(now);
    const std::uint64_t limit_ms = options_.silence_ms + 2 * channel->round_trip_ms();
    const std::uint64_t close_ms = kCloseAfter * limit_ms * endpoints_.patience(address);
    if (silent_ms >= close_ms)
      gone.push_back(address);
    else if (silent_ms >= limit_ms && !channel->left())
      silent.push_back(address);
    else if (silent_ms >= options_.silence_ms / 2 && !channel->asking())
      ask(*channel);
  }
  for (const auto& address : silent) {
    channels_.at(address)->leave();
    pass_over(address, "no answer for " + std::to_string(options_.silence_ms) + " ms");
  }
  for (const auto& address : gone) eject(address, "no answer for seconds");
}

/// Some calls were sent to a member that turned out not to lead, and that does not answer. They are
/// sent to the leader as well. They keep their sequence, so it does no harm if both attempts
/// arrive.
void Dispatcher::watch_attempts(std::uint64_t now) {
  if (!endpoints_.confirmed()) return;
  std::vector<AttemptPtr> stale;
  for (const auto& [id, attempt] : attempts_) {
    const bool for_leader = !attempt->calls.front()->anywhere();
    if (for_leader && attempt->address != *endpoints_.leader() &&
        now >= attempt->sent_ms + options_.silence_ms)
      stale.push_back(attempt);
  }
  for (const auto& attempt : stale)
    give_up(attempt, base::Status(base::Code::kTimeout,
                                  attempt->address + " does not lead any more and did not answer"));
}

/// Asks the endpoints whether they lead, each one now and then (Endpoints::due()).
void Dispatcher::search(std::uint64_t now) {
  if (!std::exchange(has_searched_, true) && loop_.credentials() != nullptr &&
      options_.endpoints.size() > 1)
    spare_handshakes();
  for (const std::string& member : known_->members()) endpoints_.learn(member);
  for (const auto& address : endpoints_.due(now)) {
    Channel* to = channel(address);
    if (to != nullptr && to->state() == Channel::State::kOpen && !to->asking()) ask(*to);
  }
}

/// Handshakes of TLS are most of what a short command costs. So a new client asks its first
/// endpoint, and then the leader which that one names. It asks the others if that is not enough.
void Dispatcher::spare_handshakes() {
  constexpr std::uint64_t kAloneMs = 40, kStaysMs = 1000;
  const auto after = [this](std::uint64_t ms) { return timer_.afterDelay(ms * kj::MILLISECONDS); };
  endpoints_.ask_only(options_.endpoints.front());
  tasks_.add(after(kAloneMs).then([this] { search_everywhere(); }));
  // Clients that stay should not all have to shake hands at the next failover.
  tasks_.add(after(kStaysMs).then([this] {
    for (const std::string& each : options_.endpoints)
      if (endpoints_.confirmed()) (void)channel(each);
  }));
}

void Dispatcher::search_everywhere() {
  if (!endpoints_.asks_only_one()) return;
  endpoints_.ask_all();
  if (!endpoints_.confirmed()) search(now_ms());
}

void Dispatcher::ask(Channel& channel) {
  channel.asking(true, now_ms());
  std::weak_ptr<Channel> weak = channels_.at(channel.address());
  const auto done = [this, weak](bool answered) -> std::shared_ptr<Channel> {
    auto open = weak.lock();
    if (open == nullptr || open->state() != Channel::State::kOpen) return nullptr;
    open->asking(false, now_ms());
    if (answered) open->heard(now_ms());
    if (answered) open->end_round_trip(now_ms());
    return open;
  };
  auto request = channel.member().statusRequest();
  request.setBrief(true);
  tasks_.add(request.send().then(
      [this, done](capnp::Response<schema::Holdfast::StatusResults>&& reply) {
        if (auto open = done(true)) told(*open, reply);
      },
      [this, done](kj::Exception&& exception) {
        if (auto open = done(false)) eject(open->address(), describe(exception));
      }));
}

void Dispatcher::told(Channel& channel, schema::Holdfast::StatusResults::Reader reply) {
  const std::string address = channel.address();
  MemberStatus status;
  const base::Status read = read_message([&] { status = schema::read(reply.getStatus()); });
  if (!read.is_ok()) return eject(address, read.detail());
  admit(channel, status, now_ms());
}

/// Another cluster was chosen before this one had served anything.
void Dispatcher::leave_cluster() {
  std::vector<std::string> strangers;
  for (const auto& [address, channel] : channels_) {
    if (channel->verified() || std::ranges::count(options_.endpoints, address) == 0)
      strangers.push_back(address);
  }
  for (const std::string& address : strangers)
    eject(address, "belongs to another cluster, " + base::to_hex(cluster_.value));
  endpoints_.forget_learned();
}

void Dispatcher::admit(Channel& channel, const MemberStatus& status, std::uint64_t told_ms) {
  const std::string address = channel.address();
  const auto verdict = known_->admit(address, status, base::boot_ms(), now_ms() - told_ms);
  if (verdict != KnownCluster::Verdict::kMember) search_everywhere();
  if (verdict == KnownCluster::Verdict::kUndecided) {
    tasks_.add(timer_.afterDelay(KnownCluster::kAskAgainMs * kj::MILLISECONDS)
                   .then([this, weak = std::weak_ptr(channels_.at(address)), status, told_ms] {
                     const auto open = weak.lock();
                     if (open != nullptr && open->state() == Channel::State::kOpen)
                       admit(*open, status, told_ms);
                   }));
    return;
  }
  if (verdict == KnownCluster::Verdict::kStranger)
    return eject(address, known_->why_stranger(status.header.cluster));
  // The channel stays unverified, so it gets no call, and search() asks again.
  if (verdict == KnownCluster::Verdict::kEmpty)
    return endpoints_.denies(address, why_no_leader(status), now_ms(), lack_of(status));
  if (cluster_ && cluster_ != status.header.cluster) leave_cluster();
  cluster_ = status.header.cluster;
  if (channel.state() != Channel::State::kOpen) return;  // a learned one, which was just left
  channel.verify();
  const std::uint64_t now = now_ms();
  std::vector<std::string> members;
  for (const auto& peer : status.peers) members.push_back(peer.client_address);
  if (!options_.pinned)
    for (const auto& member : members) endpoints_.learn(member);
  if (status.leads()) {
    endpoints_.claims(address, status.header.term, now);
    endpoints_.forget_all_but(members);
    watch_attempts(now);  // before later writes pass those that wait at the old leader
  } else {
    endpoints_.denies(address, why_no_leader(status), now, lack_of(status));
    const PeerStatus* leader = heard_leader(status);
    if (leader != nullptr && options_.may_forward())
      endpoints_.follows(address, leader->client_address);
    if (leader == nullptr || options_.pinned || address != options_.endpoints.front()) {
      search_everywhere();
    } else if (endpoints_.asks_only_one()) {
      endpoints_.ask_only(leader->client_address);
    }
  }
  schedule_flush();
}

}  // namespace client

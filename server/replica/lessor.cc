#include "server/replica/lessor.h"

#include <algorithm>

#include "base/check.h"
#include "base/hash.h"

namespace server {

using base::LeaseId;

namespace {

/// Most clients renew after a third or half of the time, so their leases get no checkpoint.
constexpr std::uint64_t idle_ms_of(std::uint64_t ttl_ms) {
  return ttl_ms / 5 * 3;
}
/// How many leases due() looks at in one call. The loop also sends the heartbeats.
constexpr std::size_t kWakesAtOnce = 4096;

}  // namespace

std::pair<std::uint64_t, std::uint64_t> Lessor::place_of(std::uint64_t id) const {
  return {base::Hasher().add(shuffle_).add(id).value(), id};
}

void Lessor::wake_at(std::uint64_t id, Lease& lease, std::uint64_t wakes_ms) {
  wakes_.erase({lease.wakes_ms, id});
  lease.wakes_ms = wakes_ms;
  wakes_.insert({wakes_ms, id});
}

/// The lease gets its first checkpoint after `idle_ms`.
void Lessor::start(std::uint64_t id, Lease& lease, std::uint64_t now_ms, std::uint64_t left_ms,
                   std::uint64_t idle_ms) {
  lease.since_ms = now_ms;
  lease.ends_ms = now_ms + left_ms;
  wake_at(id, lease, now_ms + std::min(left_ms, idle_ms));
  if (!to_checkpoint_.empty()) to_checkpoint_.erase(place_of(id));
}

void Lessor::renew(std::uint64_t id, Lease& lease, std::uint64_t now_ms) {
  start(id, lease, now_ms, lease.ttl_ms);
  if (lease.logged && !std::exchange(lease.clearing, true)) to_clear_.insert(id);
}

void Lessor::remove(LeaseId id) {
  const auto at = leases_.find(id.value);
  CHECK(at != leases_.end(), "a lease ends once");
  if (at->second.ending) ++expired_;
  wakes_.erase({at->second.wakes_ms, id.value});
  of_sessions_.erase({at->second.session.value, id.value});
  to_checkpoint_.erase(place_of(id.value));
  to_clear_.erase(id.value);
  if (--by_user_[at->second.user] == 0) by_user_.erase(at->second.user);
  leases_.erase(at);
}

void Lessor::change(const std::vector<kv::LeaseChange>& changes, std::uint64_t now_ms) {
  for (const kv::LeaseChange& change : changes) {
    const std::uint64_t id = change.lease.value;
    switch (change.kind) {
      case kv::LeaseChange::Kind::kReset:
        leases_.clear();
        by_user_.clear();
        wakes_.clear();
        of_sessions_.clear();
        to_checkpoint_.clear();
        to_clear_.clear();
        break;
      case kv::LeaseChange::Kind::kGranted: {
        const auto [at, added] = leases_.try_emplace(
            id, Lease{change.ttl_ms, change.session, change.granted, change.user, change.left_ms});
        CHECK(added, "a lease is granted once");
        ++by_user_[change.user];
        start(id, at->second, now_ms, change.ttl_ms);
        if (change.session) of_sessions_.insert({change.session.value, id});
        break;
      }
      case kv::LeaseChange::Kind::kCheckpointed:
        leases_.at(id).left_ms = change.left_ms;
        break;
      case kv::LeaseChange::Kind::kEnded:
        remove(change.lease);
        break;
    }
  }
}

/// Time after the last checkpoint is lost with the leader. If leaders change often, that could be
/// all of it. So checkpoints begin after a third of the last leader's tenure. After a long one they
/// cost nothing.
void Lessor::lead(std::uint64_t now_ms, std::uint64_t tenure_ms) {
  leads_ = true;
  shuffle_ = now_ms;
  to_checkpoint_.clear();
  to_clear_.clear();
  in_flight_.clear();
  for (auto& [id, lease] : leases_) {
    lease.ending = lease.clearing = false;
    lease.logged = lease.left_ms != 0;
    start(id, lease, now_ms, lease.logged ? lease.left_ms : lease.ttl_ms,
          std::min(idle_ms_of(lease.ttl_ms), std::max(kCheckpointEveryMs, tenure_ms / 3)));
  }
}

std::optional<LeaseTime> Lessor::ask(LeaseId id, bool renews, std::uint64_t now_ms) {
  CHECK(leads_, "only who leads counts the time of leases");
  const auto at = leases_.find(id.value);
  if (at == leases_.end()) return LeaseTime{id, 0, 0};
  Lease& lease = at->second;
  if (lease.ending) return std::nullopt;
  if (renews) renew(id.value, lease, now_ms);
  if (renews && lease.logged) return std::nullopt;
  return LeaseTime{id, lease.ttl_ms, lease.ends_ms > now_ms ? lease.ends_ms - now_ms : 0};
}

bool Lessor::is_of_another(LeaseId id, const std::string& user) const {
  const auto at = leases_.find(id.value);
  return at != leases_.end() && !at->second.user.empty() && at->second.user != user;
}

bool Lessor::has_no_owner(LeaseId id) const {
  const auto at = leases_.find(id.value);
  return at != leases_.end() && at->second.user.empty();
}

void Lessor::renew(base::SessionId session, std::uint64_t now_ms) {
  CHECK(leads_, "only who leads counts the time of leases");
  for (auto at = of_sessions_.lower_bound({session.value, 0});
       at != of_sessions_.end() && at->first == session.value; ++at) {
    Lease& lease = leases_.at(at->second);
    if (!lease.ending) renew(at->second, lease, now_ms);
  }
}

/// A member that has stopped leading may still apply writes that it took. Its successor goes by
/// the checkpoints in the state, and by those that this member has proposed.
bool Lessor::has_checkpoint(base::SessionId session) const {
  for (auto at = of_sessions_.lower_bound({session.value, 0});
       at != of_sessions_.end() && at->first == session.value; ++at) {
    const Lease& lease = leases_.at(at->second);
    if (leads_ ? lease.logged && !lease.ending : lease.logged || lease.left_ms != 0) return true;
  }
  return false;
}

std::vector<kv::LeaseGrant> Lessor::due(std::uint64_t now_ms) {
  CHECK(leads_, "only who leads counts the time of leases");
  std::vector<kv::LeaseGrant> ended;
  for (std::size_t woken = 0; woken < kWakesAtOnce && ended.size() < kEndsAtOnce; ++woken) {
    if (wakes_.empty() || wakes_.begin()->first > now_ms) break;
    const std::uint64_t id = wakes_.begin()->second;
    Lease& lease = leases_.at(id);
    if (lease.clearing) {  // its holder waits for this leader
      start(id, lease, now_ms, lease.ttl_ms);
    } else if (lease.ends_ms > lease.wakes_ms) {
      // Each interval is half of the idle time. So a third of that is lost at most.
      to_checkpoint_.insert(place_of(id));
      const std::uint64_t wait_ms = std::max(kCheckpointEveryMs, (now_ms - lease.since_ms) / 2);
      wake_at(id, lease, std::min(lease.ends_ms, now_ms + wait_ms));
    } else {
      ended.push_back({LeaseId(id), lease.granted});
      lease.ending = true;
      wake_at(id, lease, now_ms + kProposeAgainMs);
    }
  }
  return ended;
}

std::vector<kv::LeaseCheckpoint> Lessor::take_checkpoints(std::uint64_t now_ms) {
  CHECK(leads_, "only who leads counts the time of leases");
  if (!in_flight_.empty()) return {};
  while (!to_clear_.empty() && in_flight_.size() < kWakesAtOnce) {
    const std::uint64_t id = to_clear_.extract(to_clear_.begin()).value();
    in_flight_.push_back({{LeaseId(id), leases_.at(id).granted}, 0});
  }
  if (now_ms < next_checkpoint_ms_ || to_checkpoint_.empty()) return in_flight_;
  next_checkpoint_ms_ = now_ms + kCheckpointEveryMs;
  for (std::size_t n = 0; n < kCheckpointsAtOnce && !to_checkpoint_.empty(); ++n) {
    const std::uint64_t id = to_checkpoint_.extract(to_checkpoint_.begin()).value().second;
    Lease& lease = leases_.at(id);
    if (lease.ends_ms <= now_ms) continue;
    lease.logged = true;
    in_flight_.push_back({{LeaseId(id), lease.granted}, lease.ends_ms - now_ms});
  }
  return in_flight_;
}

void Lessor::checkpointed(bool committed) {
  for (const auto& [grant, left_ms] : std::exchange(in_flight_, {})) {
    const auto at = leases_.find(grant.lease.value);
    if (left_ms != 0 || at == leases_.end() || at->second.granted != grant.granted) continue;
    if (committed) {
      at->second.logged = at->second.clearing = false;
    } else {
      to_clear_.insert(at->first);
    }
  }
}

}  // namespace server

#include "sim/losses.h"

#include <string>

namespace sim {
namespace {

constexpr Range kDown{30 * kMillisecond, 400 * kMillisecond};
/// Within this time the others have told a member that it was rolled back.
constexpr Time kWord = 1500 * kMillisecond;

}  // namespace

bool Losses::nothing_is_lost() const {
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    if (cluster_.node(i).lost_state() || cluster_.node(i).lost_data()) return false;
  }
  return true;
}

bool Losses::everybody_is_whole() const {
  // A change of the membership that was given up still counts for a member that has not removed it
  // from its disk. That member may then need the very voter whose data would be lost.
  if (checks_.has_uncommitted_configuration()) return false;
  // Until the first entry is committed, the cluster needs every member.
  return nothing_is_lost() && checks_.ledger().last() && operator_.everybody_votes();
}

bool Losses::nobody_counts_for_nothing() const {
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    if (cluster_.node(i).lost_data()) return false;
  }
  return operator_.knows_every_directory();
}

/// The process is killed, and the power is not cut. Only then is the member sure to notice the
/// loss: a power cut may take the newest watermark with it.
void Losses::lose_data(std::size_t target, base::Random& random) {
  if (!cluster_.node(target).running() || !everybody_is_whole()) return;
  cluster_.crash(target, Crash::kKill, kDown.draw(random));
  cluster_.node(target).lose_data(static_cast<Loss>(random.below(kNoticedLosses)));
}

/// The incarnation of each node. lose_vote() compares them before and after, because a member that
/// was replaced meanwhile does not count, and a second loss could leave no majority.
std::vector<base::Incarnation> Losses::directories() const {
  std::vector<base::Incarnation> all;
  for (std::size_t i = 0; i < cluster_.size(); ++i) all.push_back(cluster_.node(i).incarnation());
  return all;
}

void Losses::lose_vote(base::Random random, Time end) {
  constexpr Time kSpan = 700 * kMillisecond;
  if (!everybody_is_whole()) return;
  const std::size_t leader = *cluster_.leader();
  configuration_ = checks_.ledger().last_configuration();
  directories_ = directories();
  isolate(leader, kSpan);
  await_candidate(leader, std::min(queue_.now() + kSpan, end), random);
}

void Losses::await_candidate(std::size_t leader, Time until, base::Random random) {
  constexpr Time kLook = 500;
  if (queue_.now() >= until || !cluster_.node(leader).leads()) return;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const Node& node = cluster_.node(i);
    if (!node.running() || node.summary().role != raft::Role::kCandidate) continue;
    // These are drawn in two statements, because the compiler may choose in which order it
    // evaluates arguments.
    const Time later = random.below(8 * kMillisecond);
    const base::Random own(random.next());
    queue_.after(later, [this, i, leader, own] { lose_vote_for(i, leader, own); });
    return;
  }
  queue_.after(kLook, [=, this] { await_candidate(leader, until, random); });
}

void Losses::lose_vote_for(std::size_t candidate, std::size_t leader, base::Random random) {
  constexpr Time kUnheard = 900 * kMillisecond;
  std::size_t voter = random.below(cluster_.size());
  while (voter == candidate || voter == leader) voter = (voter + 1) % cluster_.size();
  const bool as_it_was = nothing_is_lost() && operator_.nothing_changes() &&
                         checks_.ledger().last_configuration() == configuration_ &&
                         directories() == directories_;
  if (!cluster_.node(voter).running() || !as_it_was) return;
  cluster_.crash(voter, Crash::kKill, random.between(1, 30) * kMillisecond);
  if (cluster_.node(voter).lose_data(Loss::kVote)) journal_.count("vote lost");
  for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
    if (peer == leader) continue;
    cluster_.network().mend(leader, peer);
    cluster_.network().mend(peer, leader);
  }
  isolate(candidate, kUnheard);
}

void Losses::lose_flushes(std::size_t target, base::Random& random) {
  if (!everybody_is_whole() || waits_for_word()) return;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    if (!cluster_.node(i).running() || cluster_.node(i).ends_soon()) return;
  }
  const base::Ordinal known = checks_.known_to_all(target);
  const Time down = kDown.draw(random);
  // If the state was just written, it is ahead of what is left of the log, which then begins anew.
  if (random.chance(2)) cluster_.node(target).flush_state();
  cluster_.crash(target, Crash::kPowerCut, down);
  if (!cluster_.node(target).lose_flushes(known)) return;
  unaware_ = target;
  const std::uint64_t restarts = random.below(4);
  if (restarts == 0) return;
  // The others hear this member late, so they also tell it late of its loss.
  constexpr Time kMuffled = 1 * kSecond;
  for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
    if (peer == target) continue;
    cluster_.network().delay(target, peer, random.between(20, 300) * kMillisecond);
    queue_.after(down + kMuffled,
                 [this, target, peer] { cluster_.network().delay(target, peer, 0); });
  }
  const base::Random own(random.next());
  queue_.after(down, [this, target, restarts, own] { restart_unheard(target, restarts, own); });
}

void Losses::restart_unheard(std::size_t target, std::uint64_t times, base::Random random) {
  if (times == 0) return;
  const Time lives = random.between(5, 120) * kMillisecond;
  const Time down = random.between(1, 30) * kMillisecond;
  queue_.after(lives, [=, this]() {
    if (may_end(target) && cluster_.node(target).running() &&
        !cluster_.node(target).knows_its_loss()) {
      journal_.count("restart before anybody told of a loss");
      cluster_.crash(target, Crash::kKill, down);
    }
    queue_.after(down, [=, this] { restart_unheard(target, times - 1, random); });
  });
}

bool Losses::may_end(std::size_t target) const {
  if (waits_for_word()) return false;
  if (!unaware_ || *unaware_ == target) return true;
  return !checks_.lost_data(*unaware_) || cluster_.node(*unaware_).knows_its_loss();
}

void Losses::lose_state(std::size_t target, base::Random& random) {
  if (!cluster_.node(target).running() || !everybody_is_whole()) return;
  cluster_.crash(target, Crash::kKill, kDown.draw(random));
  cluster_.node(target).lose_state();
}

void Losses::replace(std::size_t target, base::Random& random) {
  if (!cluster_.node(target).running() || !everybody_is_whole()) return;
  const Time down = kDown.draw(random);
  const base::Incarnation incarnation(random.next() | 1);
  if (random.chance(2)) return renew(target, down, incarnation);
  // The operator took the old process for dead, but it still runs. It ends soon, or never.
  constexpr Range kGoesOn{10 * kMillisecond, 2 * kSecond};
  const bool ends = random.chance(2);
  const Time goes_on = kGoesOn.draw(random);
  Node& old = cluster_.displace(target, incarnation, down);
  if (ends) queue_.after(goes_on, [&old] { old.crash(Crash::kKill); });
  operator_.replace_members();
}

void Losses::replace_leader(base::Random& random) {
  const auto leader = cluster_.leader();
  if (!leader || !everybody_is_whole()) return;
  const std::size_t heir = (*leader + 1 + random.below(cluster_.size() - 1)) % cluster_.size();
  const Time asked = random.below(10 * kMillisecond);
  const Time runs_on = random.between(300, 1500) * kMillisecond;
  const base::Incarnation next(random.next() | 1);
  journal_.count("leader replaced while it leads");
  operator_.replace_member(*leader);
  Network& network = cluster_.network();
  network.cut(*leader, heir, false);
  network.cut(heir, *leader, false);
  queue_.after(asked, [this, heir] { operator_.move_leader(heir); });
  // Writes wait during the transfer. If they were committed within a tick of its failure, that
  // commit would make the leader go, and hide whether it goes by itself.
  const auto delay_appends = [&network, leader, size = cluster_.size()](Time more) {
    for (std::size_t i = 0; i < size; ++i)
      if (i != *leader) network.delay(*leader, i, more);
  };
  queue_.after(50 * kMillisecond, [delay_appends] { delay_appends(25 * kMillisecond); });
  queue_.after(runs_on, [=, this, &network, old = cluster_.node(*leader).incarnation()] {
    delay_appends(0);
    network.mend(*leader, heir);
    network.mend(heir, *leader);
    renew_replaced(*leader, old, next);
  });
}

/// Waits until the members have agreed on the replacement. Until then the old directory is the one
/// that votes.
void Losses::renew_replaced(std::size_t target, base::Incarnation old, base::Incarnation next) {
  constexpr Time kLook = 100 * kMillisecond;
  if (cluster_.node(target).incarnation() != old) return;
  const auto now = operator_.settled();
  if (!now) return queue_.after(kLook, [=, this] { renew_replaced(target, old, next); });
  const raft::Member* member = now->find(cluster_.node(target).id());
  if (member != nullptr && member->replaced == old) renew(target, kDown.low, next);
}

void Losses::renew(std::size_t target, Time down, base::Incarnation incarnation) {
  cluster_.crash(target, Crash::kPowerCut, down);
  cluster_.node(target).replace_disks(incarnation, cluster_.node(target).id());
  operator_.replace_members();
}

// ---- A directory from the past ----

bool Losses::everybody_holds_everything() const {
  const auto leader = cluster_.leader();
  if (!leader) return false;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const Node& node = cluster_.node(i);
    if (!node.running() || node.paused()) return false;
    if (node.summary().durable < checks_.ledger().last()) return false;
    // The leader has not heard of a vote in a later term. Those who have may have restarted since.
    if (node.summary().term > cluster_.node(*leader).summary().term) return false;
  }
  return cluster_.node(*leader).summary().can_read;
}

void Losses::roll_back(std::size_t target, base::Random& random) {
  if (!everybody_is_whole()) return;
  cluster_.heal();
  if (!everybody_holds_everything()) return journal_.count("roll-back not possible now");
  const std::size_t leader = *cluster_.leader();
  cluster_.crash(target, Crash::kKill, kDown.draw(random));
  if (!cluster_.node(target).roll_back()) return;
  rolled_back_ = target;
  new_ids_ = base::Random(random.next());
  wait_until_ = queue_.now() + kWord + 4 * cluster_.options().write_time();
  if (leader != target && random.chance(2)) leave_alone(leader, target);
}

/// Isolates so many others that the leader, which knows of the roll-back, needs this member for a
/// majority. Nobody else has a majority either.
void Losses::leave_alone(std::size_t leader, std::size_t target) {
  journal_.count("rolled back, and needed for a majority");
  std::size_t others = (cluster_.size() - 1) / 2;
  for (std::size_t away = 0; away < cluster_.size() && others > 0; ++away) {
    if (away == leader || away == target) continue;
    --others;
    isolate(away, kWord);
  }
}

void Losses::isolate(std::size_t target, Time span) {
  Network& network = cluster_.network();
  for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
    if (peer == target) continue;
    network.cut(target, peer, false);
    network.cut(peer, target, false);
    queue_.after(span, [&network, target, peer] {
      network.mend(target, peer);
      network.mend(peer, target);
    });
  }
}

bool Losses::waits_for_word() const {
  if (!rolled_back_ || queue_.now() >= wait_until_) return false;
  const Node& node = cluster_.node(*rolled_back_);
  return checks_.lost_data(*rolled_back_) && !(node.running() && node.summary().quarantined);
}

void Losses::end_displaced_voters() {
  const auto leader = cluster_.leader();
  raft::Configuration now;
  if (leader) now = cluster_.node(*leader).status().core.configuration;
  cluster_.end_displaced([&](std::size_t number, const Node& node) {
    const raft::Member* member = now.find(cluster_.node(number).id());
    return now.joint() || member == nullptr || member->incarnation == node.incarnation();
  });
}

void Losses::mend() {
  cluster_.end_displaced([](std::size_t, const Node& node) { return node.leads(); });
  if (rolled_back_ && queue_.now() >= wait_until_) {
    // If the member was restarted so often that its epoch is new to all, nobody refuses it, and a
    // leader has repaired it. Otherwise it needs a new directory.
    if (checks_.lost_data(*rolled_back_)) {
      renew(*rolled_back_, kDown.low, base::Incarnation(new_ids_.next() | 1));
    }
    rolled_back_.reset();
  }
  operator_.replace_members();
}

}  // namespace sim

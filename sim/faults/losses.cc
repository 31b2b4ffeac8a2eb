#include "sim/faults/losses.h"

#include <string>
#include <utility>
#include <vector>

namespace sim {
namespace {

constexpr Range kDown{30 * kMillisecond, 400 * kMillisecond};
/// Within this time the others have told a member that it was rolled back.
constexpr Time kWord = 1500 * kMillisecond;

}  // namespace

// ---- When data may be lost ----

bool Losses::may_lose(std::size_t target) const {
  if (has_stopped_ || !cluster_.node(target).has_run()) return false;
  // Only peers notice some losses (docs/limits.md), and this one may be such a peer.
  if (rolled_back_ || !may_end(target) || (target == unaware_ && is_unaware())) return false;
  return cluster_.options().reckless || majority_.holds_without(target);
}

/// Only peers notice such a loss (docs/limits.md), so each process that could vote with this member
/// must be there to remember it.
bool Losses::may_lose_unnoticed(std::size_t target) const {
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const Node& node = cluster_.node(i);
    if (!node.running() || node.ends_soon() || cluster_.has_twin(i)) return false;
  }
  return may_lose(target) && majority_.holds_without(target) && !cluster_.node(target).lost_data();
}

bool Losses::admit(std::size_t target) {
  if (!may_lose(target)) return false;
  note_loss(look_at(target));
  return true;
}

Losses::Circumstances Losses::look_at(std::size_t target) const {
  const Node& node = cluster_.node(target);
  const bool changes = !operator_.nothing_changes() || checks_.has_uncommitted_configuration();
  const auto now = checks_.ledger().configuration_at(checks_.ledger().last());
  Circumstances met{changes || !majority_.holds_without(target), {}};
  if (!node.running()) met.names.push_back("loss at a stopped member");
  if (now && changes) met.names.push_back("loss during a change of the members");
  if (!now) {
    met.names.push_back("loss before the first commit");
  } else if (now->find_voter(node.id()) == nullptr) {
    met.names.push_back(now->find(node.id()) ? "loss at a learner" : "loss at no member");
  } else if (node.lost_data() || node.lost_state()) {
    met.names.push_back("second loss at one voter");
  } else if (!majority_.all_are_sound()) {
    met.names.push_back("loss at a second member");
  }
  return met;
}

void Losses::note_loss(const Circumstances& met) {
  if (met.is_risky) majority_.put_at_risk();
  for (const char* name : met.names) journal_.count(name);
}

bool Losses::is_unaware() const {
  return unaware_ && checks_.lost_data(*unaware_) && !cluster_.node(*unaware_).knows_its_loss();
}

bool Losses::may_end(std::size_t target) const {
  return !waits_for_word() && (target == unaware_ || !is_unaware());
}

// ---- Losses of the log ----

/// A power cut may take the newest watermark with it. Only peers can then notice damage to the
/// newest batches (docs/limits.md), so lose_flushes() injects that. A stopped member may have lost
/// power.
void Losses::lose_data(std::size_t target, base::Random& random) {
  if (!may_lose(target)) return;
  const Circumstances met = look_at(target);
  const bool is_cut = random.chance(4) || !cluster_.node(target).running();
  auto loss = static_cast<Loss>(random.below(kNoticedLosses));
  if (is_cut) loss = random.chance(2) ? Loss::kWatermark : Loss::kWipe;
  cluster_.crash(target, is_cut ? Crash::kPowerCut : Crash::kKill, kDown.draw(random));
  if (!cluster_.node(target).lose_data(loss)) return;
  note_loss(met);
  if (is_cut) journal_.count("damage in a power cut");
}

void Losses::lose_vote(std::optional<std::size_t> favourite, base::Random random) {
  constexpr Time kSpan = 700 * kMillisecond;
  const auto leader = cluster_.leader();
  if (!leader || cluster_.size() < 3 || waits_for_word()) return;
  isolate(*leader, kSpan);
  for (std::size_t from = 0; favourite && favourite != leader && from < cluster_.size(); ++from) {
    for (std::size_t to = 0; to < cluster_.size(); ++to) {
      if (from != to && from != favourite && to != favourite) cut(from, to, kSpan);
    }
  }
  ambush_ = {*leader, queue_.now() + kSpan, random};
}

void Losses::note_candidate(std::size_t candidate) {
  if (queue_.now() >= std::exchange(ambush_.until, 0)) return;
  if (cluster_.node(ambush_.leader).leads() && !cluster_.has_twin(candidate))
    lose_vote_for(candidate, ambush_.leader, ambush_.random);
}

void Losses::lose_vote_for(std::size_t candidate, std::size_t leader, base::Random random) {
  constexpr Time kUnheard = 900 * kMillisecond;
  const raft::Configuration members = cluster_.node(candidate).status().core.configuration;
  std::vector<std::size_t> voters;
  for (const base::MemberId id : members.ids()) {
    const std::size_t each = number_of(id);
    if (members.find_voter(id) != nullptr && each != candidate && each != leader && may_lose(each))
      voters.push_back(each);
  }
  if (voters.empty()) return;
  const std::size_t voter = voters[random.below(voters.size())];
  // If the candidate reaches only this voter, nobody else can tell the voter of the lost term.
  const bool is_alone = !random.chance(3);
  for (std::size_t peer = 0; is_alone && peer < cluster_.size(); ++peer) {
    if (peer != candidate && peer != voter) cut(candidate, peer, kUnheard);
  }
  const Time later = random.below(20 * kMillisecond) + cluster_.options().write_time();
  queue_.after(later, [=, this]() mutable {
    if (!may_lose(voter)) return;
    const Circumstances met = look_at(voter);
    cluster_.crash(voter, Crash::kKill, random.between(1, 30) * kMillisecond);
    if (cluster_.node(voter).lose_data(Loss::kVote)) {
      note_loss(met);
      journal_.count("vote lost");
    }
    // The old leader repairs the voter. It commits meanwhile only if it reaches the others, too.
    const bool reaches_all = random.chance(2);
    for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
      for (const std::size_t hub : {voter, reaches_all ? leader : voter}) {
        if (peer == hub) continue;
        cluster_.network().mend(hub, peer);
        cluster_.network().mend(peer, hub);
      }
    }
    isolate(candidate, kUnheard);
  });
}

void Losses::lose_flushes(std::size_t target, base::Random& random) {
  if (!may_lose_unnoticed(target)) return;
  const Circumstances met = look_at(target);
  const base::Ordinal known = checks_.known_to_all(target);
  const Time down = kDown.draw(random);
  // If the state was just written, it is ahead of what is left of the log, which then begins anew.
  if (random.chance(2)) cluster_.node(target).flush_state();
  cluster_.crash(target, Crash::kPowerCut, down);
  if (!cluster_.node(target).lose_flushes(known)) return;
  unaware_ = target;
  note_loss({true, met.names});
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

// ---- Losses of the state, and of the whole directory ----

void Losses::lose_state(std::size_t target, base::Random& random) {
  if (!admit(target)) return;
  cluster_.crash(target, Crash::kKill, kDown.draw(random));
  cluster_.node(target).lose_state();
}

void Losses::replace(std::size_t target, base::Random& random) {
  if (!admit(target)) return;
  const Time down = kDown.draw(random);
  const base::Incarnation incarnation(random.next() | 1);
  if (random.chance(2) || !cluster_.node(target).running()) return renew(target, down, incarnation);
  // The operator took the old process for dead, but it still runs. It ends soon, or never.
  constexpr Range kGoesOn{10 * kMillisecond, 2 * kSecond};
  const bool ends = random.chance(2);
  const Time goes_on = kGoesOn.draw(random);
  // The leader may bind and promote the old directory, which counts as lost here.
  majority_.put_at_risk();
  Node& old = cluster_.displace(target, incarnation, down);
  if (ends) queue_.after(goes_on, [&old] { old.crash(Crash::kKill); });
  operator_.replace_members();
}

void Losses::replace_leader(base::Random& random) {
  const auto leader = cluster_.leader();
  if (!leader || cluster_.size() == 1 || waits_for_word()) return;
  const std::size_t heir = (*leader + 1 + random.below(cluster_.size() - 1)) % cluster_.size();
  const Time asked = random.below(10 * kMillisecond);
  const Time runs_on = random.between(300, 1500) * kMillisecond;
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
  queue_.after(runs_on, [=, &network] {
    delay_appends(0);
    network.mend(*leader, heir);
    network.mend(heir, *leader);
  });
}

/// Until the members have agreed on a replacement, the old directory is the one that votes. A
/// replaced leader must hand over by itself.
void Losses::renew_barred() {
  const auto now = operator_.settled();
  for (std::size_t i = 0; now && i < cluster_.size(); ++i) {
    const Node& node = cluster_.node(i);
    const raft::Member* member = now->find(node.id());
    const bool is_barred = member != nullptr && member->replaced == node.incarnation();
    if (is_barred && !node.leads() && may_end(i)) return renew(i);
  }
}

void Losses::renew(std::size_t target) {
  base::Random random(cluster_.node(target).incarnation().value);
  renew(target, kDown.low, base::Incarnation(random.next() | 1));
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

/// Only peers notice an old copy (docs/limits.md). So the leader must reach the member first, and
/// no member may lag so far that it would elect the copy, or be elected by it.
void Losses::roll_back(std::size_t target, base::Random& random) {
  if (!may_lose(target)) return;
  cluster_.heal();
  if (!may_lose_unnoticed(target) || !everybody_holds_everything())
    return journal_.count("roll-back not possible now");
  const Circumstances met = look_at(target);
  const std::size_t leader = *cluster_.leader();
  cluster_.crash(target, Crash::kKill, kDown.draw(random));
  if (!cluster_.node(target).roll_back()) return;
  rolled_back_ = target;
  note_loss({true, met.names});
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

void Losses::cut(std::size_t from, std::size_t to, Time span) {
  cluster_.network().cut(from, to, false);
  queue_.after(span, [this, from, to] { cluster_.network().mend(from, to); });
}

void Losses::isolate(std::size_t target, Time span) {
  for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
    if (peer == target) continue;
    cut(target, peer, span);
    cut(peer, target, span);
  }
}

bool Losses::waits_for_word() const {
  if (!rolled_back_ || queue_.now() >= wait_until_) return false;
  const Node& node = cluster_.node(*rolled_back_);
  return checks_.lost_data(*rolled_back_) && !(node.running() && node.summary().quarantined);
}

void Losses::stop() {
  has_stopped_ = true;
  end_displaced_voters();
}

void Losses::end_displaced_voters() {
  const auto leader = cluster_.leader();
  raft::Configuration now;
  if (leader) now = cluster_.node(*leader).status().core.configuration;
  cluster_.end_displaced([&](std::size_t number, const Node& node) {
    const raft::Member* member = now.find(cluster_.node(number).id());
    return now.joint() || member == nullptr || member->replaced != node.incarnation();
  });
}

void Losses::mend() {
  // Simulated clients reach only the newest process of a node, so the harness cannot model a
  // displaced one that goes on leading.
  cluster_.end_displaced([](std::size_t, const Node& node) { return node.leads(); });
  if (has_stopped_) end_displaced_voters();
  if (rolled_back_ && queue_.now() >= wait_until_) {
    // If the member was restarted so often that its epoch is new to all, nobody refuses it, and a
    // leader has repaired it. Otherwise it needs a new directory.
    if (checks_.lost_data(*rolled_back_)) renew(*rolled_back_);
    rolled_back_.reset();
  }
  renew_barred();
  if (!is_unaware()) unaware_.reset();
  bool is_calm = operator_.settled() && !checks_.has_uncommitted_configuration();
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const Node& node = cluster_.node(i);
    is_calm = is_calm && !node.lost_data() && !node.lost_state() && !cluster_.has_twin(i);
  }
  if (is_calm && majority_.all_are_sound()) majority_.end_risk();
  operator_.replace_members();
}

}  // namespace sim

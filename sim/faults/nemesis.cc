#include "sim/faults/nemesis.h"

#include <string>
#include <utility>

namespace sim {
namespace {

constexpr Range kShort{30 * kMillisecond, 400 * kMillisecond};
constexpr Range kLong{100 * kMillisecond, 2500 * kMillisecond};
constexpr Time kHunt = 4 * kSecond;

}  // namespace

Nemesis::Nemesis(EventQueue& queue, Journal& journal, Checks& checks, const Options& options,
                 Cluster& cluster, std::uint64_t seed)
    : queue_(queue),
      journal_(journal),
      options_(options),
      cluster_(cluster),
      majority_(cluster, checks),
      operator_(journal, cluster, checks, majority_),
      losses_(queue, journal, checks, cluster, operator_, majority_),
      disasters_(journal, cluster, losses_),
      upgrades_(queue, journal, cluster, losses_, ~seed),
      copies_(queue, journal, cluster, seed ^ 0x636f70696573u),
      planned_(plan_faults(options, seed)),
      random_(seed),
      last_(seed ^ 0x6c61737473u) {}

void Nemesis::begin() {
  end_ = queue_.now() + options_.fault_time;
  queue_.at(end_, [this] {
    cluster_.heal();
    losses_.stop();
    journal_.line("every fault is healed");
    leave_faults();
  });
  cluster_.listen([this](std::size_t number, std::string_view what) {
    if (what == raft::name_of(raft::TraceKind::kBecameCandidate)) losses_.note_candidate(number);
    if (what == raft::name_of(raft::TraceKind::kConfigurationChanging)) note_step_of_change();
  });
  for (const PlannedFault& planned : planned_) {
    queue_.after(planned.after, [this, &planned] { inject(planned); });
  }
  mend_losses();
  if (options_.upgrades) upgrades_.go_on(end_);
  if (options_.copies) copies_.go_on(end_);
}

/// The others must go on without one member, if they are a majority. A member whose clock is wrong
/// does not lead, so it must not be needed for that either (docs/limits.md). The harness cannot
/// tell which voters will be needed while the leader still holds a request for a change.
void Nemesis::leave_faults() {
  constexpr std::int64_t kHourMs = 3'600'000;
  random_ = last_;
  const std::size_t away = victim();
  const std::size_t wrong = victim();
  if (!operator_.is_idle()) return;
  if (options_.member_stays_away && majority_.holds_without(away)) {
    journal_.count("member stays away");
    journal_.line("n" + std::to_string(away) + " stays away");
    cluster_.node(away).pause();
  }
  if (options_.clock_stays_wrong && majority_.holds_without(wrong)) {
    journal_.count("clock stays wrong");
    journal_.line("the clock of n" + std::to_string(wrong) + " stays wrong");
    cluster_.node(wrong).set_clock_offset(random_.chance(2) ? kHourMs : -kHourMs);
  }
}

void Nemesis::heal_what_lasts() {
  for (const auto& node : cluster_.nodes()) {
    node->resume();
    node->set_clock_right();
  }
}

void Nemesis::heal_later(Range after, std::function<void()> heal) {
  queue_.after(after.draw(random_), [this, heal = std::move(heal)] {
    if (queue_.now() < end_) heal();
  });
}

/// Draws the node that a fault hits. It is mostly the leader, or the voter that comes or goes.
std::size_t Nemesis::victim() {
  if (const auto changing = changing_voter(); changing && random_.chance(3)) return *changing;
  const auto leader = cluster_.leader();
  if (leader && !random_.chance(3)) return *leader;
  return random_.below(cluster_.size());
}

void Nemesis::inject(const PlannedFault& planned) {
  const std::string name(name_of(planned.fault));
  if (losses_.waits_for_word())
    return journal_.count("fault left out while a roll-back is unknown");
  journal_.count("fault " + name);
  journal_.count("fault");
  if (journal_.wants_lines()) {
    journal_.line("fault " + std::to_string(planned.number) + " " + name);
  }
  journal_.mix({6, planned.number, static_cast<std::uint64_t>(planned.fault)});
  random_ = base::Random(planned.seed);
  dispatch(planned.fault);
}

void Nemesis::dispatch(Fault fault) {
  switch (fault) {
    case Fault::kLoss:
    case Fault::kDelay:
    case Fault::kReset:
    case Fault::kCutOneWay:
    case Fault::kPartition:
    case Fault::kIsolateLeader:
    case Fault::kSwizzle:
      return inject_network(fault);
    case Fault::kCrashOne:
    case Fault::kCrashSome:
    case Fault::kCrashAll:
      return inject_crash(fault);
    case Fault::kLoseData:
    case Fault::kLoseState:
    case Fault::kRollBack:
    case Fault::kReplace:
    case Fault::kLoseVote:
    case Fault::kLoseFlushes:
    case Fault::kSpoilState:
    case Fault::kNewMember:
      return inject_loss(fault);
    case Fault::kMembers:
      return change_members();
    case Fault::kAimAtChange:
      return aim_at_change();
    case Fault::kMoveLeader:
      return operator_.move_leader(random_);
    case Fault::kHangTruncations:
      return hang_truncations();
    case Fault::kLateAnswers:
      return answer_late();
    case Fault::kRivals:
      return set_rivals();
    case Fault::kLittleRoom:
      return fill_volumes();
    case Fault::kOrphan:
      return make_orphan();
    case Fault::kNewLeaders:
      return hunt_new_leaders(queue_.now() + kHunt, base::Term(), base::Random(random_.next()));
    default:
      return inject_slowness(fault, victim());
  }
}

// ---- The network ----

void Nemesis::inject_network(Fault fault) {
  if (cluster_.size() == 1) return;
  Network& network = cluster_.network();
  const std::size_t a = random_.below(cluster_.size());
  const std::size_t b = (a + 1 + random_.below(cluster_.size() - 1)) % cluster_.size();
  switch (fault) {
    case Fault::kLoss:
      network.set_loss(random_.between(3, 30));
      return heal_later(kLong, [&network] { network.set_loss(0); });
    case Fault::kDelay:
      delay();
      return heal_later(kLong, [this, &network] { network.set_delay(options_.link_delay); });
    case Fault::kReset:
      return network.reset(a, b);
    case Fault::kCutOneWay:
      network.cut(a, b, random_.chance(2));
      return heal_later(kLong, [&network] { network.heal(); });
    case Fault::kPartition:
      return partition();
    case Fault::kSwizzle:
      return swizzle();
    default:
      return isolate(victim());
  }
}

/// Delays are sometimes longer than an election, so that messages arrive in a later term. Both
/// lanes are slowed down, or only one. Short messages then overtake entries, or the other way
/// round.
void Nemesis::delay() {
  const Range slow{kMillisecond,
                   random_.between(10, random_.chance(4) ? 2000 : 250) * kMillisecond};
  const std::uint64_t lanes = random_.below(3);
  if (lanes != 0) cluster_.network().set_delay(raft::Lane::kLiveness, slow);
  if (lanes != 1) cluster_.network().set_delay(raft::Lane::kBulk, slow);
}

void Nemesis::partition() {
  std::vector<bool> left(cluster_.size());
  for (std::size_t i = 0; i < left.size(); ++i) left[i] = random_.chance(2);
  const bool holds = random_.chance(2);
  for (std::size_t a = 0; a < left.size(); ++a) {
    for (std::size_t b = 0; b < left.size(); ++b) {
      if (left[a] != left[b]) cluster_.network().cut(a, b, holds);
    }
  }
  heal_later(kLong, [this] { cluster_.network().heal(); });
}

void Nemesis::isolate(std::size_t target) {
  const bool holds = random_.chance(2);
  const bool only_out = random_.chance(4);
  for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
    if (peer == target) continue;
    cluster_.network().cut(target, peer, holds);
    if (!only_out) cluster_.network().cut(peer, target, holds);
  }
  heal_later(kLong, [this] { cluster_.network().heal(); });
}

/// The leader is cut off, but for a while it still receives answers from before another leader was
/// elected. So it believes for longer that it leads.
void Nemesis::answer_late() {
  const std::size_t target = victim();
  const Time late = random_.between(200, 700) * kMillisecond;
  const Time silent = random_.below(100 * kMillisecond);
  for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
    if (peer == target) continue;
    cluster_.network().delay(peer, target, late);
    heal_later({silent, silent},
               [this, target, peer] { cluster_.network().cut(target, peer, false); });
  }
  heal_later(kLong, [this] { cluster_.network().heal(); });
}

/// Like FoundationDB's "swizzled clogging": links are cut and healed one by one, so that the set of
/// links that work keeps changing.
void Nemesis::swizzle() {
  constexpr Time kSpan = 1500 * kMillisecond;
  const bool holds = random_.chance(2);
  for (std::size_t from = 0; from < cluster_.size(); ++from) {
    for (std::size_t to = 0; to < cluster_.size(); ++to) {
      if (from == to || random_.chance(3)) continue;
      const Time begin = random_.below(kSpan);
      const Time length = random_.between(10, 800) * kMillisecond;
      heal_later({begin, begin}, [this, from, to, holds] {
        if (!losses_.waits_for_word()) cluster_.network().cut(from, to, holds);
      });
      heal_later({begin + length, begin + length},
                 [this, from, to] { cluster_.network().mend(from, to); });
    }
  }
}

/// Raft paper, figure 8: an entry that few members hold is passed from leader to leader, and none
/// of them lives long enough to spread it. Most fall before their first entry is on a majority.
void Nemesis::hunt_new_leaders(Time until, base::Term seen, base::Random random) {
  constexpr Time kLook = 500;
  if (queue_.now() >= std::min(until, end_)) return;
  const auto leader = cluster_.leader();
  const base::Term term = leader ? cluster_.node(*leader).summary().term : seen;
  if (term > seen) {
    seen = term;
    const Time lives = random.below(random.chance(3) ? 40 * kMillisecond : 4 * kMillisecond);
    queue_.after(lives, [this, target = *leader, own = base::Random(random.next())]() mutable {
      if (queue_.now() >= end_ || losses_.waits_for_word()) return;
      random_ = own;
      journal_.count("new leader felled");
      if (random_.chance(2)) return end(target, Crash::kKill, kShort.draw(random_));
      for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
        if (peer == target) continue;
        cluster_.network().cut(target, peer, false);
        heal_later(kShort, [this, target, peer] { cluster_.network().mend(target, peer); });
      }
    });
  }
  queue_.after(kLook, [this, until, seen, random] { hunt_new_leaders(until, seen, random); });
}

/// Two groups of members do not hear each other, and both need the vote of the same member. It is
/// killed whenever somebody is a candidate, and forgets what it has not written. This shows whether
/// its vote outlives the process.
void Nemesis::set_rivals() {
  constexpr Time kRivalry = 2 * kSecond;
  const std::size_t voter = victim();
  const auto part_of = [voter](std::size_t i) { return (i < voter ? i : i + 1) % 2; };
  for (std::size_t a = 0; a < cluster_.size(); ++a) {
    for (std::size_t b = 0; b < cluster_.size(); ++b) {
      if (a == voter || b == voter || part_of(a) == part_of(b)) continue;
      cluster_.network().cut(a, b, false);
      heal_later({kRivalry, kRivalry}, [this, a, b] { cluster_.network().mend(a, b); });
    }
  }
  end(voter, Crash::kKill, kShort.draw(random_));
  fell_voter(voter, queue_.now() + kRivalry, base::Term(), base::Random(random_.next()));
}

void Nemesis::fell_voter(std::size_t voter, Time until, base::Term seen, base::Random random) {
  constexpr Time kLook = 500;
  if (queue_.now() >= std::min(until, end_)) return;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    if (!cluster_.node(i).running() || losses_.waits_for_word()) continue;
    const raft::CoreSummary summary = cluster_.node(i).summary();
    if (summary.role != raft::Role::kCandidate || summary.term <= seen) continue;
    seen = summary.term;
    const Time down = random.between(1, 40) * kMillisecond;
    queue_.after(random.below(10 * kMillisecond), [this, voter, down] {
      if (queue_.now() >= end_ || losses_.waits_for_word()) return;
      journal_.count("voter felled");
      end(voter, Crash::kKill, down);
    });
  }
  queue_.after(kLook, [=, this] { fell_voter(voter, until, seen, random); });
}

// ---- Crashes ----

void Nemesis::inject_crash(Fault fault) {
  if (fault == Fault::kCrashOne) return crash(victim());
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    if (fault == Fault::kCrashAll || random_.chance(2)) crash(i);
  }
}

void Nemesis::crash(std::size_t target) {
  const Crash how = random_.chance(2) ? Crash::kKill : Crash::kPowerCut;
  end(target, how, (random_.chance(3) ? kLong : kShort).draw(random_));
}

void Nemesis::end(std::size_t target, Crash how, Time down) {
  if (!losses_.may_end(target)) {
    return journal_.count("crash left out of who remembers what another one has lost");
  }
  cluster_.crash(target, how, down);
}

/// A follower is cut off until the others have cut the log above its end. Then it gets a snapshot,
/// and installs it slowly. Its leader ends meanwhile, so it takes part in an election with two
/// logs: the one that it has, and the one that will replace it.
void Nemesis::make_orphan() {
  const auto leader = cluster_.leader();
  if (!leader || cluster_.size() == 1) return;
  const std::size_t target = (*leader + 1 + random_.below(cluster_.size() - 1)) % cluster_.size();
  cluster_.node(target).engine().install_delay = kLong;
  for (std::size_t peer = 0; peer < cluster_.size(); ++peer) {
    if (peer == target) continue;
    for (const auto& [from, to] : {std::pair(peer, target), std::pair(target, peer)}) {
      cluster_.network().cut(from, to, false);
      heal_later({kSecond, kSecond}, [this, from, to] { cluster_.network().mend(from, to); });
    }
  }
  fell_leader_of_orphan(queue_.now() + kHunt, base::Random(random_.next()));
}

void Nemesis::fell_leader_of_orphan(Time until, base::Random random) {
  constexpr Time kLook = kMillisecond;
  if (queue_.now() >= std::min(until, end_)) return;
  const auto leader = cluster_.leader();
  for (std::size_t i = 0; leader && i < cluster_.size(); ++i) {
    if (i == *leader || !cluster_.node(i).installs() || losses_.waits_for_word()) continue;
    random_ = random;
    journal_.count("leader felled while another member installed its snapshot");
    return end(*leader, Crash::kKill, kLong.draw(random_));
  }
  queue_.after(kLook, [this, until, random] { fell_leader_of_orphan(until, random); });
}

/// A sync that truncates the log hangs. Meanwhile the member applies what the others commit. If it
/// crashes then, its state is ahead of its log, and the log still has the entries that were to be
/// removed.
void Nemesis::hang_truncations() {
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    cluster_.node(i).disk().hangs_at_truncations = true;
    heal_later(kLong, [this, i, down = kShort.draw(random_)] {
      Node& node = cluster_.node(i);
      if (node.log_hangs() && !losses_.waits_for_word()) {
        journal_.count("crash within a truncation");
        end(i, Crash::kPowerCut, down);
      }
      cluster_.heal(i);
    });
  }
}

/// A follower then drops some entries, and a leader refuses puts: for its own lack of room, or if
/// the members with room are no majority.
void Nemesis::fill_volumes() {
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    if (random_.chance(2)) continue;
    journal_.count("volume short of room");
    cluster_.node(i).set_free_bytes(random_.below(Node::kReserveBytes));
    heal_later(kLong, [this, i] { cluster_.heal(i); });
  }
}

void Nemesis::inject_loss(Fault fault) {
  const std::size_t target = victim();
  switch (fault) {
    case Fault::kLoseData:
      return losses_.lose_data(target, random_);
    case Fault::kLoseState:
      return losses_.lose_state(target, random_);
    case Fault::kLoseFlushes:
      return losses_.lose_flushes(target, random_);
    case Fault::kReplace:
      if (random_.chance(2)) return losses_.replace_leader(random_);
      return losses_.replace(target, random_);
    case Fault::kLoseVote:
      return losses_.lose_vote(changing_voter(), base::Random(random_.next()));
    case Fault::kSpoilState:
      return disasters_.spoil_state(target, random_);
    case Fault::kNewMember:
      return disasters_.replace_for_good(target, random_);
    default:
      cluster_.node(target).copy_disks();
      heal_later(kLong, [this, target, own = base::Random(random_.next())]() mutable {
        losses_.roll_back(target, own);
      });
      // After one restart, the copy will open with an epoch that the peers already know.
      if (random_.chance(2)) end(target, Crash::kKill, kShort.low);
      return;
  }
}

// ---- One member ----

/// Unlike a hung apply thread, one that works costs no leader its place.
void Nemesis::apply_long_entry(std::size_t target) {
  Node& node = cluster_.node(target);
  node.engine().hangs = node.engine().works_meanwhile = true;
  const base::Term led = node.leads() ? node.summary().term : base::Term();
  heal_later(kLong, [this, target, led, began = queue_.now()] {
    Node& now = cluster_.node(target);
    if (now.engine().hangs && now.leads() && now.summary().term == led &&
        options_.raft.step_down_on_stall && queue_.now() > began + kSecond && options_.observers)
      journal_.count("leader stays through a long entry");
    cluster_.heal(target);
  });
}

void Nemesis::inject_slowness(Fault fault, std::size_t target) {
  Node& node = cluster_.node(target);
  const auto heal = [this, target] { cluster_.heal(target); };
  switch (fault) {
    case Fault::kHangLog:
      node.disk().hangs = true;
      // In half of the cases the process crashes then. It may have applied entries meanwhile, so
      // that its state is ahead of its log.
      if (random_.chance(2)) return heal_later(kLong, heal);
      return heal_later(kLong, [this, target, own = base::Random(random_.next())]() mutable {
        cluster_.heal(target);
        if (losses_.waits_for_word()) return;
        random_ = own;
        crash(target);
      });
    case Fault::kSlowLog:
      node.disk().sync_delay = {5 * kMillisecond, random_.between(20, 400) * kMillisecond};
      return heal_later(kLong, heal);
    case Fault::kSlowApply:
      node.engine().delay = {kMillisecond, random_.between(5, 150) * kMillisecond};
      return heal_later(kLong, heal);
    case Fault::kHangApply:
      node.engine().hangs = true;
      return heal_later(kLong, heal);
    case Fault::kLongEntry:
      return apply_long_entry(target);
    case Fault::kWrongDigest:
      if (node.running() && losses_.may_end(target)) node.spoil_next_scrub();
      return;
    case Fault::kFullLog:
      node.disk().full = losses_.may_end(target);
      return heal_later(kLong, heal);
    case Fault::kFailState:
      node.fail_state_disk(true);
      return heal_later(kLong, heal);
    case Fault::kClockDrift:
      node.set_clock_rate(static_cast<std::int64_t>(random_.below(400'000)) - 200'000);
      return heal_later(kLong, heal);
    case Fault::kFailLog:
      node.disk().fails = node.running() && losses_.may_end(target);
      return;
    case Fault::kPause:
      node.pause();
      return heal_later(kLong, [&node] { node.resume(); });
    case Fault::kClockOffset: {
      const std::uint64_t span = random_.chance(4) ? 3'600'000 : 400;
      node.set_clock_offset(static_cast<std::int64_t>(random_.below(2 * span)) -
                            static_cast<std::int64_t>(span));
      return;
    }
    default:
      if (node.running() && losses_.may_end(target)) node.shut_down();
      return;
  }
}

}  // namespace sim

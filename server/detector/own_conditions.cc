#include "server/detector/own_conditions.h"

#include <algorithm>
#include <utility>

#include "base/duration.h"
#include "base/natural_order.h"
#include "base/text.h"
#include "base/wire_names.h"
#include "net/revocations.h"

namespace server {
namespace {

using health::Condition;
using health::ConditionKind;

const raft::PeerStatus* find(const raft::CoreStatus& core, base::MemberId id) {
  const auto at = std::find_if(core.peers.begin(), core.peers.end(),
                               [&](const raft::PeerStatus& peer) { return peer.id == id; });
  return at == core.peers.end() ? nullptr : &*at;
}

/// What an empty member waits for. Empty if no more is known than that it is empty.
std::string why_it_waits(const ReplicaStatus& status, const SelfReading& reading) {
  // A founder without data sends the same reports as a restored member.
  if (reading.awaits_restore && !reading.restored.empty()) {
    return "it waits for the restored data of " + reading.restored +
           ", which does not lead yet. If that lasts, check that " + reading.restored +
           " runs on the directory that `holdfast snapshot restore` has filled";
  }
  if (reading.pinned && (reading.awaits_restore || !reading.auto_join)) {
    return "it is empty, and takes data only from the cluster " +
           base::to_hex(reading.pinned.value) + ". " + std::string(kAdviceIfPinned);
  }
  if (reading.awaits_restore) {
    return "it waits for the member that `holdfast snapshot restore` has filled, whose name sorts "
           "first, and does not hear it. Start that member on its restored directory. If its "
           "machine is gone, restore again without it. If no restore is under way, delete the "
           "file JOINS in this member's data directory, and restart it";
  }
  if (status.callers.empty()) return "";
  return "it is empty, but another data directory of it is known to " + status.callers +
         ": mount its volume. If most members have lost theirs, run `holdfast recover` on a "
         "survivor";
}

/// Why the cluster does not take this member for one of its own, with what an operator can do about
/// it. Empty if it does.
std::string why_no_member(const ReplicaStatus& status, const SelfReading& reading) {
  const raft::CoreStatus& core = status.core;
  const std::string& name = reading.name;
  if (!reading.original.empty()) {
    return "this process runs on a copy of the data directory of " + name +
           ", which has answered at " + reading.original +
           ". Stop this one. If the volume has moved here, end the other process, and then restart "
           "this one. For a restore drill, restore a snapshot with a new cluster token";
  }
  if (is_being_filled(core)) return "";
  if (core.configuration.voters.empty() && !core.unknown_directory) {
    if (std::string why = why_it_waits(status, reading); !why.empty()) return why;
  }
  const bool is_outside =
      core.configuration.voters.empty() || core.unknown_directory || core.removed;
  // After a restart, nothing else shows that a removed member once had its place.
  const bool has_own_removal =
      core.removed && !core.leader &&
      net::Revocations(core.configuration.revoked).has_member(reading.self);
  if (is_outside && reading.auto_join && core.awaits_data && !has_own_removal) {
    if (!core.leader) {
      return "it has a new data directory, and needs a leader for its place (--auto-join). If most "
             "members have lost theirs, none will come: mount their volumes, run `holdfast "
             "recover` on a survivor, or restore a snapshot. For a new cluster, run `holdfast "
             "init` once. If a leader refuses it, `holdfast why` says why";
    }
    return "it has a new data directory, and asks the leader for its place (--auto-join). If it is "
           "refused, `holdfast why` says why";
  }
  if (core.configuration.voters.empty() && !core.unknown_directory) {
    return "it is empty, and waiting to be added to a cluster. " + std::string(kAdviceIfEmpty);
  }
  if (core.unknown_directory && !core.awaits_data && !core.peers.empty()) {
    return "the others know another data directory of this member. One that was replaced stays "
           "barred: stop this process. Unless " +
           name +
           " runs elsewhere, start it on the directory that has replaced this one, or else with an "
           "empty directory";
  }
  if (core.unknown_directory) {
    return "the others know another data directory of this member: check that its volume is "
           "mounted. If that one is lost, `holdfast member replace " +
           base::shell_word(name) +
           "` gives its place to this one. If that changes nothing, this one is barred: empty it, "
           "or stop this process";
  }
  if (!core.removed) return "";
  if (core.awaits_data && !core.commit)
    return "the others do not have this member: add it with `holdfast member add`";
  return "the others say that this member was removed from the cluster. End its process, or add it "
         "again with an empty data directory: `holdfast member add`";
}

std::string why_quarantined(const raft::CoreStatus& core) {
  if (core.awaited.empty()) return core.quarantine_reason;
  std::vector<std::string> names;
  for (const raft::Member& member : core.awaited) names.push_back(member.name);
  return core.quarantine_reason + "; it waits to hear from " +
         base::list_of_names(std::move(names));
}

/// The very first election needs every voter. Names those that have not been heard.
std::string awaited(const raft::CoreStatus& core) {
  if (!core.configuration.unbound()) return "";
  std::vector<std::string> names;
  for (const raft::Member& voter : core.configuration.voters) {
    const raft::PeerStatus* peer = find(core, voter.id);
    if (peer != nullptr && !peer->link_up) names.push_back(voter.name);
  }
  if (names.empty()) return "";
  const std::string missing = base::list_of_names(std::move(names));
  if (!net::Revocations(core.configuration.revoked).is_restored())
    return "; a new cluster elects its first one once it has heard " + missing;
  return "; a restored cluster elects its first one once it has heard " + missing +
         ". If a machine is gone, stop the members, and restore again without it, with a new "
         "cluster token";
}

/// Why a leader has not committed anything yet.
std::string why_not_committed(const raft::CoreStatus& core) {
  const auto is_empty = [](const raft::PeerStatus& peer) {
    return peer.snapshot && !peer.progress.last;
  };
  return std::ranges::any_of(core.peers, is_empty)
             ? "it leads, and serves once a majority has its data"
             : "it has not committed an entry of its own term yet";
}

std::string why_no_leader(const raft::CoreStatus& core, const ConditionLimits& limits) {
  if (!core.leader) return "no leader is known" + awaited(core);
  if (core.role == raft::Role::kLeader) return core.can_read ? "" : why_not_committed(core);
  const raft::PeerStatus* leader = find(core, core.leader);
  if (leader == nullptr) {
    return "the leader is in a newer configuration, which has not reached this member yet";
  }
  const std::uint32_t silent = leader->silent_ticks;
  if (silent <= 2 * limits.election_ticks) return "";
  return "the leader has been silent for " + std::to_string(silent * limits.tick_ms) + " ms";
}

/// For a follower it is enough to hear its leader, since a leader without a quorum steps down.
/// Otherwise the voters that can be reached are counted.
std::string why_no_quorum(const raft::CoreStatus& core, bool hears_leader,
                          const ConditionLimits& limits) {
  const bool follows = core.role != raft::Role::kLeader && hears_leader;
  if (follows || core.configuration.voters.empty()) return "";
  std::size_t reachable = 0;
  const auto reached = [&](const raft::Member& voter) {
    const raft::PeerStatus* peer = find(core, voter.id);
    if (peer == nullptr) return true;  // this member itself
    // Everybody answers the leader many times a second. Other members hardly write to each other,
    // so their silence says nothing. Nor does that of followers who still sync a new term.
    const bool answers = peer->silent_ticks <= 2 * limits.election_ticks ||
                         core.role != raft::Role::kLeader || !core.can_read;
    return peer->link_up && answers;
  };
  for (const auto& voter : core.configuration.voters) reachable += reached(voter) ? 1 : 0;
  if (core.configuration.decides(reached)) return "";
  return "only " + std::to_string(reachable) + " of " +
         std::to_string(core.configuration.voters.size()) + " members can be reached, " +
         std::to_string(core.configuration.quorum()) + " are needed";
}

std::optional<health::Stage> stage_of(ConditionKind kind, const raft::CoreStatus& core,
                                      const SelfReading& reading) {
  if (kind == ConditionKind::kSlow) return reading.slow_stage;
  if (kind == ConditionKind::kAllSlow) return reading.all_slow_stage;
  if (kind != ConditionKind::kStalled) return std::nullopt;
  const bool is_apply = reading.hung_call.empty() && core.stall_cause == raft::StallCause::kApply;
  return is_apply ? health::Stage::kApply : health::Stage::kDisk;
}

}  // namespace

bool is_being_filled(const raft::CoreStatus& core) {
  if (!core.leader || !core.awaits_data || core.unknown_directory) return false;
  // A new member replays the configurations from before it was added.
  const raft::PeerStatus* leader = find(core, core.leader);
  return core.configuration.voters.empty() ||
         (core.removed && leader != nullptr && leader->progress.commit > core.commit);
}

std::vector<Condition> own_conditions(const ReplicaStatus& status, const SelfReading& reading,
                                      const ConditionLimits& limits) {
  const raft::CoreStatus& core = status.core;
  std::vector<Condition> found;
  const auto add = [&](ConditionKind kind, bool wrong, std::string reason) {
    if (wrong) found.push_back({kind, reading.self, base::MemberId(), std::move(reason)});
  };
  const auto add_if = [&](ConditionKind kind, const std::string& reason) {
    add(kind, !reason.empty(), reason);
  };
  add(ConditionKind::kDraining, status.draining, "this member is shutting down");
  add_if(ConditionKind::kNoMember, status.fenced);
  if (!status.fenced.empty()) return found;  // a lost quorum would suggest a second recovery
  add(ConditionKind::kQuarantined, core.quarantined, why_quarantined(core));
  add_if(ConditionKind::kNoMember, why_no_member(status, reading));
  add(ConditionKind::kNeedsSnapshot, core.needs_snapshot,
      "the state has lost data and waits for a snapshot from the leader");
  add_if(ConditionKind::kFull, status.full_reason);
  add(ConditionKind::kLogFailed, core.failed, "a write of the log has failed");
  add(ConditionKind::kStalled, core.stalled || !reading.hung_call.empty(),
      reading.hung_call.empty() ? core.stall_reason : reading.hung_call);
  const std::string no_leader = why_no_leader(core, limits);
  if (is_being_filled(core)) {
    add(ConditionKind::kCatchingUp, true, reading.receiving);
    found.back().lacks_state = true;
  } else {
    add_if(ConditionKind::kNoLeader, no_leader);
    add_if(ConditionKind::kNoQuorum, why_no_quorum(core, no_leader.empty(), limits));
    // Each condition so far would be the cause. But `full` alone does not say that reads wait.
    if (found.size() == (status.full_reason.empty() ? 0 : 1) && !reading.behind.empty())
      add(ConditionKind::kCatchingUp, true, core.incoming ? reading.receiving : reading.behind);
  }
  const std::uint64_t unapplied =
      core.commit > status.position.applied ? core.commit - status.position.applied : 0;
  add(ConditionKind::kApplyBehind, unapplied > limits.max_unapplied,
      std::to_string(unapplied) + " committed entries are not applied yet");
  add_if(ConditionKind::kUnserved, reading.unserved);
  add_if(ConditionKind::kClock, reading.clock);
  add_if(ConditionKind::kNoAgreedTime, reading.no_time);
  if (core.role == raft::Role::kLeader) add_if(ConditionKind::kTimeAhead, status.time_ahead);
  add_if(ConditionKind::kNearlyFull, reading.nearly_full);
  add_if(ConditionKind::kAtLimit, reading.at_limit);
  add(ConditionKind::kExposed, !reading.exposed.empty(),
      "whoever reaches " + reading.exposed +
          " can read and change everything: it runs without certificates (--insecure)");
  add_if(ConditionKind::kCertificate, reading.certificate);
  add_if(ConditionKind::kAllSlow, reading.all_slow);
  add_if(ConditionKind::kSlow, reading.slow);
  for (Condition& each : found) each.stage = stage_of(each.kind, core, reading);
  return found;
}

std::string why_others_are_full(const raft::Configuration& configuration,
                                const std::vector<Condition>& conditions, base::MemberId self) {
  const auto is = [&](ConditionKind kind, const raft::Member& voter) {
    return voter.id != self &&
           std::any_of(conditions.begin(), conditions.end(), [&](const Condition& each) {
             return each.kind == kind && each.subject == voter.id;
           });
  };
  std::vector<std::string> names;
  std::string example;  // only that member knows what takes its space
  for (const raft::Member& voter : configuration.voters) {
    if (!is(ConditionKind::kFull, voter)) continue;
    names.push_back(voter.name);
    for (const Condition& each : conditions) {
      if (each.kind == ConditionKind::kFull && each.subject == voter.id)
        example = "At " + voter.name + ", " + each.reason;
    }
  }
  const auto takes_writes = [&](const raft::Member& voter) {
    return !is(ConditionKind::kFull, voter) && !is(ConditionKind::kDead, voter) &&
           !is(ConditionKind::kStopped, voter);
  };
  if (names.empty() || configuration.decides(takes_writes)) return "";
  return "no space is left at " + base::list_of_names(std::move(names)) +
         ", and without them there is no majority. " + example;
}

std::optional<Condition> stuck(base::MemberId self, std::uint64_t loop_ms, std::uint64_t now_ms,
                               std::uint64_t limit_ms) {
  // The ports open a moment before the first turn, and nobody has to heal that.
  if (loop_ms == 0)
    return Condition{ConditionKind::kNoLeader, self, base::MemberId(), "it is still starting",
                     now_ms};
  const std::uint64_t age_ms = now_ms > loop_ms ? now_ms - loop_ms : 0;
  if (age_ms < limit_ms) return std::nullopt;
  return Condition{ConditionKind::kStuck, self, base::MemberId(),
                   "the loop has not turned for " + base::format_duration(age_ms), loop_ms};
}

void drop_outdated(std::vector<Condition>& all, base::MemberId self) {
  const bool hears_nothing_new = std::any_of(all.begin(), all.end(), [&](const Condition& each) {
    return each.subject == self &&
           (each.kind == ConditionKind::kStuck || each.kind == ConditionKind::kNoMember);
  });
  if (!hears_nothing_new) return;
  std::erase_if(all, [&](const Condition& each) { return each.subject != self || each.other; });
}

std::string_view role_name(const raft::CoreStatus& core, base::MemberId self, std::uint64_t loop_ms,
                           std::uint64_t now_ms, const ConditionLimits& limits) {
  if (loop_ms != 0 && stuck(self, loop_ms, now_ms, limits.stuck_ms)) return base::role::kStuck;
  const bool learns = core.role == raft::Role::kFollower &&
                      core.configuration.find(self) != nullptr &&
                      core.configuration.find_voter(self) == nullptr;
  return learns ? base::role::kLearner : raft::name_of(core.role);
}

std::optional<health::Purpose> purpose_of(std::string_view word) {
  if (word == "write") return health::Purpose::kWrite;
  if (word == "read") return health::Purpose::kRead;
  if (word == "stale") return health::Purpose::kStale;
  return std::nullopt;
}

}  // namespace server

// What a member finds wrong with itself (health/condition.h). Everything here works on values that
// are at hand and asks no other thread. Any thread. health/condition.cc says how to add a
// condition.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "health/condition.h"
#include "server/replica/replica.h"

namespace server {

/// For a member with an empty data directory. The volume comes first, since `init` would hide it.
inline constexpr std::string_view kAdviceIfEmpty =
    "If it had data, mount its volume. Otherwise run `holdfast init` once for a new cluster, or "
    "`holdfast member add` for one that runs";

inline constexpr std::string_view kAdviceIfPinned =
    "If it had data, mount its volume. Otherwise run `holdfast member add`. After a restore, "
    "change "
    "its cluster-id";

/// From when on something counts as wrong.
struct ConditionLimits {
  std::uint32_t tick_ms = 10;
  std::uint32_t election_ticks = 30;    // T, in ticks
  std::uint64_t stuck_ms = 300;         // T: a loop that has not turned for so long is stuck
  std::uint64_t dead_ms = 10'000;       // /livez fails when the loop has not turned for so long
  std::uint64_t max_unapplied = 10000;  // committed entries that are not applied yet
};

/// What is known of this member beside the status of its replica. Each text says what is wrong, and
/// is empty if nothing is.
struct SelfReading {
  base::MemberId self;
  std::string name;
  std::string unserved;     // why its own calls to its client port fail
  std::string clock;        // why its clock keeps it from leading
  std::string no_time;      // why there is no agreed time, although it hears a majority
  std::string nearly_full;  // how much of its quota is used
  std::string slow;         // why writes would cost more here than elsewhere
  std::string all_slow;     // why writes are slow, although no member would do better
  std::string at_limit;     // which limits are reached
  std::string exposed;      // where other machines reach it without TLS
  std::string certificate;  // that its certificate ends soon, or is refused
  std::string behind;       // how much its log lacks
  std::string hung_call;    // which call to the disk does not return
  std::string original;     // where the member answers of which this process is a copy
  std::string receiving;    // from whom its data comes, and how much has come
  std::string restored;     // the member that a restore has filled, if this one hears it
  base::ClusterId pinned;
  bool auto_join = false;
  bool awaits_restore = false;
  std::optional<health::Stage> slow_stage, all_slow_stage;
};

/// Whether this member has a new directory, and a leader that brings it the cluster's data.
bool is_being_filled(const raft::CoreStatus& core);

/// All conditions of this member but kStuck, in the order of their kinds. `since_ms` is not set.
std::vector<health::Condition> own_conditions(const ReplicaStatus& status,
                                              const SelfReading& reading,
                                              const ConditionLimits& limits);

/// Why this member must accept no writes that store something, although it has room itself: the
/// voters that have room are no majority. Empty if they are. `conditions`: what this member finds
/// of the others.
std::string why_others_are_full(const raft::Configuration& configuration,
                                const std::vector<health::Condition>& conditions,
                                base::MemberId self);

/// kStuck, if the loop of this member has not turned for `limit_ms`. The loop itself cannot find
/// that. `loop_ms`: when it last turned, on the boot-time clock; zero: not yet, which is kNoLeader.
std::optional<health::Condition> stuck(base::MemberId self, std::uint64_t loop_ms,
                                       std::uint64_t now_ms, std::uint64_t limit_ms);

/// If the loop of `self` stands still, or if it was removed, it hears nothing new of the others. It
/// would go on calling members dead that are well. So this drops what it once found of others.
void drop_outdated(std::vector<health::Condition>& all, base::MemberId self);

/// The role of the member `self` in Raft; "learner" if it follows and has no vote; or "stuck" if
/// its loop has not turned for an election timeout. Such a member no longer counts as leader: it
/// steps down as soon as its loop turns again.
std::string_view role_name(const raft::CoreStatus& core, base::MemberId self, std::uint64_t loop_ms,
                           std::uint64_t now_ms, const ConditionLimits& limits);

/// Of "write", "read" and "stale". Nothing for any other word.
std::optional<health::Purpose> purpose_of(std::string_view word);

}  // namespace server

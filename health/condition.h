// What is wrong with a member of the cluster, or with the link between two members: one type for
// everybody who finds it, shows it or reacts to it.
//
// Each member finds its own conditions (server/detector/own_conditions.h) and tells them to the
// others with its rows. From the rows of all members, each member also finds conditions of the
// others (matrix.h). /readyz, /health, the metrics, `holdfast status`, `health` and `why`, and the
// reactions all read the list that results. Plain data; any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace health {

/// In the order in which a list names them: a condition often causes the later ones. Members send
/// the names and not the numbers. A new kind that only its subject can find goes before kSlow, any
/// other between kSlow and kStatesDiffer. It also needs its name in base/wire_names.h, and its line
/// in condition.cc, which says where to report it. `subject` and `other` are fields of Condition.
enum class ConditionKind : std::uint8_t {
  // The subject finds these of itself.
  kStuck,          // its event loop does not turn
  kDraining,       // it is shutting down
  kQuarantined,    // it lost synced data, so it counts for no majority
  kNoMember,       // the cluster lacks it, knows another directory of it, or has fenced it
  kNeedsSnapshot,  // its state has lost data, and waits for a snapshot
  kFull,           // its disk or its quota is used up, so it takes no writes that store something
  kLogFailed,      // a write of its log has failed
  kStalled,        // its work waits, and none of it completes
  kNoLeader,       // it follows no leader; or it leads, and cannot serve reads yet
  kNoQuorum,       // it reaches no majority of the voters
  kCatchingUp,     // it has no data yet, or lacks entries that were committed seconds ago
  kApplyBehind,    // too many committed entries wait to be applied
  kUnserved,       // its own calls to its client port fail
  kClock,          // its clock is far from the time on which a majority agrees
  kNoAgreedTime,   // it hears a majority, but no majority of clocks agrees
  kTimeAhead,      // it leads, and the store's time is ahead of the clocks
  kNearlyFull,     // its state takes most of its quota
  kAtLimit,        // new leases, watches or revocations are refused, since there are too many
  kExposed,        // other machines reach it, and it has no certificates
  kCertificate,    // its certificate expires soon
  kAllSlow,        // it leads, a write takes 100 ms or more, and no other member would do better
  kSlow,           // its disk, its links, its apply or its CPU make writes cost more than elsewhere
  // Members find these from what all of them see of each other (matrix.h, swim.h).
  kSuspected,     // the subject answers no ping, and has some time left to contradict
  kDead,          // nobody hears the subject
  kStopped,       // nobody hears the subject, and it last said that it was shutting down
  kMoved,         // the subject answers at another address than the cluster has stored
  kCopied,        // a second process runs on a copy of the subject's data directory, and is refused
  kIsolated,      // the subject hears no majority, so it judges nobody else
  kPartial,       // subject and other do not hear each other, but a third member hears both
  kOneWay,        // other does not hear subject, but subject hears other
  kSlowLink,      // the link between subject and other is slow
  kGray,          // the subject answers and calls itself well, but no entries pass its links
  kDiverged,      // after the same entry, the subject has another state than a majority
  kStatesDiffer,  // states differ after the same entry, and no majority has the same one
  // Only a client that asks all members finds these (client/verdict/).
  kUnreachable,  // the subject does not answer the client that asks
  kUnheard,      // the subject answers the client that asks, but no member hears it
  kSplitBrain,   // the subject leads a second cluster
};
/// In kebab-case, such as "one-way". These names never change.
std::string_view name_of(ConditionKind kind);
/// Nothing for any other word, such as a kind that only newer versions know.
std::optional<ConditionKind> kind_of(std::string_view name);

/// What a client wants to do at a member. Linearizable reads need a leader; stale reads do not.
enum class Purpose : std::uint8_t { kWrite, kRead, kStale };
/// Whether a member with this condition is no good for that purpose.
bool hinders(ConditionKind kind, Purpose purpose);

/// What a member with some condition can still do in the cluster.
enum class Part : std::uint8_t {
  kNone,   // its acknowledgements do not count or do not come, or it has no room for entries
  kVotes,  // they count, but it cannot lead
  kLeads,  // everything
};
Part part_of(ConditionKind kind);

/// Whether the others list this condition, too, once the subject has told it. They leave out that a
/// member has no leader or no majority, because they judge its links themselves. Nor do they list
/// that it is shutting down: its own journal says so, by a trace event of its Raft core.
bool is_repeated(ConditionKind kind);

/// How a report of the whole cluster ranks a condition.
enum class Urgency : std::uint8_t {
  kAcute,
  kConsequence,  // acute, but left out behind a worse condition of the same member
  kStanding,     // it may last for days, so it comes last
};
Urgency urgency_of(ConditionKind kind);

/// The stages of a write.
enum class Stage : std::uint8_t { kDisk, kNetwork, kApply, kCpu };
inline constexpr std::size_t kStages = 4;
/// "disk", "network", "apply" or "cpu"; empty for no stage. These names never change.
std::string_view name_of(std::optional<Stage> stage);
std::optional<Stage> stage_of(std::string_view name);
/// Whether a member that has no Part, because of this condition, still acknowledges entries.
bool still_stores(ConditionKind kind, std::optional<Stage> stage);

struct Condition {
  ConditionKind kind = ConditionKind::kStuck;
  base::MemberId subject;
  base::MemberId other;  // for conditions of a link; otherwise zero
  std::string reason;    // a sentence for people, with figures
  /// When the member that lists it has found it, on that member's boot-time clock. Rows between
  /// members do not carry it.
  std::uint64_t since_ms = 0;
  std::optional<Stage> stage = {};  // of kStalled, kAllSlow and kSlow
  /// Of kCatchingUp: the subject has no state yet, not even an old one. Rows do not carry it.
  bool lacks_state = false;

  /// Whether both are the same finding. Reasons, stages and times may differ.
  bool same_as(const Condition& condition) const {
    return kind == condition.kind && subject == condition.subject && other == condition.other;
  }
};

/// A condition as journals name it. The event of its end has the same key as that of its beginning.
struct ConditionKey {
  std::string kind, stage, member, other;
  auto operator<=>(const ConditionKey&) const = default;
};

/// Those conditions of `member` that hinder the purpose, in the same order.
std::vector<Condition> hindering(const std::vector<Condition>& conditions, base::MemberId member,
                                 Purpose purpose);
/// "stalled: no log write has completed for 600 ms".
std::string to_string(const Condition& condition);

}  // namespace health

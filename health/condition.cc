#include "health/condition.h"

#include <algorithm>
#include <iterator>

#include "base/wire_names.h"

namespace health {
namespace {

/// What a condition hinders. Each level includes those before it, in the order of Purpose.
enum class Hinders : std::uint8_t { kNothing, kWrites, kReads, kStaleReads };

struct Traits {
  std::string_view name;
  Hinders hinders = Hinders::kNothing;
  Part part = Part::kLeads;
  bool repeated = true;
};

/// One line for each kind, in the order of the enumeration. To add a kind, add its line here, and
/// report it where it is found: in matrix.cc, swim.cc, or server/detector/own_conditions.cc.
constexpr Traits kTraits[] = {
    {base::kind::kStuck, Hinders::kStaleReads, Part::kNone},
    {base::kind::kDraining, Hinders::kStaleReads, Part::kVotes, false},
    {base::kind::kQuarantined, Hinders::kStaleReads, Part::kNone},
    {base::kind::kNoMember, Hinders::kStaleReads, Part::kNone},
    {base::kind::kNeedsSnapshot, Hinders::kStaleReads, Part::kVotes},
    {base::kind::kFull, Hinders::kWrites, Part::kNone},
    {base::kind::kLogFailed, Hinders::kWrites, Part::kNone},
    {base::kind::kStalled, Hinders::kWrites, Part::kNone},
    {base::kind::kNoLeader, Hinders::kReads, Part::kLeads, false},
    {base::kind::kNoQuorum, Hinders::kReads, Part::kLeads, false},
    {base::kind::kCatchingUp, Hinders::kReads, Part::kNone},
    {base::kind::kApplyBehind, Hinders::kReads},
    {base::kind::kUnserved, Hinders::kReads},
    {base::kind::kClock, Hinders::kNothing, Part::kVotes},
    {base::kind::kNoAgreedTime},
    {base::kind::kTimeAhead},
    {base::kind::kNearlyFull},
    {base::kind::kAtLimit},
    {base::kind::kExposed},
    {base::kind::kCertificate},
    {base::kind::kAllSlow},
    {base::kind::kSlow},
    {base::kind::kSuspected},
    {base::kind::kDead, Hinders::kReads, Part::kNone},
    {base::kind::kStopped, Hinders::kReads, Part::kNone},
    {base::kind::kMoved},
    {base::kind::kCopied},
    {base::kind::kIsolated},
    {base::kind::kPartial},
    {base::kind::kOneWay},
    {base::kind::kSlowLink},
    {base::kind::kGray, Hinders::kReads, Part::kNone},
    {base::kind::kDiverged, Hinders::kNothing, Part::kVotes},
    {base::kind::kStatesDiffer},
    {base::kind::kUnreachable, Hinders::kStaleReads, Part::kNone},
    {base::kind::kUnheard, Hinders::kReads, Part::kNone},
    {base::kind::kSplitBrain},
};
static_assert(std::size(kTraits) == static_cast<std::size_t>(ConditionKind::kSplitBrain) + 1);

constexpr std::string_view kStageNames[kStages] = {"disk", "network", "apply", "cpu"};

constexpr const Traits& traits(ConditionKind kind) {
  return kTraits[static_cast<std::size_t>(kind)];
}

}  // namespace

std::string_view name_of(ConditionKind kind) {
  return traits(kind).name;
}

std::optional<ConditionKind> kind_of(std::string_view name) {
  const auto at = std::find_if(std::begin(kTraits), std::end(kTraits),
                               [&](const Traits& each) { return each.name == name; });
  if (at == std::end(kTraits)) return std::nullopt;
  return static_cast<ConditionKind>(at - std::begin(kTraits));
}

std::string_view name_of(std::optional<Stage> stage) {
  return stage ? kStageNames[static_cast<std::size_t>(*stage)] : "";
}

std::optional<Stage> stage_of(std::string_view name) {
  const auto* at = std::ranges::find(kStageNames, name);
  if (at == std::end(kStageNames)) return std::nullopt;
  return static_cast<Stage>(at - std::begin(kStageNames));
}

bool hinders(ConditionKind kind, Purpose purpose) {
  return static_cast<int>(traits(kind).hinders) > static_cast<int>(purpose);
}

Part part_of(ConditionKind kind) {
  return traits(kind).part;
}

bool still_stores(ConditionKind kind, std::optional<Stage> stage) {
  return kind == ConditionKind::kStalled && stage == Stage::kApply;
}

bool is_repeated(ConditionKind kind) {
  return traits(kind).repeated;
}

Urgency urgency_of(ConditionKind kind) {
  using enum ConditionKind;
  for (const auto each : {kTimeAhead, kNearlyFull, kExposed, kCertificate, kMoved, kCopied})
    if (kind == each) return Urgency::kStanding;
  for (const auto each :
       {kNoLeader, kNoQuorum, kCatchingUp, kApplyBehind, kUnserved, kSuspected, kIsolated})
    if (kind == each) return Urgency::kConsequence;
  return Urgency::kAcute;
}

std::vector<Condition> hindering(const std::vector<Condition>& conditions, base::MemberId member,
                                 Purpose purpose) {
  std::vector<Condition> found;
  std::ranges::copy_if(conditions, std::back_inserter(found), [&](const Condition& each) {
    return each.subject == member && (each.lacks_state || hinders(each.kind, purpose));
  });
  return found;
}

std::string to_string(const Condition& condition) {
  const std::string name(name_of(condition.kind));
  return condition.reason.empty() ? name : name + ": " + condition.reason;
}

}  // namespace health

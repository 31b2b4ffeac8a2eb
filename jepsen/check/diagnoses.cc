#include "jepsen/check/diagnoses.h"

#include <algorithm>
#include <map>

#include "base/check.h"

namespace jepsen {
namespace {

using Causes = std::set<std::string_view>;

/// What a fault hinders. That decides which consequences it may have (consequences_at()).
enum class Hinders : std::uint8_t { kLeading, kApply, kLog, kMessages };

/// What an operator would call true of the member or link that has a fault.
struct Truth {
  Hinders hinders = Hinders::kLeading;
  Causes must;  // one of these
  Causes may = {};
};

const Truth& truth_of(const InjectedFault& fault) {
  using enum Hinders;
  // From outside, a member that nobody hears is dead. Links come back one direction at a time.
  static const std::map<std::string_view, Truth> table = {
      {"kill", {kMessages, {"dead"}}},
      {"pause", {kMessages, {"dead"}, {"stuck", "slow/cpu"}}},
      {"stutter", {kMessages, {"slow/cpu", "dead"}, {"stuck"}}},
      {"starve", {kLog, {"slow/cpu"}, {"stuck"}}},
      {"skew-clock", {kLeading, {"clock"}}},
      {"hang-disk", {kLog, {"stalled/disk"}, {"slow/disk"}}},
      {"slow-disk", {kLog, {"slow/disk", "stalled/disk"}}},
      {"shared-slow-flush", {kLeading, {}}},
      {"fill-disk", {kLog, {"full"}}},
      {"stall-apply", {kApply, {"stalled/apply"}, {"slow/apply"}}},
      {"slow-apply", {kApply, {"slow/apply", "stalled/apply"}}},
      {"isolate", {kMessages, {"dead"}, {"partial", "one-way"}}},
      {"one-way-out", {kMessages, {"one-way", "dead"}}},
      {"one-way-in", {kMessages, {"one-way"}, {"gray"}}},
      {"cut", {kMessages, {"partial"}, {"one-way"}}},
      {"slow-link", {kLog, {"slow/network", "slow-link"}}},
      {"narrow-link", {kLog, {"slow/network", "slow-link", "gray"}}},
      // Below 10%, retransmissions may silence one connection for a second, but not all at once.
      {"slightly-lossy", {kLog, {"slow/network", "slow-link"}, {"gray", "one-way"}}},
      {"lossy", {kMessages, {"slow/network", "slow-link", "gray", "one-way", "partial", "dead"}}},
      // Faults from outside the process. Only `status` says "unreachable".
      {"fail-volume", {kMessages, {"log-failed", "dead", "unreachable"}}},
      {"fill-volume", {kLog, {"full"}, {"stalled/disk", "slow/disk"}}},
      {"no-descriptors", {kMessages, {"unserved", "unreachable", "log-failed", "dead"}}},
      // Its clients share the narrow link. Its packets come late, but they come.
      {"narrow-host",
       {kMessages, {"slow/network", "unreachable"}, {"gray", "slow-link", "one-way", "partial"}}},
      {"unplug",
       {kMessages,
        {"dead", "unreachable", "slow/network"},
        {"gray", "slow-link", "one-way", "partial"}}},
  };
  const auto row = table.find(fault.kind);
  CHECK(row != table.end(), fault.kind);
  return row->second;
}

bool is_about(const Diagnosis& said, const InjectedFault& fault) {
  const auto is_hit = [&](const std::string& member) {
    return member == fault.member || member == fault.other;
  };
  if (said.other.empty()) return is_hit(said.member);
  // The member of a one-way link is the one that is not heard.
  if (fault.kind == "one-way-out") return said.member == fault.member;
  if (fault.kind == "one-way-in") return said.other == fault.member;
  return fault.other.empty() ? is_hit(said.member) || is_hit(said.other)
                             : is_hit(said.member) && is_hit(said.other);
}

/// The members that the faults of one sort can take from this member. "" is the member itself.
std::set<std::string> lost_members(const DiagnosedRun& run, const Diagnosis& said,
                                   bool (*counts)(const InjectedFault&)) {
  std::set<std::string> lost;
  for (const InjectedFault& each : run.faults) {
    if (each.from_ms <= said.from_ms && counts(each) &&
        (each.other.empty() || is_about(said, each)))
      lost.insert(each.member == said.member ? each.other : each.member);
  }
  return lost;
}

/// Whether the faults together can leave this member without a majority that it hears.
bool may_lack_majority(const DiagnosedRun& run, const Diagnosis& said) {
  const std::set<std::string> unheard = lost_members(run, said, can_silence);
  return unheard.contains("") || 2 * unheard.size() >= run.members;
}

/// Whether they can leave it without a majority that it hears and that has room.
bool may_lack_room(const DiagnosedRun& run, const Diagnosis& said) {
  std::set<std::string> out = lost_members(run, said, [](const InjectedFault& each) {
    return can_silence(each) || truth_of(each).must.contains("full");
  });
  out.erase("");
  return 2 * out.size() >= run.members;
}

/// The consequences that a fault may have at the member of which `said` speaks.
Causes consequences_at(const DiagnosedRun& run, const InjectedFault& fault, const Diagnosis& said) {
  const Hinders hinders = truth_of(fault).hinders;
  const bool is_hit = is_about(said, fault);
  Causes all;
  // A sound leader with a sound majority stays, and serves.
  if (is_hit || fault.hits_leader || 2 * run.faults.size() >= run.members)
    all = {"no-leader", "unserved"};
  if (is_hit && hinders >= Hinders::kApply) all.insert("apply-behind");
  if ((is_hit || fault.hits_leader) && hinders >= Hinders::kLog) all.insert("catching-up");
  if (hinders == Hinders::kMessages && may_lack_majority(run, said))
    all.insert({"no-quorum", "isolated"});
  // A leader refuses puts, and says so of itself, if the members with room are no majority.
  if (fault.kind == "fill-disk" && said.observer == said.member && may_lack_room(run, said))
    all.insert("full");
  if (fault.kind == "skew-clock" && run.faults.size() > 1) all.insert("no-agreed-time");
  return all;
}

bool explains(const DiagnosedRun& run, const InjectedFault& fault, const Diagnosis& said) {
  if (said.from_ms < fault.from_ms) return false;
  const Truth& truth = truth_of(fault);
  const auto allows = [&](std::string_view cause) {
    return truth.must.contains(cause) || truth.may.contains(cause);
  };
  // It blames a stage, and no member.
  if (said.cause.starts_with("all-slow/")) return allows(said.cause.substr(sizeof("all")));
  return consequences_at(run, fault, said).contains(said.cause) ||
         (allows(said.cause) && is_about(said, fault));
}

bool is_backlog(const InjectedFault& fault, const Diagnosis& said) {
  static const Causes of_full_link = {"slow/network", "slow-link", "one-way"};
  return said.from_ms >= fault.until_ms && of_full_link.contains(said.cause) &&
         is_about(said, fault);
}

bool is_naming(const Diagnosis& said, const InjectedFault& fault) {
  return said.observer != fault.member && truth_of(fault).must.contains(said.cause) &&
         is_about(said, fault) && said.until_ms >= fault.from_ms && said.from_ms <= fault.until_ms;
}

/// One fault may hide another at the same member, and it takes a sound majority to judge.
bool can_be_observed(const DiagnosedRun& run, const InjectedFault& fault) {
  std::multiset<std::string> hit;
  std::size_t faults = 0;
  for (const InjectedFault& each : run.faults) {
    if (each.from_ms > fault.until_ms || each.until_ms + run.clear_within_ms < fault.from_ms)
      continue;
    ++faults;
    hit.insert(each.member);
    if (!each.other.empty()) hit.insert(each.other);
  }
  return faults == 1 || (hit.count(fault.member) == 1 && 2 * hit.size() < run.members);
}

/// Until when several faults together have kept all others from hearing this member.
std::optional<std::uint64_t> unheard_until_ms(const DiagnosedRun& run, const Diagnosis& said) {
  std::set<std::string> deaf;
  std::uint64_t until_ms = UINT64_MAX;
  for (const InjectedFault& each : run.faults) {
    const bool is_cut = each.kind == "cut" && is_about(said, each);
    if (each.from_ms > said.from_ms ||
        (!is_cut && each.kind != "one-way-in" && each.kind != "lossy"))
      continue;
    deaf.insert(each.member == said.member ? each.other : each.member);
    until_ms = std::min(until_ms, each.until_ms);
  }
  deaf.erase("");
  return deaf.size() + 1 == run.members ? std::optional(until_ms) : std::nullopt;
}

/// Whether this fault and one like it at the other end cut both directions of the link.
bool is_half_of_cut(const DiagnosedRun& run, const InjectedFault& fault, const Diagnosis& said) {
  return said.cause == "partial" && fault.kind.starts_with("one-way") &&
         fault.member == said.member &&
         std::ranges::any_of(run.faults, [&](const InjectedFault& other) {
           return other.kind == fault.kind && other.member == said.other &&
                  std::max(fault.from_ms, other.from_ms) <= said.from_ms;
         });
}

std::string place_text(const std::string& member, const std::string& other) {
  return other.empty() ? member : member + "-" + other;
}

std::string why_untrue(const DiagnosedRun& run, const Diagnosis& said) {
  const auto usual = run.background.find(said.cause);
  if (usual != run.background.end() && said.until_ms <= usual->second.until_ms &&
      said.until_ms - said.from_ms <= usual->second.longest_ms)
    return "";
  auto healed_ms = said.cause == "dead" ? unheard_until_ms(run, said) : std::nullopt;
  for (const InjectedFault& fault : run.faults) {
    if (explains(run, fault, said) || is_half_of_cut(run, fault, said) ||
        (run.has_narrow_links && is_backlog(fault, said)))
      healed_ms = std::max(healed_ms.value_or(0), fault.until_ms);
  }
  if (healed_ms && said.until_ms <= *healed_ms + run.clear_within_ms) return "";
  return (healed_ms || usual != run.background.end() ? "lingers " : "false ") + said.cause +
         " of " + place_text(said.member, said.other) + ", said by " + said.observer + " from " +
         std::to_string(said.from_ms) + " to " + std::to_string(said.until_ms) +
         " ms: " + said.reason;
}

std::string why_missed(const DiagnosedRun& run, const InjectedFault& fault) {
  const std::uint64_t due_ms = fault.from_ms + run.named_within_ms;
  if (!fault.above_threshold || fault.until_ms < due_ms || !can_be_observed(run, fault)) return "";
  const std::string missed =
      "missed " + fault.kind + " of " + place_text(fault.member, fault.other);
  const Diagnosis* first = first_naming(run, fault);
  if (first == nullptr) return missed + ": never named";
  if (first->from_ms > due_ms)
    return missed + ": named only after " + std::to_string(first->from_ms - fault.from_ms) + " ms";
  const bool lasts = std::ranges::any_of(run.diagnoses, [&](const Diagnosis& said) {
    return is_naming(said, fault) && said.until_ms >= fault.until_ms;
  });
  return lasts || fault.comes_and_goes ? "" : missed + ": no longer named when it was healed";
}

}  // namespace

std::string cause_of(std::string_view condition, std::string_view stage) {
  return std::string(condition) + (stage.empty() ? "" : "/") + std::string(stage);
}

bool can_silence(const InjectedFault& fault) {
  return truth_of(fault).hinders == Hinders::kMessages;
}

bool is_consequence(std::string_view cause) {
  static const Causes all = {"no-leader",    "no-quorum", "isolated",      "catching-up",
                             "apply-behind", "unserved",  "no-agreed-time"};
  return all.contains(cause);
}

const Diagnosis* first_naming(const DiagnosedRun& run, const InjectedFault& fault) {
  const Diagnosis* first = nullptr;
  for (const Diagnosis& said : run.diagnoses) {
    if (is_naming(said, fault) && (first == nullptr || said.from_ms < first->from_ms))
      first = &said;
  }
  return first;
}

std::vector<std::string> check_diagnoses(const DiagnosedRun& run) {
  std::vector<std::string> violations;
  violations.reserve(run.diagnoses.size() + run.faults.size());
  for (const Diagnosis& said : run.diagnoses) violations.push_back(why_untrue(run, said));
  for (const InjectedFault& fault : run.faults) violations.push_back(why_missed(run, fault));
  std::erase(violations, "");
  return violations;
}

}  // namespace jepsen

#include "jepsen/check/exactly_once.h"

#include <algorithm>
#include <unordered_map>

#include "jepsen/check/written.h"

namespace jepsen {
namespace {

struct Fate {
  std::uint32_t operation = 0;
  std::uint64_t revision = 0;  // the revision at which the feed tells of it
};
using Fates = std::unordered_map<Written, Fate, HashOfWritten>;

Finding wrong(const History& history, std::string why, std::vector<std::uint32_t> witness) {
  Finding finding;
  finding.checker = "exactly-once";
  (void)contradict(history, finding, std::move(why), std::move(witness));
  return finding;
}

std::string at(std::uint64_t revision) {
  return "at revision " + std::to_string(revision);
}

/// The feed lacks this write. If a crash has undone an earlier write that the feed had told of, the
/// store has used that revision again, and it is the earlier write that is lost.
Finding lost(const History& history, const std::vector<Fate>& fates, std::uint32_t missing) {
  const Operation& later = history.operations[missing];
  for (const Fate& fate : fates) {
    const Operation& earlier = history.operations[fate.operation];
    if (later.revision == 0 || fate.revision != later.revision || earlier.end != End::kOk ||
        earlier.returned > later.invoked)
      continue;
    return wrong(history,
                 "lost write: it was acknowledged " + at(fate.revision) +
                     ", and then the store gave that revision to a later write",
                 {missing, fate.operation});
  }
  return wrong(history, "lost write: it was acknowledged, but never applied", {missing});
}

}  // namespace

Finding check_exactly_once(const History& history, const Feed& feed) {
  Finding finding;
  finding.checker = "exactly-once";
  if (!feed.known) {
    finding.verdict = Verdict::kEmpty;
    finding.why = "the run has no change feed";
    return finding;
  }
  Fates fates;
  for (std::uint32_t i = 0; i < history.size(); ++i) {
    for (const Micro& micro : history.micros_of(history.operations[i])) {
      if (!micro.writes() || micro.value == kAbsent) continue;
      const auto [found, added] = fates.emplace(Written{micro.key, micro.value}, Fate{i, 0});
      if (added) continue;
      finding = wrong(history, "two operations wrote the same value: this history cannot be judged",
                      {found->second.operation, i});
      finding.verdict = Verdict::kUnknown;
      return finding;
    }
  }
  for (const Change& change : feed.changes) {
    if (change.value == kAbsent) continue;
    const auto found = fates.find({change.key, change.value});
    if (found == fates.end())
      return wrong(history,
                   "unexpected write: nobody asked for the write of " +
                       history.values.name(change.value) + " " + at(change.revision),
                   {});
    Fate& fate = found->second;
    if (fate.revision != 0)
      return wrong(history,
                   "duplicate write: a write was applied twice, " + at(fate.revision) + " and " +
                       at(change.revision),
                   {fate.operation});
    fate.revision = change.revision;
    if (history.operations[fate.operation].end == End::kFail)
      return wrong(history, "unexpected write: a failed write was applied " + at(change.revision),
                   {fate.operation});
  }
  std::vector<Fate> in_order;
  for (const auto& [written, fate] : fates) in_order.push_back(fate);
  std::ranges::sort(in_order, {}, &Fate::operation);
  for (const Fate& fate : in_order) {
    const Operation& operation = history.operations[fate.operation];
    if (operation.end != End::kOk) continue;
    ++finding.checked;
    // If the run came to no end, a write without a revision may lie beyond the feed.
    const bool is_covered = operation.revision != 0
                                ? operation.revision <= feed.end
                                : (history.ended || history.about.empty()) && !feed.is_lost;
    if (fate.revision == 0 && is_covered) return lost(history, in_order, fate.operation);
    if (fate.revision != 0 && operation.revision != 0 && operation.revision != fate.revision)
      return wrong(history,
                   "wrong revision: a write was acknowledged with another revision than it has, " +
                       at(fate.revision),
                   {fate.operation});
  }
  finding.verdict = finding.checked == 0 ? Verdict::kEmpty : Verdict::kValid;
  finding.why = finding.checked == 0 ? "nothing was written"
                                     : "each acknowledged write was applied exactly once";
  return finding;
}

}  // namespace jepsen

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

std::string at(std::uint64_t revision) {
  return "at revision " + std::to_string(revision);
}

/// The feed lacks this write. If a crash has undone an earlier write that the feed had told of, the
/// store has used that revision again, and it is the earlier write that is lost.
void add_lost(const History& history, const std::vector<Fate>& fates, std::uint32_t missing,
              Anomalies& anomalies) {
  if (anomalies.recurs("lost write")) return;
  const Operation& later = history.operations[missing];
  const auto undone = std::ranges::find_if(fates, [&](const Fate& fate) {
    const Operation& earlier = history.operations[fate.operation];
    return later.revision != 0 && fate.revision == later.revision && earlier.end == End::kOk &&
           earlier.returned < later.invoked;
  });
  if (undone == fates.end()) {
    anomalies.add("lost write: it was acknowledged, but never applied", {missing});
  } else {
    anomalies.add("lost write: it was acknowledged " + at(undone->revision) +
                      ", and then the store gave that revision to a later write",
                  {missing, undone->operation});
  }
}

void follow_feed(const History& history, const Feed& feed, Fates& fates, Anomalies& anomalies) {
  for (const Change& change : feed.changes) {
    if (change.value == kAbsent) continue;
    const auto found = fates.find({change.key, change.value});
    if (found == fates.end()) {
      anomalies.add("unexpected write: nobody asked for the write of " +
                        history.values.name(change.value) + " " + at(change.revision),
                    {});
      continue;
    }
    Fate& fate = found->second;
    if (fate.revision != 0) {
      anomalies.add("duplicate write: a write was applied twice, " + at(fate.revision) + " and " +
                        at(change.revision),
                    {fate.operation});
      continue;
    }
    fate.revision = change.revision;
    if (history.operations[fate.operation].end == End::kFail)
      anomalies.add("unexpected write: a failed write was applied " + at(change.revision),
                    {fate.operation});
  }
}

}  // namespace

Findings check_exactly_once(const History& history, const Feed& feed) {
  Anomalies anomalies(history, "exactly-once");
  if (!feed.known) return anomalies.or_else(Verdict::kEmpty, "the run has no change feed");
  Fates fates;
  for (std::uint32_t i = 0; i < history.size(); ++i) {
    for (const Micro& micro : history.micros_of(history.operations[i])) {
      if (!micro.writes() || micro.value == kAbsent) continue;
      const auto [found, added] = fates.emplace(Written{micro.key, micro.value}, Fate{i, 0});
      if (added) continue;
      Findings doubt = anomalies.or_else(
          Verdict::kUnknown, "two operations wrote the same value: this history cannot be judged");
      for (const std::uint32_t number : {found->second.operation, i})
        doubt[0].words.push_back(describe(history, history.operations[number]));
      return doubt;
    }
  }
  follow_feed(history, feed, fates, anomalies);
  std::uint64_t checked = 0;
  std::vector<Fate> in_order;
  for (const auto& [written, fate] : fates) in_order.push_back(fate);
  std::ranges::sort(in_order, {}, &Fate::operation);
  for (const Fate& fate : in_order) {
    const Operation& operation = history.operations[fate.operation];
    if (operation.end != End::kOk) continue;
    ++checked;
    // If the run came to no end, a write without a revision may lie beyond the feed.
    const bool is_covered = operation.revision != 0
                                ? operation.revision <= feed.end
                                : (history.ended || history.about.empty()) && !feed.is_lost;
    if (fate.revision == 0 && is_covered) add_lost(history, in_order, fate.operation, anomalies);
    if (fate.revision != 0 && operation.revision != 0 && operation.revision != fate.revision)
      anomalies.add("wrong revision: a write was acknowledged with another revision than it has, " +
                        at(fate.revision),
                    {fate.operation});
  }
  if (checked == 0) return anomalies.or_else(Verdict::kEmpty, "nothing was written");
  return anomalies.or_else(Verdict::kValid, "each acknowledged write was applied exactly once",
                           checked);
}

}  // namespace jepsen

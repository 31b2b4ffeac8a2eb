#include "jepsen/check/observed.h"

#include <algorithm>

#include "base/excerpt.h"

namespace jepsen {
namespace {

using Kind = Micro::Kind;

bool has_effect(const Micro& micro) {
  return micro.writes() || micro.kind == Kind::kAcquire;
}

bool observes(const Micro& micro, bool counts_nil) {
  return micro.reads() || micro.kind == Kind::kCas || micro.kind == Kind::kAcquire ||
         micro.kind == Kind::kRelease || (counts_nil && micro.kind == Kind::kUnread);
}

/// Where the first two calls began that may have written. A call does not observe itself.
struct FirstWrites {
  std::uint32_t first = kOpen, second = kOpen;

  void add(const Operation& write) {
    first = std::min(first, write.invoked);
    if (write.invoked != first) second = std::min(second, write.invoked);
  }
  bool may_precede(const Operation& call) const {
    return (call.invoked == first ? second : first) < call.returned;
  }
};

}  // namespace

Observed find_observed(const History& history, std::int64_t initial, bool counts_nil) {
  std::vector<FirstWrites> writes(history.keys.size());
  FirstWrites with_revision;
  bool nobody_writes = true;
  for (const Operation& call : history.operations) {
    for (const Micro& micro : history.micros_of(call)) {
      nobody_writes = nobody_writes && !has_effect(micro);
      if (call.end == End::kFail || !has_effect(micro)) continue;
      writes[micro.key].add(call);
      if (call.end == End::kOk && call.revision != 0) with_revision.add(call);
    }
  }
  std::vector<bool> is_observed(writes.size());
  std::vector<std::uint32_t> writer(writes.size(), kOpen);  // a transaction may read its own write
  bool by_revision = false;
  for (const Operation& call : history.operations) {
    if (call.end != End::kOk || (call.stale && call.revision == 0)) continue;
    by_revision = by_revision || (call.revision != 0 && with_revision.may_precede(call));
    for (const Micro& micro : history.micros_of(call)) {
      const bool follows_write = writes[micro.key].may_precede(call) ||
                                 writer[micro.key] == call.invoked ||
                                 (nobody_writes && initial != kAbsent);
      if (follows_write && observes(micro, counts_nil)) is_observed[micro.key] = true;
      if (has_effect(micro)) writer[micro.key] = call.invoked;
    }
  }
  Observed observed{by_revision};
  for (std::size_t key = 0; key < writes.size(); ++key) {
    observed.anything = observed.anything || is_observed[key];
    if (writes[key].first == kOpen) continue;
    ++observed.written_keys;
    if (!is_observed[key] && !by_revision) ++observed.unobserved_keys;
  }
  return observed;
}

std::string advice_on_empty(const History& history, const Observed& observed, bool counts_nil) {
  if (history.size() == 0) return "it has no calls";
  for (const auto& [f, tally] : history.tallies)
    if (tally.ok == 0)
      return "no " + f + " ended ok; look at how the program makes and records these calls";
  if (observed.written_keys == 0) return "no write took effect; write, and then read";
  if (!counts_nil && !history.nil_reads.empty())
    return "its reads of nil are not checked; give --nil-reads absent";
  return "no call could have shown the effect of a write; read the same keys after the writes";
}

std::vector<std::string> describe_tallies(const History& history) {
  std::vector<std::string> lines;
  for (const auto& [f, tally] : history.tallies) {
    std::string& line = lines.emplace_back(
        f + ": " + std::to_string(tally.ok) + " ok, " + std::to_string(tally.fail) + " fail, " +
        std::to_string(tally.invoked - tally.ok - tally.fail) + " info");
    if (tally.ok > 0) continue;
    line += "; look at why none succeeded";
    if (!tally.error.empty()) line += " (" + base::excerpt(tally.error) + ")";
  }
  return lines;
}

}  // namespace jepsen

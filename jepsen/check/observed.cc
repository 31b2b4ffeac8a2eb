#include "jepsen/check/observed.h"

#include <algorithm>

#include "base/excerpt.h"
#include "jepsen/check/outcomes.h"

namespace jepsen {
namespace {

using Kind = Micro::Kind;

bool has_effect(const Micro& micro) {
  return micro.writes() || micro.kind == Kind::kAcquire;
}

bool reads_value(const Micro& micro, bool counts_nil) {
  return micro.reads() || micro.kind == Kind::kCas || (counts_nil && micro.kind == Kind::kUnread);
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

void keep_latest(std::optional<std::uint64_t>& latest_ns, const Operation& call) {
  latest_ns = std::max(latest_ns.value_or(0), call.invoked_ns);
}

/// The calls of one lock, in the order of their invocations.
struct LockCalls {
  std::vector<const Operation*> answered_acquires, holders, releases;
};

void observe_lock(const History& history, LockCalls lock, Observed& observed) {
  std::ranges::sort(lock.holders, {}, &Operation::returned);
  for (const auto* calls : {&lock.holders, &lock.releases})
    for (const Operation* call : *calls)
      if (call->end == End::kOk) keep_latest(observed.last_holder_ns, *call);
  for (const Operation* call : lock.answered_acquires) {
    const auto next =
        std::ranges::lower_bound(lock.holders, call->returned, {}, &Operation::returned);
    if (next == lock.holders.begin()) continue;
    const Operation& holder = **(next - 1);
    const auto release =
        std::ranges::lower_bound(lock.releases, holder.returned, {}, &Operation::invoked);
    const bool is_released = release != lock.releases.end() && (*release)->invoked < call->invoked;
    if (!is_released && call->invoked_ns < history.earliest_expiry_ns(holder))
      keep_latest(observed.last_contention_ns, *call);
  }
}

void observe_locks(const History& history, Observed& observed) {
  std::map<std::uint32_t, LockCalls> locks;
  for (const Operation& call : history.operations) {
    for (const Micro& micro : history.micros_of(call)) {
      if (micro.kind == Kind::kRelease && call.end != End::kFail)
        locks[micro.key].releases.push_back(&call);
      if (micro.kind != Kind::kAcquire || call.end == End::kUnknown) continue;
      locks[micro.key].answered_acquires.push_back(&call);
      if (call.end == End::kOk) locks[micro.key].holders.push_back(&call);
    }
  }
  for (auto& [key, lock] : locks) observe_lock(history, std::move(lock), observed);
}

}  // namespace

Observed find_observed(const History& history, std::int64_t initial, bool counts_nil) {
  Observed observed;
  std::vector<FirstWrites> writes(history.keys.size());
  observed.spans_ns.assign(writes.size(), {UINT64_MAX, 0});
  FirstWrites with_revision;
  const std::vector<bool> confirmed = find_confirmed(history, initial);
  for (std::size_t i = 0; i < history.size(); ++i) {
    const Operation& call = history.operations[i];
    for (const Micro& micro : history.micros_of(call)) {
      if (!confirmed[i] || !has_effect(micro)) continue;
      writes[micro.key].add(call);
      std::uint64_t& first_ns = observed.spans_ns[micro.key].first;
      first_ns = std::min(first_ns, std::max(call.invoked_ns, call.returned_ns));
      observed.first_effect_ns = std::min(observed.first_effect_ns, first_ns);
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
      const bool is_own = writer[micro.key] == call.invoked;
      if (has_effect(micro)) writer[micro.key] = call.invoked;
      if (!is_own && !writes[micro.key].may_precede(call)) continue;
      const bool reads = reads_value(micro, counts_nil);
      if (reads || micro.kind == Kind::kAcquire || micro.kind == Kind::kRelease)
        is_observed[micro.key] = true;
      if (!reads || is_own || call.stale) continue;
      keep_latest(observed.last_read_ns, call);
      observed.spans_ns[micro.key].second = call.invoked_ns;
    }
  }
  observed.anything = by_revision;
  for (std::size_t key = 0; key < writes.size(); ++key) {
    observed.anything = observed.anything || is_observed[key];
    if (writes[key].first == kOpen) continue;
    ++observed.written_keys;
    if (!is_observed[key] && !by_revision) ++observed.unobserved_keys;
  }
  observe_locks(history, observed);
  return observed;
}

std::string advice_on_empty(const History& history, const Observed& observed, bool counts_nil) {
  if (history.size() == 0) return "it has no calls";
  for (const auto& [f, tally] : history.tallies)
    if (tally.ok == 0)
      return "no " + f + " ended ok; look at how the program makes and records these calls";
  if (observed.written_keys == 0) return "no write was acknowledged or seen; write, and then read";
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

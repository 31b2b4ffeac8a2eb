#include "jepsen/check/anomaly.h"

#include <algorithm>
#include <array>
#include <optional>
#include <unordered_map>
#include <utility>

#include "jepsen/check/written.h"

namespace jepsen {
namespace {

using Kind = Micro::Kind;
using Number = std::uint32_t;

constexpr Number kNoCall = UINT32_MAX;

/// The value that a register held for this part of an operation.
std::optional<std::int64_t> value_found(const Micro& micro) {
  if (micro.kind == Kind::kCas) return micro.expected;
  if (micro.kind == Kind::kRead || micro.kind == Kind::kMiss) return micro.value;
  return std::nullopt;
}

bool overwrites(const Micro& micro) {
  return micro.kind == Kind::kWrite || micro.kind == Kind::kCas;
}

/// One value of one register. Unique values that were swapped for each other form a chain, between
/// whose values no other one can come.
struct Held {
  struct Writer {
    Number operation;
    Number last_to_end;  // of this one and those before it
  };
  std::vector<Writer> writers;  // those that have not failed, in the order of their invocations
  Number failed = kNoCall;      // the first writer that has
  Number seen = kNoCall;        // if unique: the first call to end that shows it
  Number swapper = kNoCall;     // the last call that has found and replaced it
  std::uint32_t swaps = 0, swapped_until = 0;
  bool is_initial = false;
  Held* first = this;  // of its chain
  std::uint32_t depth = 0;

  // These describe a chain, at its first value.
  Number latest = kNoCall;        // of the calls that show one of its values, the last to begin
  const Held* deepest = nullptr;  // its last value that calls have shown so far

  bool is_unique() const { return writers.size() + (is_initial ? 1 : 0) == 1; }
  /// How many writers began before this place.
  std::size_t writers_before(const History& history, std::uint32_t place) const {
    const auto is_in_time = [&](const Writer& each) {
      return history.operations[each.operation].invoked < place;
    };
    return static_cast<std::size_t>(std::ranges::partition_point(writers, is_in_time) -
                                    writers.begin());
  }
};

/// A chain, or a value that is not unique, was in its register after `latest` began. `shown` proves
/// that it has been written by now.
struct Sign {
  const Held* held = nullptr;
  Number latest = 0, shown = 0;
};

/// Goes through the calls in the order of their invocations, first for those that write and for the
/// last reads, and then for the other reads, which may be stale. A call has found an old value if
/// another one was written after that value, and before the call began.
class Sweep {
 public:
  Sweep(const History& history, std::int64_t initial, Anomalies& anomalies)
      : history_(history), initial_(initial), anomalies_(anomalies) {}

  std::vector<std::uint32_t> run() {
    collect();
    pass(/*of_reads=*/false);
    for (auto& [written, held] : values_) held.deepest = nullptr;
    pass(/*of_reads=*/true);
    return {blamed_.begin(), blamed_.end()};
  }

 private:
  const Operation& at(Number number) const { return history_.operations[number]; }
  bool writes(Number number) const {
    return std::ranges::any_of(history_.micros_of(at(number)), &Micro::writes);
  }
  bool may_be_stale(Number number) const {
    return !writes(number) && !history_.is_last_read(at(number));
  }
  /// The other value that the operation has put in the place of the one that it found here.
  std::optional<std::int64_t> replacement(Number number, std::uint32_t place) const {
    const Micro& finder = history_.micros[place];
    for (; place < at(number).first + at(number).count; ++place) {
      const Micro& micro = history_.micros[place];
      if (micro.key != finder.key || !overwrites(micro)) continue;
      if (micro.value == value_found(finder)) break;
      return micro.value;
    }
    return std::nullopt;
  }
  Held& held(std::uint32_t key, std::int64_t value) {
    Held& found = values_[{key, value}];
    found.is_initial = value == initial_;
    return found;
  }

  /// Calls visit(place, held, is_found) for the value that the operation found in each register,
  /// unless it has written there before, and for each that it wrote.
  template <typename Visit>
  void each_value(Number number, Visit visit) {
    const Operation& call = at(number);
    if (call.stale || call.end == End::kFail) return;
    std::set<std::uint32_t> touched;
    for (std::uint32_t place = call.first; place < call.first + call.count; ++place) {
      const Micro& micro = history_.micros[place];
      if (history_.doubted_keys.contains(micro.key)) continue;
      const bool is_first = call.count == 1 || touched.insert(micro.key).second;
      if (const auto found = value_found(micro); found && is_first && !blamed_.contains(place))
        visit(place, held(micro.key, *found), true);
      if (overwrites(micro)) visit(place, held(micro.key, micro.value), false);
    }
  }

  void collect() {
    for (Number i = 0; i < history_.size(); ++i) {
      if (at(i).end == End::kOk) by_end_.push_back(i);
      for (const Micro& micro : history_.micros_of(at(i))) {
        if (!overwrites(micro)) continue;
        Held& value = held(micro.key, micro.value);
        if (at(i).end == End::kFail) {
          value.failed = std::min(value.failed, i);
          continue;
        }
        const Number before = value.writers.empty() ? i : value.writers.back().last_to_end;
        value.writers.push_back({i, at(before).returned > at(i).returned ? before : i});
      }
    }
    std::ranges::sort(by_end_, {}, [this](Number each) { return at(each).returned; });
    for (const Number number : by_end_) {
      each_value(number, [&](std::uint32_t, Held& value, bool) {
        if (value.seen == kNoCall && is_written_in_time(value, number)) value.seen = number;
      });
    }
  }

  bool is_written_in_time(const Held& value, Number number) const {
    return value.is_initial || value.writers_before(history_, at(number).returned) > 0;
  }

  void pass(bool of_reads) {
    signs_.assign(history_.keys.size(), {});
    auto next_end = by_end_.begin();
    for (Number i = 0; i < history_.size(); ++i) {
      for (; next_end != by_end_.end() && at(*next_end).returned < at(i).invoked; ++next_end)
        end(*next_end, of_reads || writes(*next_end));
      if (may_be_stale(i) == of_reads && has_happened(i)) begin(i);
    }
  }

  bool has_happened(Number number) {
    bool is_seen = at(number).end == End::kOk;
    each_value(number, [&](std::uint32_t, const Held& value, bool is_found) {
      is_seen = is_seen || (!is_found && value.is_unique() && value.seen != kNoCall);
    });
    return is_seen;
  }

  void begin(Number number) {
    each_value(number, [&](std::uint32_t place, Held& value, bool is_found) {
      if (is_found && !is_possible(number, place, value)) blamed_.insert(place);
    });
    each_value(number, [&](std::uint32_t place, Held& value, bool is_found) {
      const Micro& micro = history_.micros[place];
      if (const auto next = is_found ? replacement(number, place) : std::nullopt)
        swap(number, value, held(micro.key, *next));
      if (!value.is_unique()) return;
      Held& chain = *value.first;
      chain.latest = chain.latest == kNoCall ? number : std::max(chain.latest, number);
      if (chain.deepest != nullptr) offer(micro.key, {&chain, chain.latest, chain.deepest->seen});
    });
  }

  void swap(Number number, Held& from, Held& to) {
    ++from.swaps;
    from.swapper = number;
    from.swapped_until = std::max(from.swapped_until, at(number).returned);
    if (from.is_unique() && to.is_unique() && to.latest == kNoCall && from.first != &to)
      to.first = from.first, to.depth = from.depth + 1;
  }

  /// `is_fresh`: what the call has found was not old yet.
  void end(Number number, bool is_fresh) {
    each_value(number, [&](std::uint32_t place, Held& value, bool) {
      if (!is_written_in_time(value, number)) return;
      const std::uint32_t key = history_.micros[place].key;
      if (!value.is_unique()) {
        if (is_fresh) offer(key, {&value, number, number});
        return;
      }
      Held& chain = *value.first;
      if (chain.deepest == nullptr || value.depth > chain.deepest->depth) chain.deepest = &value;
      if (chain.latest != kNoCall) offer(key, {&chain, chain.latest, chain.deepest->seen});
    });
  }

  /// Keeps the latest signs of two different values.
  void offer(std::uint32_t key, const Sign& sign) {
    auto& [best, second] = signs_[key];
    if (best.held == nullptr || sign.latest >= best.latest) {
      if (best.held != sign.held) second = best;
      best = sign;
    } else if (best.held != sign.held && (second.held == nullptr || sign.latest > second.latest)) {
      second = sign;
    }
  }

  bool refute(const std::string& kind, Number reader, const Micro& micro, const char* why,
              std::vector<Number> witness) {
    if (anomalies_.recurs(kind)) return false;
    std::erase_if(witness, [reader](Number each) { return each == kNoCall || each == reader; });
    std::ranges::sort(witness);
    witness.erase(std::unique(witness.begin(), witness.end()), witness.end());
    witness.push_back(reader);
    const std::string& key = history_.key_name(micro.key);
    anomalies_.add(kind + ": process " + history_.process_name(at(reader).process) + " found " +
                       history_.values.name(*value_found(micro)) +
                       (key.empty() ? "" : " in the key " + key) + why,
                   std::move(witness));
    return false;
  }

  bool is_possible(Number reader, std::uint32_t place, const Held& value) {
    const Micro& micro = history_.micros[place];
    const bool replaces = replacement(reader, place).has_value();
    const auto times_there = [&](std::uint32_t until) {
      return value.writers_before(history_, until) + (value.is_initial ? 1 : 0);
    };
    const auto own = static_cast<std::size_t>(
        std::ranges::equal_range(value.writers, reader, {}, &Held::Writer::operation).size());
    const std::uint32_t until = at(reader).returned;
    if (times_there(until) == own)
      return at(reader).end != End::kOk || refute_unwritten(reader, micro, value, own);
    if (replaces && value.swaps >= times_there(std::max(until, value.swapped_until))) {
      return refute("lost update", reader, micro, " and replaced it, and so did another call",
                    {writer_of(value, until), value.swapper});
    }
    const std::vector<Number> proof = proof_of_age(micro.key, value, until);
    if (proof.empty()) return true;
    const bool is_absent = value_found(micro) == kAbsent;
    const char* const overwritten = is_absent ? ", which had got a value before the call began"
                                              : ", which was overwritten before the call began";
    if (micro.kind == Kind::kCas || replaces)
      return refute("lost update", reader, micro, overwritten, proof);
    if (!history_.is_last_read(at(reader)))
      return refute("stale read", reader, micro, overwritten, proof);
    return lost_keys_.insert(micro.key).second &&
           refute("lost write", reader, micro,
                  is_absent ? " in the end, although it had got a value"
                            : " in the end, which had been overwritten",
                  proof);
  }

  bool refute_unwritten(Number reader, const Micro& micro, const Held& value, std::size_t own) {
    if (value.failed != kNoCall && at(value.failed).invoked < at(reader).returned)
      return refute("aborted read", reader, micro, ", whose write had failed", {value.failed});
    if (value.writers.size() > own)
      return refute("future read", reader, micro, " before its write began",
                    {value.writers[own].operation});
    if (own > 0) return refute("future read", reader, micro, " before it wrote that itself", {});
    return refute("garbage read", reader, micro, ", which nobody wrote", {});
  }

  /// Of the writers that began before `until`, the last to end.
  Number writer_of(const Held& value, std::uint32_t until) const {
    const std::size_t count = value.writers_before(history_, until);
    return count == 0 ? kNoCall : value.writers[count - 1].last_to_end;
  }

  /// The calls which show that `value` is overwritten by now. Empty: none do.
  std::vector<Number> proof_of_age(std::uint32_t key, const Held& value,
                                   std::uint32_t until) const {
    const Held& chain = *value.first;
    const Number writer = writer_of(value, until);
    if (chain.deepest != nullptr && chain.deepest->depth > value.depth)
      return {writer, writer_of(*chain.deepest, kOpen), chain.deepest->seen};
    const Sign& sign = signs_[key][signs_[key][0].held == &chain ? 1 : 0];
    if (sign.held == nullptr) return {};
    // The value, or the first of its chain, was written before this call ended.
    const Number there = !chain.is_unique() ? writer
                         : chain.is_initial ? kNoCall
                                            : first_seen(value);
    if (there == kNoCall && !chain.is_initial) return {};
    if (there != kNoCall && at(there).returned > at(sign.latest).invoked) return {};
    return {writer, there, writer_of(*sign.held, at(sign.shown).returned),
            at(sign.latest).returned < until ? kNoCall : sign.shown, sign.latest};
  }

  Number first_seen(const Held& value) const {
    const Number own = value.seen, first = value.first->seen;
    if (own == kNoCall || first == kNoCall) return std::min(own, first);
    return at(own).returned < at(first).returned ? own : first;
  }

  const History& history_;
  const std::int64_t initial_;
  Anomalies& anomalies_;
  std::unordered_map<Written, Held, HashOfWritten> values_;
  std::vector<Number> by_end_;              // the calls that ended ok
  std::vector<std::array<Sign, 2>> signs_;  // by key
  std::set<std::uint32_t> blamed_, lost_keys_;
};

/// Another acquire that ended ok, with no release or expiry that could part the two.
std::optional<std::uint32_t> other_holder(const History& history, const Operation& acquire) {
  std::optional<std::uint32_t> holder;
  std::uint32_t released = 0;  // the latest end of a release that began in time
  for (std::uint32_t i = 0; i < history.size(); ++i) {
    const Operation& other = history.operations[i];
    if (other.end == End::kFail || other.invoked > acquire.returned) continue;
    for (const Micro& micro : history.micros_of(other)) {
      if (micro.key != history.micros[acquire.first].key) continue;
      if (micro.kind == Kind::kRelease) released = std::max(released, other.returned);
      if (micro.kind == Kind::kAcquire && other.returned < acquire.returned) holder = i;
    }
  }
  if (!holder) return holder;
  const Operation& first = history.operations[*holder];
  const std::uint64_t expiry_ns =
      std::min(history.earliest_expiry_ns(first), history.earliest_expiry_ns(acquire));
  const bool may_expire =
      expiry_ns != UINT64_MAX && (history.has_untimed_acquire || expiry_ns <= acquire.returned_ns);
  return may_expire || released > std::min(first.invoked, acquire.invoked) ? std::nullopt : holder;
}

}  // namespace

std::vector<std::uint32_t> find_wrong_values(const History& history, std::int64_t initial,
                                             Anomalies& anomalies) {
  return Sweep(history, initial, anomalies).run();
}

bool find_two_holders(const History& history, const std::vector<std::uint32_t>& suspects,
                      Anomalies& anomalies) {
  return std::ranges::any_of(suspects, [&](std::uint32_t number) {
    const Operation& operation = history.operations[number];
    if (operation.end != End::kOk || history.micros[operation.first].kind != Kind::kAcquire)
      return false;
    const auto holder = other_holder(history, operation);
    if (!holder) return false;
    anomalies
        .add("mutual exclusion violated: a lock was acquired twice, with no release in between",
             {*holder, number})
        .is_whole = false;
    return true;
  });
}

}  // namespace jepsen

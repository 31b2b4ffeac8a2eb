#include "jepsen/check/anomaly.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

namespace jepsen {
namespace {

using Kind = Micro::Kind;

/// The value that a register held for this part of an operation.
std::optional<std::int64_t> value_found(const Micro& micro) {
  if (micro.kind == Kind::kCas) return micro.expected;
  if (micro.kind == Kind::kRead || micro.kind == Kind::kMiss) return micro.value;
  return std::nullopt;
}

/// One operation has found one value in a register. Can that be?
class Observation {
 public:
  Observation(const History& history, std::uint32_t reader, const Micro& micro, std::int64_t value)
      : history_(history), reader_(reader), micro_(micro), value_(value) {
    for (std::uint32_t i = 0; i < history.size(); ++i) {
      for (const Micro& each : history.micros_of(at(i))) {
        if (each.key == micro.key) note(i, each);
      }
    }
  }

  /// Returns false, with the contradiction in `finding`, if it cannot.
  bool is_possible(std::int64_t initial, Finding& finding) const {
    const std::string& key = history_.key_name(micro_.key);
    const auto found = [&](std::uint32_t number, std::int64_t value) {
      return "process " + history_.process_name(at(number).process) + " found " +
             history_.values.name(value) + (key.empty() ? "" : " in the key " + key);
    };
    const auto refute = [&](const std::string& name, const std::string& why, Numbers witness) {
      witness.push_back(reader_);
      return contradict(history_, finding, name + ": " + found(reader_, value_) + why,
                        std::move(witness));
    };
    const std::size_t times_there = writers_.size() + (value_ == initial ? 1 : 0);
    if (times_there == 0) {
      if (!failed_.empty()) return refute("aborted read", ", whose write had failed", {failed_[0]});
      if (!later_.empty()) return refute("future read", " before its write began", {later_[0]});
      if (writes_it_later_) return refute("future read", " before it wrote that itself", {});
      return refute("garbage read", ", which nobody wrote", {});
    }
    const bool swaps = micro_.kind == Kind::kCas;
    Numbers witness;
    if (!writers_.empty())
      witness = {std::ranges::max(writers_, {}, [this](auto i) { return at(i).returned; })};
    if (swaps && micro_.value != value_ && swappers_.size() >= times_there) {
      witness.push_back(swappers_.back());
      return refute("lost update", " and replaced it, and so did another call", witness);
    }
    const auto newer = std::ranges::find_if(others_, [&](const auto& other) {
      return written_.contains(other.second) &&
             (witness.empty() || at(other.first).invoked > at(witness[0]).returned);
    });
    if (newer == others_.end()) return true;
    // If a read has shown the newer value, the proof also needs the write of that value.
    if (const auto writer = written_.at(newer->second);
        writer != newer->first &&
        std::ranges::none_of(history_.micros_of(at(newer->first)), &Micro::writes))
      witness.push_back(writer);
    witness.push_back(newer->first);
    const std::string overwritten = ", which was overwritten before the call began";
    // Either of the two may be wrong. Revisions tell which.
    const Operation& other = at(newer->first);
    if (other.revision != 0 && other.revision < at(witness[0]).revision &&
        std::ranges::none_of(history_.micros_of(other), &Micro::writes))
      return contradict(history_, finding,
                        "stale read: " + found(newer->first, newer->second) + overwritten, witness);
    return refute(swaps ? "lost update" : "stale read", overwritten, witness);
  }

 private:
  using Numbers = std::vector<std::uint32_t>;

  const Operation& at(std::uint32_t number) const { return history_.operations[number]; }

  void note(std::uint32_t number, const Micro& micro) {
    if (number == reader_) {
      writes_it_later_ = writes_it_later_ || (micro.writes() && micro.value == value_);
      return;
    }
    const Operation &other = at(number), &reader = at(reader_);
    if (micro.writes() && micro.value == value_) {
      const bool is_in_time = other.invoked < reader.returned;
      if (other.end != End::kFail) (is_in_time ? writers_ : later_).push_back(number);
      if (other.end == End::kFail && is_in_time) failed_.push_back(number);
    }
    if (micro.writes() && other.end != End::kFail && other.invoked < reader.invoked)
      written_.insert_or_assign(micro.value, number);
    if (other.end != End::kOk || other.stale || micro.value == value_) return;
    if (micro.kind == Kind::kCas && micro.expected == value_ && other.returned < reader.returned)
      swappers_.push_back(number);
    if ((micro.writes() || value_found(micro)) && other.returned < reader.invoked)
      others_.emplace_back(number, micro.value);
  }

  const History& history_;
  const std::uint32_t reader_;
  const Micro& micro_;
  const std::int64_t value_;
  Numbers writers_, failed_, later_;  // of the value: in time, in vain, too late
  Numbers swappers_;                  // replaced the value, and ended before the reader did
  /// Left another value, and ended before the reader began. A value that nobody has written
  /// overwrites nothing.
  std::vector<std::pair<std::uint32_t, std::int64_t>> others_;
  std::map<std::int64_t, std::uint32_t> written_;  // by the last call that began before the reader
  bool writes_it_later_ = false;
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

Finding name_anomaly(const History& history, std::int64_t initial, Finding finding) {
  Finding named;
  named.checker = finding.checker;
  named.checked = finding.checked;
  for (const std::uint32_t number : finding.witness) {
    const Operation& operation = history.operations[number];
    if (operation.end != End::kOk) continue;
    std::set<std::uint32_t> touched;  // a transaction may read its own write
    for (const Micro& micro : history.micros_of(operation)) {
      if (const auto holder =
              micro.kind == Kind::kAcquire ? other_holder(history, operation) : std::nullopt) {
        (void)contradict(
            history, named,
            "mutual exclusion violated: a lock was acquired twice, with no release in between",
            {*holder, number});
        return named;
      }
      const auto value = value_found(micro);
      if (touched.insert(micro.key).second && value &&
          !Observation(history, number, micro, *value).is_possible(initial, named))
        return named;
    }
  }
  finding.why = "not linearizable: " + finding.why;
  return finding;
}

}  // namespace jepsen

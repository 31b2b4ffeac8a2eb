// The sequence numbers of one session's writes. The servers keep the outcome of each write under
// its number, so that they recognise a write that is repeated. This class decides which of these
// outcomes the servers may forget. Pure.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <set>

#include "base/check.h"

namespace client {

/// Invariants:
/// - Numbers start at 1, and each is given out once.
/// - Each number is less than `window` above the lowest one that is not finished. The servers keep
///   that many outcomes, so the outcome of every write that may be repeated is still there.
/// - Up to kUnresolved writes whose outcome the caller does not know stay unfinished, so that
///   Client::resolve() can still find it out. The oldest of them are given up when the window would
///   be full otherwise.
class Sequences {
 public:
  static constexpr std::size_t kUnresolved = 64;

  explicit Sequences(std::uint64_t window) : window_(window) { CHECK(window > 0); }

  /// Returns the next number, or nothing while the window is full.
  std::optional<std::uint64_t> next() {
    while (next_ - acknowledged_below() >= window_ && !unresolved_.empty()) forget_oldest();
    if (next_ - acknowledged_below() >= window_) return std::nullopt;
    open_.insert(open_.end(), next_);
    return next_++;
  }
  /// The caller knows the outcome of `sequence`, or needs it no more. Requires: next() gave out
  /// `sequence`, and it is not finished.
  void finished(std::uint64_t sequence) {
    CHECK(open_.erase(sequence) == 1, "a sequence is finished once");
  }
  /// The caller was told that the outcome of `sequence` is unknown. Requires: as finished().
  void unresolved(std::uint64_t sequence) {
    CHECK(open_.contains(sequence), "only what was given is unresolved");
    unresolved_.push_back(sequence);
    if (unresolved_.size() > kUnresolved) forget_oldest();
  }
  /// Every number below this one is finished, so the servers may forget those outcomes.
  std::uint64_t acknowledged_below() const { return open_.empty() ? next_ : *open_.begin(); }
  bool any_open() const { return !open_.empty(); }

 private:
  void forget_oldest() {
    const std::uint64_t oldest = unresolved_.front();
    unresolved_.pop_front();
    finished(oldest);
  }

  std::uint64_t window_;
  std::uint64_t next_ = 1;
  std::set<std::uint64_t> open_;          // given out and not finished
  std::deque<std::uint64_t> unresolved_;  // those in open_ whose outcome the caller does not know
};

}  // namespace client

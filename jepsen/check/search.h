// Searches for an order of calls that explains their results. Each call must take effect at some
// moment between its beginning and its end, and a model says what it does. This is the search of
// Wing and Gong, with Lowe's memory of what was already tried ("Testing for linearizability", 2017;
// Horn and Kroening, "Faster linearizability checking via P-compositionality", 2015). Pure; any
// thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

namespace jepsen {

/// The places at which a call begins and ends. If `returned` is UINT32_MAX, the call may take
/// effect at any later time, or never.
struct Call {
  std::uint32_t invoked = 0, returned = 0;
};

struct Hash {
  std::uint64_t low = 0, high = 0;
  bool operator==(const Hash&) const = default;
  void toggle(const Hash& other) { low ^= other.low, high ^= other.high; }
  /// For the fact that `place` holds `value`.
  static Hash of(std::uint64_t place, std::uint64_t value);
};

/// A state that calls change. The search keeps no copy of it.
class Model {
 public:
  virtual ~Model() = default;
  /// Lets the call take effect. If it cannot, this returns false and changes nothing. It may also
  /// refuse a call after which no order can succeed.
  virtual bool apply(std::size_t call) = 0;
  /// Takes back the newest call that has taken effect.
  virtual void undo() = 0;
  /// After the same set of calls, equal hashes mean that the same orders can follow.
  virtual Hash state() const = 0;
  /// Whether the call leaves every state as it is. (A write of the value that is already there does
  /// not count as such a call, since the search may need it later.)
  virtual bool only_reads(std::size_t call) const = 0;
  /// False if the order of the two calls never matters.
  virtual bool conflict(std::size_t /*one*/, std::size_t /*other*/) const { return true; }
};

/// So many states take 512 MiB, and 768 MiB while their table grows. All other memory of a search
/// grows with the number of calls.
inline constexpr std::size_t kMaxStates = 16'000'000;

struct SearchBounds {
  std::size_t states_max = kMaxStates;
  std::function<bool()> expired;  // called now and then; true ends the search; null: never
};

struct SearchResult {
  enum class Answer : std::uint8_t { kYes, kNo, kUndecided };
  Answer answer = Answer::kYes;
  /// For kNo: the calls that end before this place have an order.
  std::uint32_t reached = 0;
  std::size_t states = 0;  // how many were looked at
};

/// Calls that only read are placed as soon as they fit. That is never wrong. Of the others, only
/// those are tried that conflict with the call that ends next, directly or through others: the rest
/// can as well follow it. States are remembered by a hash of 128 bits. Two of n states are taken
/// for one with a probability of n² / 2^129. Without memory for them, the answer is kUndecided.
SearchResult search(const std::vector<Call>& calls, Model& model, const SearchBounds& bounds = {});

}  // namespace jepsen

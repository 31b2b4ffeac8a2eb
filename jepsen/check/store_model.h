// The model for search(): what operations do to the keys of a single copy of the data. Keys are
// registers, lists, sets or a mutex. Pure; any thread.
#pragma once

#include <span>
#include <vector>

#include "jepsen/check/search.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// At first registers hold `initial`, lists and sets are empty, and a mutex is free. A call costs
/// the same whatever the keys hold: lists and sets are known by a hash of 64 bits.
///
/// For registers it counts the calls that are still to come, which spares the search most orders:
/// - A value is not overwritten while a call needs it, unless another call can write it again.
/// - All values that nobody will look for are the same.
/// - A call without an end happens only if somebody will look for what it writes. Of equal such
///   calls, the first one happens first.
class StoreModel final : public Model {
 public:
  /// `operations` are numbers in the history. Those that end after `until` count as open. With
  /// `owners`, only the process that has acquired a mutex can release it.
  StoreModel(const History& history, const std::vector<std::uint32_t>& operations,
             std::int64_t initial, bool owners = false, std::uint32_t until = kOpen);

  bool apply(std::size_t call) override;
  void undo() override;
  Hash state() const override { return state_; }
  bool only_reads(std::size_t call) const override;
  bool conflict(std::size_t one, std::size_t other) const override;
  /// Those of the operations that can explain a reply, or need an explanation.
  std::vector<Call> calls() const;
  /// Whether a call has found a value that none writes.
  bool lacks_a_write() const { return lacks_a_write_; }

 private:
  /// A place in `numbers_`.
  using Cell = std::uint32_t;
  static constexpr Cell kNone = 0;
  /// A value is the first of these cells.
  enum Count : std::uint8_t {
    kWanted,     // by calls that are to come
    kNeeded,     // by those of them that have an end
    kWriters,    // that are to come
    kIsElement,  // of its set
    kCounts,
  };

  struct Step {
    const Micro* micro = nullptr;
    Cell key = kNone;      // its content; a mutex has more cells behind it
    Cell found = kNone;    // the value that a register must have
    Cell written = kNone;  // the value for a register, or the element for a set
    bool changes = false;
    bool is_register = true;  // nothing else is done with this key
    std::uint64_t hash = 0;   // of a list or a set that was read
  };
  struct Entry {
    const Operation* operation = nullptr;
    std::uint32_t first = 0, count = 0;  // in steps_
    bool is_open = false;
    Cell done = kNone, twin_done = kNone;  // for open calls
  };
  struct Frame {
    std::size_t changes;
    Hash state;
  };
  class Builder;

  std::span<const Step> steps_of(const Entry& entry) const {
    return std::span(steps_).subspan(entry.first, entry.count);
  }
  bool take(const Entry& entry, const Step& step);
  bool take_in_register(const Entry& entry, const Step& step);
  bool take_in_mutex(const Operation& operation, const Step& step);
  bool is_of_use(const Entry& entry) const;
  /// For what follows from the set of calls that are done, and so is not part of state().
  void count(Cell cell, std::int64_t by);
  void set(Cell cell, std::int64_t value);

  const History& history_;
  const bool owners_;
  std::vector<Step> steps_;
  std::vector<Entry> entries_;
  std::vector<std::int64_t> numbers_;
  std::vector<std::pair<Cell, std::int64_t>> changes_;  // with the numbers before them
  std::vector<Frame> frames_;
  Hash state_;
  bool lacks_a_write_ = false;
};

bool only_reads(const History& history, const Operation& operation);

/// Splits the operations into parts that share no key, so that each part can be checked alone.
/// Mostly a part is one key. Operations that prove nothing are left out: those that failed, and
/// reads without an end.
std::vector<std::vector<std::uint32_t>> independent_parts(const History& history);

}  // namespace jepsen

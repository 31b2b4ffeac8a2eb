// The model for search(): what operations do to the keys of a single copy of the data. Keys are
// registers, lists, sets or a mutex. Pure; any thread.
#pragma once

#include <map>
#include <unordered_map>
#include <vector>

#include "jepsen/check/search.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// At first registers hold `initial`, lists and sets are empty, and a mutex is free.
class StoreModel final : public Model {
 public:
  /// `operations` are numbers in the history. Call i of the search is the i-th of them. With
  /// `owners`, only the process that has acquired a mutex can release it.
  StoreModel(const History& history, std::vector<std::uint32_t> operations, std::int64_t initial,
             bool owners = false);

  std::uint32_t initial() override { return 0; }
  std::optional<std::uint32_t> step(std::uint32_t state, std::size_t call) override;
  bool only_reads(std::size_t call) override;
  /// One call for each operation.
  std::vector<Call> calls() const;
  std::uint32_t operation(std::size_t call) const { return operations_[call]; }

 private:
  /// One number for each key: the value of a register, or the number of what any other holds.
  using Cells = std::vector<std::int64_t>;
  using Elements = std::vector<std::int64_t>;
  struct HashOf {
    std::size_t operator()(const std::vector<std::int64_t>& numbers) const;
  };
  bool apply(const Operation& operation, const Micro& micro, Cells& cells);
  bool apply_to_mutex(const Operation& operation, const Micro& micro, std::int64_t& cell);
  std::int64_t number_of(Elements elements);
  Elements read(const Micro& micro) const;

  const History& history_;
  const std::vector<std::uint32_t> operations_;
  const bool owners_;
  std::map<std::uint32_t, std::size_t> places_;  // the place of each key in Cells
  std::vector<Cells> states_;
  std::unordered_map<Cells, std::uint32_t, HashOf> numbers_;  // the number of each state
  std::vector<Elements> lists_;
  std::unordered_map<Elements, std::int64_t, HashOf> list_numbers_;
};

bool only_reads(const History& history, const Operation& operation);

/// Splits the operations into parts that share no key, so that each part can be checked alone.
/// Mostly a part is one key. Operations that prove nothing are left out: those that failed, and
/// reads without an end.
std::vector<std::vector<std::uint32_t>> independent_parts(const History& history);

}  // namespace jepsen

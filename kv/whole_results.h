// Completes the results of a transaction, for clients. A reply holds Limits::range_bytes, and the
// history has the rest. Pure.
#pragma once

#include <cstddef>
#include <vector>

#include "base/status.h"
#include "kv/types.h"

namespace kv {

/// The parts of `range` as a transaction has seen it, after it had changed the keys of `written`.
/// No key is written twice, so these keys were as at `after`, its revision, and all others as at
/// the revision before.
std::vector<RangeOperation> parts_between_writes(const RangeOperation& range,
                                                 std::vector<KeyRange> written, Revision after);

/// The caller gives the transaction's result to begin(). Until is_whole(), it then runs next() as a
/// read, and gives the result of that to take(). Ranges of inner transactions stay as they are.
class WholeResults {
 public:
  /// Keeps no value of `asked`, and nothing at all if it has no range and wants no previous value.
  explicit WholeResults(const Transaction& asked);

  /// Errors, after which `result` has no results: kSequenceForgotten: the write was repeated, and
  /// its session has not kept them.
  base::Status begin(TransactionResult& result);
  bool is_whole() const { return parts_.empty() && !reads_again_; }
  Transaction next() const;
  /// Errors: kProtocol.
  base::Status take(TransactionResult& page, TransactionResult& result);
  /// Whether the transaction has changed a key, or may have. Requires: begin() was called.
  bool has_written() const { return has_written_; }

 private:
  /// Finds the next range that lacks items, from `at_` on.
  void plan(TransactionResult& result);

  std::vector<Operation> ran_, otherwise_;  // until begin(), ran_ is the first list
  bool has_written_ = false;
  bool reads_again_ = false;           // all of ran_, which only reads
  std::vector<KeyRange> written_;      // by the operations before at_
  std::size_t at_ = 0;                 // in ran_
  std::vector<RangeOperation> parts_;  // that its range still lacks, the last one first
};

}  // namespace kv

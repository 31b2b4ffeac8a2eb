// Decides which operations of a transaction run: judges its fences and compares, and those of its
// inner transactions, before anything is written. The apply thread runs it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "kv/engine.h"
#include "kv/overlay.h"
#include "kv/reading.h"
#include "kv/types.h"

namespace kv {

struct Chosen {
  /// The operations that run, in their order. Those of an inner transaction stand in its place.
  /// They point into the transaction.
  std::vector<const Operation*> operations;
  /// The result, with an empty entry for each operation that runs. fill() fills them in.
  TransactionResult result;
};

/// Judges everything by `rows` as they are now. Each key that a range compare visits is taken from
/// `budget`. Errors, which are the same on every member: kFenced, with the name of the lock;
/// kTooLarge: the budget is used up. Others: kIo, kCorrupt, kNewerFormat.
base::Result<Chosen> choose(const Transaction& transaction, const Limits& limits,
                            ReadBudget& budget, Overlay& rows);
/// Puts the results of the chosen operations, and the revision, where they belong. Requires: one
/// result for each operation.
void fill(TransactionResult& result, Revision revision, std::vector<OperationResult> results);

/// The refusal of a transaction that has used up its budget.
base::Status visits_too_much(const Limits& limits, const ReadBudget& budget);

/// The newest version of `key`. nullopt: there is no such key. With Wanted::kMetadata its value and
/// its time are left empty. `version`: if it is not null, gets the place of its event in the
/// history. Errors: kIo, kCorrupt, kNewerFormat.
base::Result<std::optional<KeyValue>> find_latest(std::string_view key, Wanted wanted,
                                                  Overlay& rows, Version* version = nullptr);

}  // namespace kv

// A branch of a transaction holds 128 operations, and that limit cannot change without a new
// cluster version. So the port folds a longer branch into nested transactions without compares:
// 300 puts become three, with 128, 128 and 44 puts. The client sees one flat answer. Pure.
#pragma once

#include <cstddef>

#include "kv/types.h"

namespace etcd {

/// Folds all long branches, also nested ones. Returns how many compares and operations the
/// transaction then has, as kv::Limits::all_operations counts them.
std::size_t fold(kv::Transaction& transaction);
/// Gives `result` one result for each of the `operations` that its branch had before fold().
/// Returns false if they are missing.
bool unfold(kv::TransactionResult& result, std::size_t operations);

}  // namespace etcd

#include "etcd/kv/folding.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace etcd {
namespace {

constexpr std::size_t kBranchOperations = kv::Limits().operations;

std::size_t fold_branch(std::vector<kv::Operation>& branch) {
  std::size_t all = branch.size();
  for (kv::Operation& each : branch) {
    if (auto* inner = std::get_if<kv::Transaction>(&each)) all += fold(*inner);
  }
  if (branch.size() <= kBranchOperations) return all;
  std::vector<kv::Operation> groups;
  for (std::size_t i = 0; i < branch.size(); ++i) {
    if (i % kBranchOperations == 0) groups.emplace_back(kv::Transaction());
    std::get<kv::Transaction>(groups.back()).then.push_back(std::move(branch[i]));
  }
  branch = std::move(groups);
  return all + branch.size();
}

}  // namespace

std::size_t fold(kv::Transaction& transaction) {
  return transaction.compares.size() + fold_branch(transaction.then) +
         fold_branch(transaction.otherwise);
}

bool unfold(kv::TransactionResult& result, std::size_t operations) {
  if (operations > kBranchOperations) {
    for (kv::OperationResult& each : std::exchange(result.results, {})) {
      if (auto* group = std::get_if<kv::TransactionResult>(&each))
        std::ranges::move(group->results, std::back_inserter(result.results));
    }
  }
  return result.results.size() == operations;
}

}  // namespace etcd

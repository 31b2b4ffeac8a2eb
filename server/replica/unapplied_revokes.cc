#include "server/replica/unapplied_revokes.h"

#include <variant>

#include "kv/types.h"
#include "storage/codec.h"

namespace server {

void UnappliedRevokes::append(const std::vector<raft::EntryPtr>& entries) {
  if (entries.empty()) return;
  last_ = entries.back()->index;
  unread_.insert(unread_.end(), entries.begin(), entries.end());
}

void UnappliedRevokes::applied(base::Index index) {
  applied_ = index;
  while (!unread_.empty() && unread_.front()->index <= index) unread_.pop_front();
  revokes_.forget_through(index);
  grants_.forget_through(index);
}

void UnappliedRevokes::Operations::add(base::LeaseId lease, base::Index index) {
  if (by_lease.emplace(lease, index).second) by_index.emplace_back(lease, index);
}

void UnappliedRevokes::Operations::forget_through(base::Index index) {
  for (; !by_index.empty() && by_index.front().second <= index; by_index.pop_front())
    by_lease.erase(by_index.front());
}

void UnappliedRevokes::decode(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommand) return;
  const base::Result<kv::Command> command = storage::decode_command(entry.payload);
  const auto* write = command.is_ok() ? std::get_if<kv::Write>(&command.value()) : nullptr;
  if (write == nullptr) return;
  kv::any_operation(write->transaction, [&](const kv::Operation& each) {
    if (const auto* revoke = std::get_if<kv::RevokeOperation>(&each))
      revokes_.add(revoke->lease, entry.index);
    if (const auto* grant = std::get_if<kv::GrantOperation>(&each))
      grants_.add(grant->lease, entry.index);
    return false;
  });
}

bool UnappliedRevokes::has(const Operations& operations, base::LeaseId lease, base::Index through) {
  if (through <= applied_) return false;
  if (through > last_) return true;
  for (; !unread_.empty() && unread_.front()->index <= through; unread_.pop_front())
    decode(*unread_.front());
  const auto first = operations.by_lease.lower_bound({lease, applied_.next()});
  return first != operations.by_lease.end() && first->first == lease && first->second <= through;
}

}  // namespace server

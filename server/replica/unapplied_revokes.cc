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
  for (; !in_order_.empty() && in_order_.front().second <= index; in_order_.pop_front())
    revokes_.erase(in_order_.front());
}

void UnappliedRevokes::decode(const raft::Entry& entry) {
  if (entry.kind != raft::EntryKind::kCommand) return;
  const base::Result<kv::Command> command = storage::decode_command(entry.payload);
  const auto* write = command.is_ok() ? std::get_if<kv::Write>(&command.value()) : nullptr;
  if (write == nullptr) return;
  kv::any_operation(write->transaction, [&](const kv::Operation& each) {
    const auto* revoke = std::get_if<kv::RevokeOperation>(&each);
    if (revoke != nullptr && revokes_.emplace(revoke->lease, entry.index).second)
      in_order_.emplace_back(revoke->lease, entry.index);
    return false;
  });
}

bool UnappliedRevokes::may_end(base::LeaseId lease, base::Index through) {
  if (through <= applied_) return false;
  if (through > last_) return true;
  for (; !unread_.empty() && unread_.front()->index <= through; unread_.pop_front())
    decode(*unread_.front());
  const auto first = revokes_.lower_bound({lease, applied_.next()});
  return first != revokes_.end() && first->first == lease && first->second <= through;
}

}  // namespace server

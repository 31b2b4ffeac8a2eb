#include "server/pipeline/recovered_rights.h"

#include <algorithm>
#include <variant>

#include "storage/codec.h"

namespace server {
namespace {

bool entry_changes_rights(const raft::EntryPtr& entry) {
  if (entry->kind != raft::EntryKind::kCommand) return false;
  const auto command = storage::decode_command(entry->payload);
  if (!command) return true;  // it may be anything
  const auto* write = std::get_if<kv::Write>(&command.value());
  return write != nullptr && kv::any_operation(write->transaction, [](const kv::Operation& each) {
           return std::holds_alternative<kv::RightsOperation>(each);
         });
}

}  // namespace

RecoveredRights::RecoveredRights(const std::vector<raft::EntryPtr>& unapplied) {
  const auto last = std::find_if(unapplied.rbegin(), unapplied.rend(), entry_changes_rights);
  if (last == unapplied.rend()) return;
  index_ = (*last)->index;
  term_ = (*last)->term;
}

}  // namespace server

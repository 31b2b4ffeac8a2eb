#include "server/replica/replay_point.h"

#include <algorithm>
#include <variant>

#include "storage/codec.h"
#include "storage/directory/data_directory.h"

namespace server {

bool changes_data(const kv::Command& command) {
  const auto* write = std::get_if<kv::Write>(&command);
  return write != nullptr ? kv::writes(write->transaction)
                          : std::holds_alternative<kv::Expire>(command);
}

bool changes_permissions(const kv::Command& command) {
  const auto* write = std::get_if<kv::Write>(&command);
  return write != nullptr && kv::any_operation(write->transaction, [](const kv::Operation& each) {
           return std::holds_alternative<kv::RightsOperation>(each);
         });
}

ReplayPoint::ReplayPoint(const std::vector<raft::EntryPtr>& unapplied,
                         bool (*is_of_kind)(const kv::Command&)) {
  const auto last = std::find_if(unapplied.rbegin(), unapplied.rend(), [&](const auto& entry) {
    if (entry->kind != raft::EntryKind::kCommand) return false;
    const auto command = storage::decode_command(entry->payload);
    return !command || is_of_kind(command.value());  // what cannot be decoded may be anything
  });
  if (last == unapplied.rend()) return;
  index_ = (*last)->index;
  term_ = (*last)->term;
  time_ = (*last)->time;
}

bool begins_empty(const raft::Recovered& recovered, base::MemberId self, base::Incarnation own) {
  const raft::Configuration newest = storage::newest_configuration(recovered);
  const raft::Member* place = newest.find(self);
  // A restore and a conversion leave a whole state that no entry binds yet.
  const bool has_place =
      (place != nullptr && place->incarnation == own) || (recovered.applied && newest.unbound());
  return !has_place || recovered.quarantined;
}

}  // namespace server

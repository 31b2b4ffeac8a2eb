#include "storage/format1/replay.h"

#include <algorithm>
#include <span>
#include <variant>

#include "kv/row.h"
#include "kv/transaction.h"
#include "storage/codec.h"

namespace storage::format1 {
namespace {

using base::Result;
using base::Status;

/// Format 1 counted fewer bytes for each item, so today's limits on bytes would refuse writes that
/// it applied. Its members checked the size of a transaction before they proposed it. The size of a
/// reply is judged by was_too_large().
kv::Limits replay_limits() {
  kv::Limits limits;
  limits.transaction_bytes = limits.range_bytes = 256 << 20;
  return limits;
}

bool asks_for_previous(const kv::Operation& operation) {
  if (const auto* put = std::get_if<kv::PutOperation>(&operation)) return put->previous;
  const auto* erase = std::get_if<kv::DeleteOperation>(&operation);
  return erase != nullptr && erase->previous;
}

/// Whether format 1 had room in the reply for all previous values. A range ended where the room
/// did.
bool fitted(const kv::TransactionResult& reply) {
  constexpr std::size_t kReplyBytes = 1 << 20, kItemBytes = 64;
  kv::ReplyRoom room(kReplyBytes);
  const auto fit = [&](std::span<const kv::KeyValue> items) {
    return std::all_of(items.begin(), items.end(), [&](const kv::KeyValue& item) {
      return room.take_bytes(item.key.size() + item.value.size() + kItemBytes);
    });
  };
  for (const kv::OperationResult& result : reply.results) {
    if (const auto* range = std::get_if<kv::RangeResult>(&result)) fit(range->items);
    const auto* put = std::get_if<kv::PutResult>(&result);
    if (put != nullptr && put->previous && !fit({&*put->previous, 1})) return false;
    const auto* erase = std::get_if<kv::DeleteResult>(&result);
    if (erase != nullptr && !fit(erase->previous)) return false;
  }
  return true;
}

}  // namespace

Result<Replay> Replay::open(std::unique_ptr<kv::Engine> engine) {
  kv::Engine& rows = *engine;
  auto machine = kv::StateMachine::open(std::move(engine), replay_limits());
  if (!machine) return machine.status();
  return Replay(rows, std::move(machine).value());
}

Status Replay::apply(const raft::Entry& entry) {
  for (const kv::LeaseChange& change : machine_->take_lease_changes()) {
    if (change.kind == kv::LeaseChange::Kind::kGranted) granted_[change.lease] = change.granted;
    if (change.kind == kv::LeaseChange::Kind::kEnded) granted_.erase(change.lease);
  }
  kv::AppliedEntry applied{entry.index, entry.term, entry.time, entry.hash, {}, {}};
  if (entry.kind == raft::EntryKind::kConfiguration) applied.configuration = entry.payload;
  if (entry.kind == raft::EntryKind::kCommand) {
    // Cap'n Proto reads the old schema as today's, with zero for what rewrite() adds.
    auto command = decode_command(entry.payload);
    if (!command) return command.status();
    if (Status status = rewrite(entry, command.value()); !status.is_ok()) return status;
    applied.command = std::move(command).value();
  }
  return machine_->apply({&applied, 1}, base::Ordinal()).status();
}

Status Replay::rewrite(const raft::Entry& entry, kv::Command& command) {
  if (auto* open = std::get_if<kv::OpenSession>(&command)) {
    open->session = kv::SessionId(entry.index.value);
  } else if (auto* expire = std::get_if<kv::Expire>(&command)) {
    for (kv::LeaseGrant& each : expire->leases) {  // it ended whichever lease had the id
      if (granted_.contains(each.lease)) each.granted = granted_.at(each.lease);
    }
  } else if (auto* write = std::get_if<kv::Write>(&command)) {
    const auto refused = was_too_large(entry, *write);
    if (!refused) return refused.status();
    if (refused.value()) {  // a seal, too, takes the sequence number and changes no key
      write->transaction = kv::Transaction();
      write->seal = true;
    }
  }
  return Status::ok();
}

/// Finds it out by a dry run.
Result<bool> Replay::was_too_large(const raft::Entry& entry, const kv::Write& write) {
  const kv::Limits limits = replay_limits();
  if (!kv::any_operation(write.transaction, asks_for_previous)) return false;
  if (!kv::validate(write.transaction, limits).is_ok()) return false;
  const auto committed = machine_->snapshot();  // after this the engine has every row
  if (!committed) return committed.status();
  const kv::Position& at = machine_->position();
  const kv::Basis basis{
      .past = {at.compacted, at.compacted_time, at.revision, std::max(at.time, entry.time)},
      .index = entry.index,
      .leases = granted_.size()};
  kv::Overlay discarded(*engine_);
  const auto executed = kv::execute(write.transaction, basis, limits, discarded);
  if (!executed) return executed.status();
  return !fitted(executed->result);
}

/// Format 1 began at revision 0, so its revision 1 has events. They stay readable as the oldest.
Result<kv::Position> Replay::finish() {
  if (Status status = machine_->flush(); !status.is_ok()) return status;
  kv::Position position = machine_->position();
  if (position.revision && !position.compacted) {
    const auto first = kv::event_of({.revision = kv::kFirstRevision}, *engine_);
    if (!first) return first.status();
    position.compacted_time = first->item.time;
  }
  position.revision = std::max(position.revision, kv::kFirstRevision);
  position.compacted = std::max(position.compacted, kv::kFirstRevision);
  position.log_ordinal = base::Ordinal();
  return position;
}

}  // namespace storage::format1

// Applies log entries of format 1 to a converted state, with the effects that they had in format 1.
// Their clients may have been told of these effects. Today's state machine does the work; each
// entry is first rewritten where it would mean something else today. Blocks.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <utility>

#include "base/status.h"
#include "kv/state_machine.h"
#include "raft/entry.h"

namespace storage::format1 {

class Replay {
 public:
  /// Errors: as StateMachine::open.
  static base::Result<Replay> open(std::unique_ptr<kv::Engine> engine);

  /// Requires: `entry` follows the last applied one. Errors: as StateMachine::apply.
  base::Status apply(const raft::Entry& entry);
  /// Makes the state durable, and returns its position with today's first revision. The caller
  /// stores that position.
  base::Result<kv::Position> finish();

 private:
  Replay(kv::Engine& engine, std::unique_ptr<kv::StateMachine> machine)
      : engine_(&engine), machine_(std::move(machine)) {}
  base::Status rewrite(const raft::Entry& entry, kv::Command& command);
  base::Result<bool> was_too_large(const raft::Entry& entry, const kv::Write& write);

  kv::Engine* engine_;  // owned by machine_
  std::unique_ptr<kv::StateMachine> machine_;
  std::map<kv::LeaseId, kv::Index> granted_;  // each lease, and the entry that granted it
};

}  // namespace storage::format1

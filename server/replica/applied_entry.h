// What the apply thread shares with that of the simulator. Any thread.
#pragma once

#include "base/status.h"
#include "kv/state_machine.h"
#include "raft/entry.h"

namespace server {

/// Errors: kCorrupt if the command cannot be decoded; kNewerFormat if a newer version of Holdfast
/// wrote it, with the advice to upgrade. After either, the member must stop: if it skipped the
/// entry, its state would differ from the others'.
base::Result<kv::AppliedEntry> to_applied(const raft::Entry& entry);

/// Whether this error of a read is an answer for the client. Any other error means that the state
/// cannot be read, and ends the member.
bool is_answer(base::Code code);

}  // namespace server

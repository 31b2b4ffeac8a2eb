// What a failure of the state says: whether its files are damaged, or its disk fails. Pure, so that
// the simulator judges as the server does.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "kv/state_machine.h"
#include "raft/configuration.h"
#include "raft/core.h"

namespace storage {

/// The end of each message that says that a state was marked.
inline constexpr std::string_view kSetAsideNext =
    "; the state is set aside at the next start, and comes anew";

/// Whether damaged files of the state can have caused this failure. If so, a new state would help.
/// It would not if the disk is full, or if a newer version wrote the state.
bool may_be_the_states_fault(const base::Status& failure);
/// Says why no correct state machine can have reached this position; nullopt if one can. The log is
/// later brought in line with the state's position, so a damaged position could erase a good log.
std::optional<std::string> why_impossible(const kv::Position& position);

/// Whether `member` is the only voter. Then nobody could send it another state, so its own must
/// never be set aside.
bool holds_only_copy(const raft::Configuration& configuration, base::MemberId member);
/// Whether a leader's state is the only one from which the cluster can go on now, because no other
/// voter is heard that has a state and nearly the whole log. If the leader set its state aside
/// then, nobody could lead any more. False if `core` does not lead.
bool holds_only_usable_copy(const raft::CoreStatus& core);
/// The error with which such a member ends when its state cannot be read.
base::Status verdict_on_only_copy(const base::Status& failure);

/// Turns a failure of the state into the error to report. `disk`: how the trial of the disk has
/// ended. Returns kCorrupt if the state is damaged, and is set aside at the next start; kIo if the
/// disk fails, and the state stays; or `failure` itself if it has another cause.
base::Status verdict_on_state(const base::Status& failure, const base::Status& disk);

}  // namespace storage

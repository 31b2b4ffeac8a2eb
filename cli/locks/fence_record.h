// Who used a resource last, and whether that machine is known to have stopped. `holdfast fence`
// keeps this in the key LOCK/fence, as JSON that people can read. The history of the key is the
// record of every machine that was turned off. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"
#include "base/status.h"

namespace client::ctl {

enum class FenceState : std::uint8_t {
  kUses,     // the machine uses the resource, or did so when it was last heard of
  kIntent,   // it has lost the lock without giving it back, and is about to be turned off
  kFailed,   // nobody knows whether it is off
  kOff,      // it was turned off
  kStopped,  // it has said itself that it stopped
};

struct FenceRecord {
  FenceState state = FenceState::kUses;
  std::string machine;
  std::uint64_t incarnation = 0;  // names one life of the machine: Fencing::arrive()
  std::string by;                 // the machine that wrote this
  base::Revision revision;        // in which this was written; not part of the text

  /// Whether the next machine may use the resource.
  bool is_over() const { return state == FenceState::kOff || state == FenceState::kStopped; }
};

std::string to_json(const FenceRecord& record);
/// Errors: kCorrupt if the text is no record, for example because somebody else uses the key.
base::Result<FenceRecord> fence_record_of(const std::string& text);

}  // namespace client::ctl

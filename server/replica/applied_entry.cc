#include "server/replica/applied_entry.h"

#include <string>
#include <utility>

#include "storage/codec.h"

namespace server {

using base::Code;
using base::Result;
using base::Status;

namespace {

/// The error for an entry that is intact, but that this version of Holdfast does not know how to
/// apply.
Status written_by_newer(const raft::Entry& entry, const std::string& what) {
  return Status(
      Code::kNewerFormat,
      "upgrade this member to the version that the other members run; until then it cannot "
      "apply committed entry " +
          std::to_string(entry.index.value) + " (" + what + ")");
}

}  // namespace

Result<kv::AppliedEntry> to_applied(const raft::Entry& entry) {
  kv::AppliedEntry applied;
  applied.index = entry.index;
  applied.term = entry.term;
  applied.time = entry.time;
  applied.hash = entry.hash;
  switch (entry.kind) {
    case raft::EntryKind::kEmpty:
      return applied;
    case raft::EntryKind::kConfiguration:
      applied.configuration = entry.payload;
      return applied;
    case raft::EntryKind::kCommand: {
      auto command = storage::decode_command(entry.payload);
      if (command.status().code() == Code::kNewerFormat) {
        return written_by_newer(entry, command.status().detail());
      }
      if (!command) {
        return Status(Code::kCorrupt, "committed entry " + std::to_string(entry.index.value) +
                                          " is no command: " + command.status().detail());
      }
      applied.command = std::move(command).value();
      return applied;
    }
  }
  return written_by_newer(
      entry, "entry kind " + std::to_string(static_cast<int>(entry.kind)) + " is not known here");
}

bool is_answer(base::Code code) {
  switch (code) {
    case base::Code::kInvalidArgument:
    case base::Code::kTooLarge:
    case base::Code::kUnavailable:
    case base::Code::kOverloaded:
    case base::Code::kCompacted:
    case base::Code::kFutureRevision:
    case base::Code::kFenced:
    case base::Code::kUnauthenticated:
    case base::Code::kPermissionDenied:
      return true;
    default:
      return false;
  }
}

}  // namespace server

// The names and the text form of trace events. Golden files compare these texts, so they stay as
// they are.
#include "raft/trace.h"

#include <iterator>

#include "base/check.h"
#include "base/wire_names.h"
#include "raft/names.h"

namespace raft {

std::string_view name_of(TraceKind kind) {
  static constexpr std::string_view kNames[] = {"became-follower",
                                                base::event::kBecamePreCandidate,
                                                base::event::kBecameCandidate,
                                                base::event::kBecameLeader,
                                                base::event::kSteppedDown,
                                                base::event::kLeaderChanged,
                                                "vote-granted",
                                                "vote-refused",
                                                base::event::kSupportWithdrawn,
                                                base::event::kStalled,
                                                "recovered",
                                                base::event::kHandedOver,
                                                "truncated",
                                                "committed",
                                                "peer-reset",
                                                "peer-refused",
                                                base::event::kQuarantined,
                                                "pulled",
                                                base::event::kQuarantineEnded,
                                                base::event::kDiverged,
                                                "clock-refused",
                                                "configuration-bound",
                                                "configuration-changing",
                                                base::event::kTransferAborted,
                                                "promoted",
                                                "no-member",
                                                "peer-probing",
                                                "peer-replicating",
                                                "snapshot-sending",
                                                "snapshot-sent",
                                                "snapshot-dropped",
                                                "snapshot-receiving",
                                                "snapshot-installed",
                                                "message-refused",
                                                "stamps-ahead"};
  const auto at = static_cast<std::size_t>(kind);
  static_assert(std::size(kNames) == static_cast<std::size_t>(TraceKind::kStampsAhead) + 1);
  CHECK(at < std::size(kNames), "a trace kind without a name");
  return kNames[at];
}

std::string to_string(const TraceEvent& event) {
  std::string text(name_of(event.kind));
  text += " term=" + show(event.term);
  if (event.index) text += " index=" + show(event.index);
  if (event.peer) text += " peer=" + show(event.peer);
  if (!event.detail.empty()) text += ": " + event.detail;
  return text;
}

}  // namespace raft

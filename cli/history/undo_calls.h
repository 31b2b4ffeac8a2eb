// The calls that `holdfast undo` makes, and how they outlast a failover. Main thread.
#pragma once

#include <cstdint>
#include <functional>

#include "cli/command/listing.h"

namespace client::ctl {

/// A call is repeated for so many times --timeout.
inline constexpr std::uint64_t kUndoTimeouts = 6;

/// As those of BlockingClient. Reads are linearizable.
struct UndoCalls {
  Reader read;
  std::function<Outcome(kv::Transaction)> write;
  std::function<Outcome(base::SessionId, std::uint64_t sequence)> resolve;
  /// Is called while writes find the store full. Returns the size of the members' states. Null:
  /// such a write is not repeated.
  std::function<std::uint64_t()> state_bytes = nullptr;
};

inline base::Status undo_interrupted() {
  return {base::Code::kInvalidArgument, "it was interrupted"};
}

/// Calls that are repeated for `patience_ms` while their error may pass, and no signal has come. A
/// write is repeated only once it is known that it took no effect. In a full store, the time begins
/// anew whenever space has returned.
UndoCalls with_patience(const UndoCalls& calls, std::uint64_t patience_ms);

}  // namespace client::ctl

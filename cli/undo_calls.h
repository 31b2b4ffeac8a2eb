// The calls that `holdfast undo` makes, and how they outlast a failover. Main thread.
#pragma once

#include <cstdint>
#include <functional>

#include "cli/listing.h"

namespace client::ctl {

/// As those of BlockingClient. Reads are linearizable.
struct UndoCalls {
  Reader read;
  std::function<Outcome(kv::Transaction)> write;
  std::function<Outcome(base::SessionId, std::uint64_t sequence)> resolve;
};

/// Calls that are repeated for `patience_ms` while their error may pass. A write is repeated only
/// once it is known that it took no effect.
UndoCalls with_patience(const UndoCalls& calls, std::uint64_t patience_ms);

}  // namespace client::ctl

// The versions of all keys of a prefix. No read finds deleted keys, so this replays a watch.
#pragma once

#include <string>

#include "cli/command/blocking_client.h"

namespace client::ctl {

/// As read_history(), for all keys that begin with `operation.key`.
Outcome read_prefix_history(BlockingClient& client, const Options& options,
                            const kv::HistoryOperation& operation);

}  // namespace client::ctl

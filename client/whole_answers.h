// Calls whose answers have all their items, however many replies that takes. Runs on the thread of
// its net::Loop.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include <kj/async.h>

#include "client/client.h"
#include "client/outcome.h"
#include "kv/changes.h"

namespace client {

/// As Client::read(). Errors: also kCompacted, if a compaction overtakes it.
kj::Promise<Outcome> read_whole(Client& client, kv::Transaction transaction,
                                Consistency consistency, std::uint32_t max_staleness_ms = 0);

/// As Client::write(). If a list that has written lacks results, Outcome::lacks_results is set, and
/// the status is kSequenceForgotten. Its detail says that the write was applied.
kj::Promise<Outcome> write_whole(Client& client, kv::Transaction transaction);

/// A revision reaches a watch as a whole, so all its previous values are in memory at once.
inline constexpr std::size_t kPreviousBytesOfRevision = 1 << 30;

/// Gives `changes` the previous values that they lack, unless those are compacted. Waits through an
/// outage. `changes` must outlive the promise. `generation`: of the member that has told them.
/// Errors: kTooLarge: see above; kRolledBack; those of reads that do not pass.
kj::Promise<base::Status> read_previous(Client& client, kj::Timer& timer,
                                        std::vector<kv::Change>& changes, std::uint64_t generation);

}  // namespace client

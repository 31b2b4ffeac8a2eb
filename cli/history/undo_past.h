// Compares two past states of a range, and finds the revision of a time. Main thread.
#pragma once

#include <functional>

#include "base/status.h"
#include "cli/command/listing.h"

namespace client::ctl {

/// Gets one key as it is in two states, and may take its contents. Null: that state lacks it.
/// Returns whether to go on.
using VisitPair = std::function<bool(kv::KeyValue* first, kv::KeyValue* second)>;

/// Visits each key that one of the two reads finds, in order. One reply of each is in memory at a
/// time. Requires: both name a revision or a time. Errors: those of `read`; kProtocol.
base::Status walk_both(const Reader& read, kv::RangeOperation first, kv::RangeOperation second,
                       const VisitPair& visit);

/// Reads no more than it takes to learn that `past` can be read. Returns the newest revision of the
/// store. Errors: those of `read`, such as kCompacted and kFutureRevision.
base::Result<base::Revision> try_to_read(const Reader& read, kv::RangeOperation past);

/// A revision at which the keys of `range` are as they were at `time`. It is no older than the
/// store's revision at that time, so it is not compacted sooner.
/// Requires: try_to_read() has returned `newest` for this time. Errors: as walk_both().
base::Result<base::Revision> revision_of_time(const Reader& read, const kv::KeyRange& range,
                                              base::HybridTime time, base::Revision newest);

}  // namespace client::ctl

// Reads a listing of any length. One answer holds at most kv::Limits::range_bytes, so this may take
// several calls. Together they show the state at one revision.
#pragma once

#include <functional>

#include "client/outcome.h"
#include "kv/types.h"

namespace client::ctl {

/// Runs a transaction that only reads.
using Reader = std::function<Outcome(kv::Transaction)>;

// All functions return the outcome of the first call, whose header names the revision that is
// shown. Its only result holds the items of all calls: every item that exists, or as many as the
// operation's limit allows. If a call fails, its outcome is returned instead. kProtocol means that
// an answer does not have the form that the request asks for.

Outcome read_range(const Reader& read, kv::RangeOperation operation);
Outcome read_history(const Reader& read, kv::HistoryOperation operation);
/// The store does not keep old versions of leases. So a lease that begins or ends during the calls
/// may be missing.
Outcome read_leases(const Reader& read);

// These two return the outcome of the last call: see kv/pages.h.

/// One lease with all its keys. The list is empty if there is no such lease.
Outcome read_lease_keys(const Reader& read, base::LeaseId id);
Outcome read_users(const Reader& read, kv::UsersOperation operation);

}  // namespace client::ctl

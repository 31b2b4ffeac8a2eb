// Checks locks and leases: a lock has one holder at a time, an older token is refused after a newer
// one, and a lease does not end while it is kept. Pure; any thread.
#pragma once

#include "jepsen/check/finding.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// A token is the revision at which the lock was acquired. So tokens and the revisions of writes
/// can be compared. The notes of a holder (its name is `actor`) have the value {lock token}, and
/// further fields:
///   acquired                 it holds the lock from now on
///   released, lost           it does not rely on the lock any more
///   resource {admitted}      it used the outside resource, which admitted or refused it
///   fenced {applied}         it wrote with its token as a fence; the note's `revision` is that of
///                            the write
///   robbed                   its key is gone, although its lease lasts
///   revoking, revoked        it waits for the lock, and begins or ends to revoke its lease
///   answered                 after that, it was told that it has the lock
///   last-turn                all faults have ended, and the run waits for one more acquisition
/// This must hold:
/// - by the holders' own account, no two of them hold a lock at the same time;
/// - each token has one holder, and a later acquisition has a higher token;
/// - the resource admits nobody after it has admitted a higher token;
/// - no write with a token happens after somebody has acquired the lock with the next token;
/// - nobody is robbed, and nobody gets the lock whose lease has ended while another held it;
/// - once all faults have ended, somebody acquires the lock again.
/// kEmpty: nobody acquired a lock.
Findings check_locks(const History& history);

/// The notes about a lease have the value {lease}, and further fields:
///   granted, renewed {ttl_ms asked_ns}   the call that began at asked_ns keeps it for ttl_ms
///   looked {there begun_ns}              whether the lease's key existed
/// This must hold:
/// - the key exists until ttl_ms after the beginning of the last call that granted or renewed the
///   lease;
/// - once the lease was `dropped`, and so is not renewed any more, its key is gone after
///   `gone_within_ms`.
Findings check_leases(const History& history);

}  // namespace jepsen

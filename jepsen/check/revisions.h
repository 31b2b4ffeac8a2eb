// Checks strict serializability with the help of revisions. Every reply carries one, so the order
// of the operations is known. It only has to be checked: by a sort, a replay, and a comparison with
// real time. If the check passes, that is a proof. Pure; any thread.
#pragma once

#include "jepsen/check/feed.h"
#include "jepsen/check/finding.h"
#include "jepsen/history/history.h"

namespace jepsen {

/// This must hold:
/// - each revision has one writer, and each acknowledged write has one revision;
/// - a read returns what the writes up to its revision have left, with the right modify revision;
///   lists and sets must be complete;
/// - the order of revisions agrees with real time: an operation that ended before another began has
///   no higher place. This is not required of reads that ask for any state that a member has. They
///   must only match the state at their revision;
/// - with a feed: it tells of each write, and of nothing else except unknown writes and other keys;
/// - without a feed, if the history has all writes: there are not more unexplained revisions than
///   unknown writes.
/// Where no feed tells, reads of keys that unknown writes may have changed are not judged.
Findings check_revisions(const History& history, const Feed& feed, std::int64_t initial = kAbsent);

/// Whether its revision gives an operation its place in that order. The delete of an absent key
/// makes no revision, and only a feed can tell it from one that does.
bool has_place(const History& history, const Operation& operation, bool has_feed);

}  // namespace jepsen

// Replica, part 4: clients that know another history. Each client says which entry it has seen
// last. If a backup was restored, an old copy of a disk was put back, or a data directory was
// cloned, that entry may be missing here, or another one may stand in its place. Then this member
// must refuse the client instead of answering as if nothing had happened. Loop thread.
#include <string>
#include <utility>

#include "server/replica/replica.h"

namespace server {

using base::Code;

namespace {

std::string show(const Seen& seen) {
  return "entry " + std::to_string(seen.applied.value) + " of generation " +
         std::to_string(seen.generation);
}

}  // namespace

/// Says why the client's entry cannot belong to this member's history. Empty if it can, or if
/// nobody can tell: an entry that was cut from the log has no hash here to compare.
std::string Replica::contradiction(const Seen& seen) const {
  const bool holds_nothing = !position_.applied;
  if (!seen.applied || holds_nothing) return "";
  if (seen.generation != position_.generation) {
    return "this member's history is of generation " + std::to_string(position_.generation) +
           ", and this client has seen " + show(seen);
  }
  if (seen.applied > position_.applied || knows(seen) != Known::kAnother) return "";
  return "here another entry stands at the place of " + show(seen) + ", which this client has seen";
}

/// Compares the client's entry with the one that this member has at that index.
Replica::Known Replica::knows(const Seen& seen) const {
  if (seen.applied == position_.applied) {
    return seen.hash == position_.hash ? Known::kSame : Known::kAnother;
  }
  const auto meta = core_.meta_at(seen.applied);
  if (!meta) return Known::kNothing;
  return meta->hash == seen.hash ? Known::kSame : Known::kAnother;
}

/// Compares this member's history with the entry that the client has seen. Returns true if the
/// request may go on. If not, it was refused or will be answered later, and the caller does nothing
/// more. `anywhere`: an old state is good enough for this request, so that entry may still be
/// missing here.
bool Replica::check_history(Request request, const Seen& seen, bool anywhere) {
  if (!seen.applied || is_fenced()) return true;  // admit() then has the better refusal
  time_.merge(seen.time);
  const std::string why = contradiction(seen);
  if (!why.empty()) {
    refuse(request, {Code::kOtherHistory, why});
    return false;
  }
  // A read that accepts an old state is answered: the header shows how old the state is. A follower
  // does not judge, since the leader decides about its writes and linearizable reads.
  const bool leads = core_.summary().role == raft::Role::kLeader;
  if (anywhere || !leads || seen.applied <= position_.applied) return true;
  if (knows(seen) == Known::kSame) return true;
  // The client has seen an entry that this leader has not applied. Either another member leads by
  // now, or this cluster has lost acknowledged entries, or the entry is about to be applied. A
  // round of heartbeats tells: see answer_ahead_of_leader().
  Pending* pending = take_in(request, Kind::kAheadOfLeader, 0);
  if (pending != nullptr) {
    pending->seen = seen;
    queued_reads_.push_back(request);
  }
  return false;
}

/// Whether this cluster has lost the entry that the client has seen. `read_index` was confirmed by
/// a majority, so every acknowledged entry is at or below it.
bool Replica::lacks(const Seen& seen, base::Index read_index) const {
  return seen.applied && seen.generation == position_.generation && seen.applied > read_index;
}

/// Ends a request that check_history() has held back. A round of heartbeats has now confirmed that
/// this member leads.
void Replica::answer_ahead_of_leader(Request request, base::Index read_index) {
  const Seen seen = pending_.at(request).seen;
  if (lacks(seen, read_index) || knows(seen) == Known::kAnother) {
    return fail(request, Code::kOtherHistory, lacking(seen, read_index), self_);
  }
  fail(request, Code::kUnavailable,
       "this leader was still applying the entry that this client has seen: try again", self_);
}

std::string Replica::lacking(const Seen& seen, base::Index read_index) const {
  return "all that this cluster has acknowledged ends at entry " +
         std::to_string(read_index.value) + ", and this client has seen " + show(seen);
}

}  // namespace server

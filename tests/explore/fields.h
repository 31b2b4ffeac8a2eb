// Which fields of the Raft core and its messages belong to a state of the search.
//
// FIELDS(Type, (kept…), (reset…)) must name each field of the type once, or it does not compile. So
// whoever adds a field to the core has to put it into one of the two lists:
// - A field is *kept* if a decision of the core may rest on it. In doubt, keep it.
// - A field is *reset* to what a new core has, before each step. That is right for a timer, because
//   the search lets any timer fire at any moment. It is also right for texts and statistics, and
//   for what the model leaves out: stalls, clocks, disputes, links, and snapshots of several
//   chunks.
#pragma once

#include "raft/impl.h"
#include "tests/explore/archive.h"

#define EXPLORE_LIST(...) __VA_ARGS__
// The preprocessor rescans a macro only a fixed number of times. These allow for 64 fields.
#define EXPLORE_RESCAN(...) \
  EXPLORE_RESCAN_16(EXPLORE_RESCAN_16(EXPLORE_RESCAN_16(EXPLORE_RESCAN_16(__VA_ARGS__))))
#define EXPLORE_RESCAN_16(...) \
  EXPLORE_RESCAN_4(EXPLORE_RESCAN_4(EXPLORE_RESCAN_4(EXPLORE_RESCAN_4(__VA_ARGS__))))
#define EXPLORE_RESCAN_4(...) EXPLORE_LIST(EXPLORE_LIST(EXPLORE_LIST(EXPLORE_LIST(__VA_ARGS__))))
#define EXPLORE_CALL ()
#define EXPLORE_AGAIN() EXPLORE_EACH_FIELD
#define EXPLORE_EACH_FIELD(use, name, ...) \
  use(whole.name);                         \
  __VA_OPT__(EXPLORE_AGAIN EXPLORE_CALL(use, __VA_ARGS__))
#define EXPLORE_EACH(use, ...) __VA_OPT__(EXPLORE_RESCAN(EXPLORE_EACH_FIELD(use, __VA_ARGS__, )))
#define EXPLORE_MORE(...) __VA_OPT__(, __VA_ARGS__)

// The structured binding compiles only with one name for each field.
#define FIELDS(Type, kept, reset)                                                        \
  template <>                                                                            \
  struct Fields<Type> {                                                                  \
    static void io(explore::Archive& archive, std::add_lvalue_reference_t<Type> whole) { \
      [[maybe_unused]] auto& [EXPLORE_LIST kept EXPLORE_MORE reset] = whole;             \
      EXPLORE_EACH(archive, EXPLORE_LIST kept)                                           \
      EXPLORE_EACH((void), EXPLORE_LIST reset)                                           \
    }                                                                                    \
  }

namespace explore {

template <class T>
requires requires {
  &raft::Fields<T>::io;
}
void io(Archive& archive, T& whole) {
  raft::Fields<T>::io(archive, whole);
}
template <class Tag>
void io(Archive& archive, base::Counter<Tag>& counter) {
  archive(counter.value);
}
template <class Tag>
void io(Archive& archive, base::Id<Tag>& id) {
  archive(id.value);
}
inline void io(Archive&, raft::TimeoutNow&) {
  static_assert(std::is_empty_v<raft::TimeoutNow>);
}
template <>
inline raft::Progress blank() {
  return raft::Progress(raft::Index());
}

}  // namespace explore

namespace raft {

// A type must stand here before each type that has a field of it.

FIELDS(HybridTime, (value), ());
FIELDS(Opening, (epoch, nonce), ());
FIELDS(Ordinal, (epoch, counter), ());
FIELDS(EarlierOpening, (opening, recovered), ());
FIELDS(HardState, (term, vote, vote_opening), ());
FIELDS(EntryId, (index, term, hash), ());
FIELDS(EntryMeta, (term, hash, size_bytes), ());

// ---- Messages ----

FIELDS(RoundToken, (term, epoch, counter), ());
FIELDS(ProgressReport, (last, commit, applied, stalled, quarantined, needs_snapshot),
       (durable, log_pending_ticks, apply_pending_ticks, slow, max_cluster_version, has_waiters));
FIELDS(SnapshotMeta, (index, term, hash, time, configuration), ());
FIELDS(RequestVote, (pre_vote, transfer, last_index, last_term, quarantined), ());
FIELDS(RequestVoteReply, (pre_vote, granted, last_index, last_term), ());
FIELDS(AppendEntries, (previous_index, previous_term, previous_hash, entries, commit, verified),
       (cut_floor));
FIELDS(AppendEntriesReply, (success, match, hint, diverged, progress),
       (clock, backlogged, held_us));
FIELDS(Heartbeat, (commit, round, progress, steps_down, is_notice), (cut_floor));
FIELDS(HeartbeatReply, (round, supports, progress), ());
FIELDS(Refusal, (reason, remembered, heard, commit), ());
FIELDS(InstallSnapshot, (transfer, snapshot, chunk, done), (data));
FIELDS(InstallSnapshotReply, (transfer, index, next_chunk, installed, progress), (keeps_early));
FIELDS(Pull, (previous_index, previous_term, previous_hash), ());
FIELDS(PullReply, (agrees, previous_index, hint, entries, last_index, last_term), ());
FIELDS(ReadIndexRequest, (id), ());
FIELDS(ReadIndexReply, (id, code, index, hash), ());
FIELDS(WantTime, (time), ());
FIELDS(Message,
       (from, to, incarnation, opening, to_opening, durable, recovered, earlier_openings, repairs,
        term, body),
       (generation, cluster));
FIELDS(DeferredMessage, (after, message), ());
FIELDS(PersistRequest, (ordinal, term, hard_state, end_quarantine, restart, truncate_from, entries),
       ());

// ---- The core ----

FIELDS(Log, (marker_, metas_, cache_, cache_bytes_, floor_time_), ());
FIELDS(Persistence::Outstanding, (ordinal, last, hard_state), ());
FIELDS(Persistence,
       (durable_ordinal_, asked_ordinal_, hard_state_ordinal_, durable_index_, durable_hard_state_,
        outstanding_),
       (epoch_, request_));
// Of `report`, the core decides only by `stalled` and `needs_snapshot`, and only on a transfer
// or a promotion. So without it the search allows more of those, and never fewer.
FIELDS(Peer, (heard, incarnation, opening, durable, durable_before, quarantined, repairs, refused),
       (silent_ticks, late, traced_refusal, report));
FIELDS(Progress::InFlight, (last, bytes), ());
FIELDS(Progress, (state_, match_, next_, probe_sent_, in_flight_, in_flight_bytes_),
       (awaited_, announced_, last_at_tick_, burst_, filled_probes_, silent_ticks_, stuck_ticks_,
        unsupported_ticks_, load_wait_ticks_));
FIELDS(ReadIndex::Round, (token, index, ids, confirmed), (all_were_asked));
FIELDS(ReadIndex, (waiting_, round_), (last_confirmers_));
FIELDS(RemoteRead, (request, id), ());
FIELDS(ForwardedRead, (commit), (ticks, failed));
FIELDS(SentSnapshot,
       (id, index, meta, floor, chunk, next, reading, sent_chunks, all_chunks, begun_anew, stored),
       (window, read_at, unanswered_ticks, chunk_ticks, ticks, sent_at, resend_ticks,
        silent_ticks));
FIELDS(IncomingSnapshot,
       (from, opening, transfer, term, meta, id, next_chunk, storing, last, complete, installing),
       (silent_ticks, storing_ticks, early, bytes));
FIELDS(PullInProgress, (from, agreed, gathered, bytes), ());
FIELDS(Follower, (leader), (withdrawn, silent_ticks));
FIELDS(PreCandidate, (granted, answered, ahead, ahead_end, pull, forsaken), (resend_ticks));
FIELDS(Candidate, (transfer, granted, answered), (resend_ticks));
FIELDS(Leader,
       (first_index, progress, snapshots, uncommitted_bytes, reads, remote_reads, handover_reason,
        requested_successor),
       (catching_up, caught_up_floor, next_floor, floor_ticks, proposals, clock_refused, disputing,
        heartbeat_ticks, planned, handover_ticks, patience_ticks));
FIELDS(Repair, (heard, term, target, matched_term, matched, ending, hopeless), (ask_ticks));
FIELDS(Core::Impl::SetConfiguration, (index, configuration), ());
// The first three that are reset are constants, which the owner gives each core of an opening.
FIELDS(Core::Impl,
       (log_, persistence_, answered_by_, hard_state_, configurations_, has_data_, peers_,
        strangers_, role_, commit_, apply_asked_, applying_bytes_, applied_, unapplied_bytes_,
        log_reaches_state_, incoming_, store_counter_, transfer_counter_, forwarded_, read_index_,
        read_hash_, remote_read_counter_, round_counter_, deferred_, quarantined_, repair_,
        repairs_, noted_leader_, founds_),
       (options_, recovered_ordinal_, earlier_openings_, random_, has_waiters_, links_up_, lanes_,
        apply_load_ticks_, told_cut_floor_, election_ticks_, election_timeout_, cpu_wait_,
        stands_back_, leaderless_terms_, terms_led_in_vain_, forwarded_ticks_, stall_, stalled_,
        stall_cause_, stall_reason_, quarantine_reason_, log_check_, disputed_with_, disputed_at_,
        failed_, step_down_reason_, newest_stamp_, gave_way_ticks_, unknown_to_, no_member_to_,
        leader_changes_, output_, outgoing_, founding_refused_by_));

}  // namespace raft

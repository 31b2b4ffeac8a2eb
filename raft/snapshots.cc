// Snapshots, on both sides. A leader sends its state to a follower that needs entries which were
// cut off the log, or that has lost its own state. The follower stores the chunks, and then
// replaces its state by them. What is in a chunk does not matter here.
//
// Invariants: a snapshot replaces only a state that is older than itself. The log keeps the entries
// that follow the snapshot's last one, as in the paper.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/impl.h"
#include "raft/names.h"

namespace raft {
namespace {

/// In election timeouts. If no answer to a chunk comes for T, the leader sends it again. After 20 T
/// without any answer it gives up. So does the follower after 20 T without a chunk. The time that a
/// chunk spends on its link does not count.
constexpr std::uint32_t kPatienceTimeouts = 20;
/// In election timeouts. A slow disk is still storing a chunk after T, and a copy would be
/// wasted. So the wait doubles with each copy, and follows the time that the last chunk
/// took, up to this.
constexpr std::uint32_t kMaxResendTimeouts = 16;
/// In election timeouts. For so long a chunk may be read by the leader, or stored by the follower.
/// A disk that hangs must not keep the leader's log from being cut for ever.
constexpr std::uint32_t kStoreTimeouts = 200;
/// The same for a follower that is not stalled. Its first chunk makes a database, which takes about
/// 50 fsyncs, and each may take 10 T.
constexpr std::uint32_t kSlowStoreTimeouts = 1000;
/// In election timeouts. After a snapshot was installed, the leader's log keeps what the follower
/// still lacks: for 100 T at most, and only while the follower takes in something every 4 T.
constexpr std::uint32_t kCatchUpTimeouts = 100, kStuckTimeouts = 4;
/// A follower may throw away the chunks of a snapshot once, for example when it restarts. The
/// second time it gets another snapshot.
constexpr std::uint32_t kMostBeginnings = 2;

}  // namespace

// ---- The leader's side ----

/// Begins to send a snapshot to `peer`, unless one is on its way. Its first chunk has to be read
/// from the state, and comes back as SnapshotRead.
void Core::Impl::begin_snapshot(MemberId peer) {
  Leader& lead = *leader();
  const auto [at, added] = lead.snapshots.try_emplace(peer);
  if (!added) return;
  at->second.id = ++transfer_counter_;
  at->second.reading = 0;
  at->second.floor = applied_;
  output_.snapshot_reads.push_back({peer, Index(), 0, at->second.id});
}

/// `peer` has lost its state. It has applied entries up to `applied` only, and its log begins
/// later. It gets a snapshot to close that gap. If this leader's own state was behind when the
/// snapshot was made, a gap is left once `peer` has installed it. Then `peer` gets a later
/// snapshot.
void Core::Impl::offer_snapshot(MemberId peer, Index applied) {
  const auto found = leader()->snapshots.find(peer);
  if (found != leader()->snapshots.end() && found->second.index && applied >= found->second.index) {
    end_snapshot(peer, "it needs a later one");
  }
  if (applied_ > applied) begin_snapshot(peer);
}

/// Gives up the snapshot that is on its way to `peer`, if there is one.
void Core::Impl::end_snapshot(MemberId peer, const std::string& why) {
  Leader& lead = *leader();
  const auto found = lead.snapshots.find(peer);
  if (found == lead.snapshots.end()) return;
  trace(TraceKind::kSnapshotDropped, found->second.index, peer, why);
  lead.snapshots.erase(found);
  output_.snapshot_drops.push_back(peer);
  Progress& progress = lead.progress.at(peer);
  // What follows the last match was cut off the log, so probing there would begin a new snapshot at
  // once. Probing at the end of the log first asks the follower what it has, and whether it lives.
  if (progress.state() == Progress::State::kSnapshot) progress.probe_from(log_.last().next());
}

/// Reads the next chunk, if the window has room for it. One is read at a time.
void Core::Impl::read_chunk(MemberId peer, SentSnapshot& transfer) {
  if (transfer.reading || transfer.next >= transfer.chunk + transfer.window) return;
  if (transfer.all_chunks != 0 && transfer.next >= transfer.all_chunks) return;
  transfer.reading = transfer.next;
  transfer.read_at = transfer.ticks;
  output_.snapshot_reads.push_back({peer, transfer.index, transfer.next, transfer.id});
}

void Core::Impl::on(const SnapshotRead& read) {
  if (failed_) return;
  Leader* lead = leader();
  if (lead == nullptr || !lead->snapshots.contains(read.peer)) {
    // The snapshot may have been opened only after its transfer had ended. Nobody would close it.
    output_.snapshot_drops.push_back(read.peer);
    return;
  }
  SentSnapshot& transfer = lead->snapshots.at(read.peer);
  // This may belong to an earlier transfer to the same member.
  if (transfer.id != read.transfer || !transfer.reading) return;
  // Only one chunk is asked for at a time. So this is a second answer to an earlier request, and
  // the awaited chunk will still come.
  if (read.data != nullptr && read.chunk != transfer.reading) return;
  transfer.reading.reset();
  if (read.data == nullptr) return end_snapshot(read.peer, "it cannot be read");
  if (!transfer.index) {
    transfer.index = read.snapshot.index;
    trace(TraceKind::kSnapshotSending, transfer.index, read.peer);
  }
  // An answer of the follower may have made it needless meanwhile.
  if (read.chunk == transfer.next) {
    transfer.sent_at[transfer.next++ % transfer.sent_at.size()] = transfer.ticks;
    transfer.unanswered_ticks = 0;
    transfer.meta = read.snapshot;
    transfer.sent_chunks = std::max(transfer.sent_chunks, read.chunk + 1);
    if (read.done) transfer.all_chunks = read.chunk + 1;
    send(read.peer, InstallSnapshot{transfer.id, read.snapshot, read.chunk, read.data, read.done});
  }
  if (transfer.next != 0) read_chunk(read.peer, transfer);
}

void Core::Impl::on_message(const Message& message, const InstallSnapshotReply& body) {
  Leader* lead = leader();
  if (lead == nullptr) return;
  const auto found = lead->snapshots.find(message.from);
  if (found == lead->snapshots.end() || found->second.id != body.transfer) return;
  if (!body.index || body.index != found->second.index) return;  // no honest follower does that
  SentSnapshot& transfer = found->second;
  transfer.silent_ticks = 0;
  if (body.installed) {
    Progress& progress = lead->progress.at(message.from);
    trace(TraceKind::kSnapshotSent, transfer.index, message.from);
    lead->snapshots.erase(found);
    lead->catching_up[message.from] = kCatchUpTimeouts * options_.election_ticks;
    output_.snapshot_drops.push_back(message.from);
    if (progress.acknowledged(body.index)) {
      trace(TraceKind::kPeerReplicating, progress.next(), message.from);
    }
    advance_commit();
    replicate(message.from);
    return;
  }
  // There is nothing to do if the chunk that the follower waits for was sent or is being read, or
  // if the follower has all chunks and is installing them. tick_snapshots() repeats what was lost.
  const bool all = transfer.all_chunks != 0 && body.next_chunk == transfer.all_chunks;
  transfer.stored = all;
  if (body.next_chunk == transfer.chunk || all) return;
  if (body.next_chunk > transfer.sent_chunks) return;  // no honest follower has more
  // This may also go back: the follower may have lost its chunks, or this answer may be an old one.
  // If it begins anew a second time, it probably has no room. The log is kept from this snapshot
  // on, so the next attempt must be a newer one, or the log would grow for as long as that lasts.
  if (body.next_chunk == 0 && ++transfer.begun_anew == kMostBeginnings) {
    return end_snapshot(message.from, "its chunks were thrown away again");
  }
  move_window(transfer, body);
  // A follower without room must not fill its disk again at once. tick_snapshots() begins anew.
  if (transfer.chunk != 0) read_chunk(message.from, transfer);
}

/// The window grows while chunks are stored within T of their departure. So a long link is filled,
/// but other messages do not queue for long on a narrow one.
void Core::Impl::move_window(SentSnapshot& transfer, const InstallSnapshotReply& body) const {
  const bool further = body.next_chunk > transfer.chunk;
  const std::uint32_t sent_at = transfer.sent_at[(body.next_chunk - 1) % transfer.sent_at.size()];
  const bool is_quick = further && transfer.ticks - sent_at < options_.election_ticks;
  const std::uint32_t early = is_quick ? transfer.window : further ? (transfer.window - 1) / 2 : 0;
  transfer.window = 1 + std::min({early, body.keeps_early, kEarlyChunks});
  transfer.chunk = body.next_chunk;
  transfer.next = further ? std::max(transfer.next, transfer.chunk) : transfer.chunk;
  // A prompt answer to a copy shows a link that has lost the chunk, not a slow disk.
  const bool prompt = transfer.unanswered_ticks < options_.heartbeat_ticks;
  transfer.resend_ticks = prompt ? 0 : 3 * transfer.chunk_ticks;
  transfer.chunk_ticks = transfer.unanswered_ticks = 0;
}

void Core::Impl::tick_snapshots() {
  Leader& lead = *leader();
  std::vector<MemberId> ended;
  for (auto& [id, transfer] : lead.snapshots) {
    ++transfer.ticks;
    if (lane(id).chunk_in_flight) continue;
    // The own disk may be slow, too. The follower must not give up meanwhile, so it gets an empty
    // chunk that it does not wait for.
    if (transfer.reading &&
        transfer.ticks - transfer.read_at < kStoreTimeouts * options_.election_ticks) {
      ++transfer.chunk_ticks;
      if (transfer.index && ++transfer.unanswered_ticks % options_.election_ticks == 0) {
        send(id, InstallSnapshot{transfer.id, transfer.meta, transfer.sent_chunks + 1,
                                 std::make_shared<const std::string>(), false});
      }
      continue;
    }
    if (++transfer.silent_ticks >= kPatienceTimeouts * options_.election_ticks) {
      ended.push_back(id);
      continue;
    }
    // The last chunk takes longer, since the follower then syncs all of them.
    const bool last = transfer.chunk + 1 == transfer.all_chunks;
    const std::uint32_t patience =
        std::clamp(transfer.resend_ticks, options_.election_ticks * (last ? 4 : 1),
                   options_.election_ticks * kMaxResendTimeouts);
    ++transfer.chunk_ticks;
    if (!transfer.reading && ++transfer.unanswered_ticks >= patience) {
      transfer.unanswered_ticks = 0;
      if (peer_is_silent(id)) continue;
      if (transfer.stored) {
        // An empty chunk behind the last one is never stored. It asks whether the install is done.
        send(id, InstallSnapshot{transfer.id, transfer.meta, transfer.all_chunks,
                                 std::make_shared<const std::string>(), false});
        continue;
      }
      if (!last) transfer.resend_ticks = 2 * patience;
      transfer.next = transfer.chunk;
      transfer.window = 1;
      read_chunk(id, transfer);
    }
  }
  for (const MemberId id : ended) {
    end_snapshot(id, "no answer for " + milliseconds(kPatienceTimeouts * options_.election_ticks));
  }
  for (auto at = lead.catching_up.begin(); at != lead.catching_up.end();) {
    const bool goes_on = is_catching_up(at->first) && --at->second > 0;
    at = goes_on ? std::next(at) : lead.catching_up.erase(at);
  }
}

/// Whether the member still lacks committed entries, and keeps taking some in.
bool Core::Impl::is_catching_up(MemberId id) const {
  const auto found = leader()->progress.find(id);
  return found != leader()->progress.end() && found->second.match() < commit_ &&
         found->second.stuck_ticks() < kStuckTimeouts * options_.election_ticks;
}

// ---- The follower's side ----

void Core::Impl::on_message(const Message& message, const InstallSnapshot& body) {
  if (!adopt_leader(message)) return;
  if (Follower* self = follower(); self != nullptr && !self->withdrawn) {
    self->silent_ticks = 0;
    reset_election_timer();
  }
  const SnapshotMeta& meta = body.snapshot;
  const bool in_log = meta.index >= log_.first() && log_.knows(meta.index);
  if (!meta.index || meta.term > message.term || !decode_configuration(meta.configuration) ||
      (in_log && meta.index <= commit_ && log_.hash_at(meta.index) != meta.hash)) {
    trace(TraceKind::kDiverged, meta.index, message.from, "a snapshot that cannot be");
    return;
  }
  // This log holds the last entry of the snapshot, so it lacks nothing that the snapshot has. What
  // is in a snapshot is committed.
  if (log_reaches_state_ && in_log && log_.hash_at(meta.index) == meta.hash) commit_to(meta.index);
  if (log_reaches_state_ && meta.index <= commit_) return answer_installed(message, body);
  take_chunk(message, body);
}

/// This member needs no snapshot, since it has everything up to there. It says so once its log is
/// synced that far, as with any acknowledgement.
void Core::Impl::answer_installed(const Message& message, const InstallSnapshot& body) {
  const Index index = body.snapshot.index;
  note_match(index);
  reply(message, InstallSnapshotReply{body.transfer, index, 0, true, report()}, index);
}

/// Stores the chunk if it is the next one, and keeps one that is early. Chunks of another snapshot
/// replace what came so far.
void Core::Impl::take_chunk(const Message& message, const InstallSnapshot& body) {
  const bool same = incoming_ && incoming_->from == message.from &&
                    incoming_->opening == message.opening && incoming_->transfer == body.transfer &&
                    incoming_->meta == body.snapshot;
  if (!same) {
    // The earlier snapshot is replacing the state right now. That must end first.
    if (incoming_ && incoming_->installing) return;
    if (incoming_) drop_incoming("another one comes");
    incoming_ =
        IncomingSnapshot{message.from, message.opening, body.transfer, message.term, body.snapshot};
    trace(TraceKind::kSnapshotReceiving, body.snapshot.index, message.from);
  }
  incoming_->silent_ticks = 0;
  const bool is_early =
      body.chunk > incoming_->next_chunk && body.chunk - incoming_->next_chunk <= kEarlyChunks;
  // An empty one only asks for an answer.
  if (is_early && body.data != nullptr && !body.data->empty())
    incoming_->early.try_emplace(body.chunk, body);
  if (incoming_->storing) {
    // The leader gives up a transfer that is not answered. A disk that is only slow needs more
    // time.
    const std::uint32_t timeouts = stalled_ ? kStoreTimeouts : kSlowStoreTimeouts;
    if (incoming_->storing_ticks < timeouts * options_.election_ticks) answer_incoming();
    return;
  }
  if (incoming_->complete || body.chunk != incoming_->next_chunk) return answer_incoming();
  store_chunk(body);
}

void Core::Impl::store_chunk(const InstallSnapshot& body) {
  incoming_->storing = true;
  incoming_->storing_ticks = 0;
  incoming_->last = body.done;
  if (body.data != nullptr) incoming_->bytes += body.data->size();
  incoming_->id = ++store_counter_;
  output_.snapshot_stores.push_back(
      {incoming_->id, body.snapshot, body.chunk, body.data, body.done});
}

/// Tells the leader which chunk this member waits for.
void Core::Impl::answer_incoming() {
  const InstallSnapshotReply answer{
      incoming_->transfer, incoming_->meta.index, incoming_->next_chunk, false, report(),
      kEarlyChunks};
  send(incoming_->from, answer).message.to_opening = incoming_->opening;
}

void Core::Impl::on(const SnapshotStored& stored) {
  if (failed_ || !incoming_ || !incoming_->storing || incoming_->id != stored.id) return;
  incoming_->storing = false;
  if (!stored.ok) {
    // The next chunk that comes is answered with a request for the first one.
    trace(TraceKind::kSnapshotDropped, incoming_->meta.index, incoming_->from,
          "it cannot be stored");
    incoming_.reset();
    return;
  }
  incoming_->silent_ticks = 0;
  ++incoming_->next_chunk;
  incoming_->complete = incoming_->last;
  answer_incoming();
  const auto early = incoming_->early.extract(incoming_->next_chunk);
  if (!early.empty() && !incoming_->complete) store_chunk(early.mapped());
}

/// Asks to replace the state by the complete snapshot. That waits until the present term is durable
/// in the log. After a crash the state could otherwise be of a later term than the log, and the
/// next start would conclude that the log has lost data.
void Core::Impl::hand_to_install() {
  if (!incoming_ || !incoming_->complete || incoming_->installing) return;
  if (!persistence_.hard_state_durable()) return;
  if (incoming_->meta.index <= apply_asked_) return drop_incoming("the state is further along");
  incoming_->installing = true;
  output_.install_snapshot = incoming_->meta;
}

/// A leader that gives up a transfer, or loses its leadership, does not tell. So the follower drops
/// an unfinished snapshot by itself, to free the disk.
void Core::Impl::tick_incoming() {
  if (!incoming_ || incoming_->complete) return;
  if (incoming_->storing) ++incoming_->storing_ticks;
  const std::uint32_t patience = kPatienceTimeouts * options_.election_ticks;
  if (incoming_->term < term()) {
    drop_incoming("the term in which it was sent is over");
  } else if (++incoming_->silent_ticks >= patience) {
    drop_incoming("no chunk for " + milliseconds(patience));
  }
}

/// Drops the snapshot. A first chunk without data deletes what was stored of it.
void Core::Impl::drop_incoming(const std::string& why) {
  trace(TraceKind::kSnapshotDropped, incoming_->meta.index, incoming_->from, why);
  output_.snapshot_stores.push_back({++store_counter_, incoming_->meta, 0, nullptr, false});
  incoming_.reset();
}

void Core::Impl::on(const SnapshotInstalled& installed) {
  CHECK(incoming_ && incoming_->installing && incoming_->meta == installed.snapshot,
        "a snapshot was installed that nobody asked for");
  if (failed_) return;
  const IncomingSnapshot incoming = *std::exchange(incoming_, std::nullopt);
  const SnapshotMeta& meta = incoming.meta;
  CHECK(applied_ == apply_asked_ && meta.index > applied_, "apply serves in order");
  // What becomes of the log?
  // - If it begins after the snapshot's last entry, it stays. There is still a gap between state
  //   and log, which a later snapshot closes.
  // - If it holds the snapshot's last entry, it stays with all that follows. This member may even
  //   lead with it by now.
  // - Otherwise it is emptied, and goes on right after the snapshot.
  const bool reaches = meta.index.next() >= log_.first();
  if (reaches && log_.knows(meta.index) && log_.hash_at(meta.index) == meta.hash) {
    commit_to(meta.index);
  } else if (reaches) {
    replace_log(log_.first(), &meta);
  }
  applied_ = apply_asked_ = meta.index;
  log_reaches_state_ = applied_.next() >= log_.first();
  recount_unapplied();
  std::erase_if(configurations_, [&](const auto& each) { return each.index <= meta.index; });
  configurations_.insert(configurations_.begin(),
                         {meta.index, decode_configuration(meta.configuration).value()});
  configuration_changed();
  trace(TraceKind::kSnapshotInstalled, meta.index, incoming.from);
  if (!log_reaches_state_) return;
  if (term() == incoming.term) note_match(meta.index);
  // The acknowledgement is for the leader that sent the snapshot, and only if it still leads.
  if (term() != incoming.term || known_leader() != incoming.from) return;
  Outgoing& out =
      send(incoming.from, InstallSnapshotReply{incoming.transfer, meta.index, 0, true, report()});
  out.message.to_opening = incoming.opening;
  out.on_index = meta.index;
}

void Core::Impl::recount_unapplied() {
  unapplied_bytes_ = applying_bytes_ = 0;
  if (!log_reaches_state_) return;
  for (Index i = applied_.next(); i <= commit_; i = i.next()) unapplied_bytes_ += log_.size_at(i);
}

}  // namespace raft

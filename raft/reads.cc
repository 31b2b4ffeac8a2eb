// Linearizable reads that write nothing to the log: ReadIndex of the Raft thesis. The leader notes
// its commit index, and asks a majority whether it still leads. Then any member that has applied
// the log up to that index may answer the read. A follower gets the index from its leader.
//
// Invariant: a read is answered only after a majority has shown that it was still in the leader's
// term after the read arrived. An earlier round could prove a leadership that has ended since. The
// request of a follower shows that of its sender (docs/rationale.md).
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/impl.h"

namespace raft {

/// A new leader does not know how far its log is committed until an entry of its own term is.
bool Core::Impl::can_read() const {
  return leader() != nullptr && commit_ >= leader()->first_index;
}

/// A forwarded read waits for its answer at most this many T.
constexpr std::uint32_t kMaxReadTimeouts = 32;

/// Set in the ids that this leader gives to reads of other members, so that they differ from the
/// ids that its owner chose for reads of its own clients.
constexpr std::uint64_t kRemote = std::uint64_t{1} << 63;

void Core::Impl::on(const ReadBarrier& barrier) {
  if (leader() != nullptr) {
    take_reads(barrier.ids);
  } else if (known_leader() && !failed_ && !quarantined_ && log_reaches_state_) {
    forward_reads(barrier.ids);
  } else {
    // A member that has lost data serves no reads, whoever leads.
    const bool whole = log_reaches_state_ && !quarantined_;
    for (const std::uint64_t id : barrier.ids) {
      answer_read(id, whole ? refusal_code() : base::Code::kUnavailable, Index());
    }
  }
}

void Core::Impl::take_reads(const std::vector<std::uint64_t>& ids) {
  leader()->reads.wait(ids);
  open_round();
}

/// A follower asks its leader for the index. Its own state answers the client once it has applied
/// the log up to there.
void Core::Impl::forward_reads(const std::vector<std::uint64_t>& ids) {
  for (const std::uint64_t id : ids) {
    CHECK((id & kRemote) == 0, "the upper half of the ids is taken");
    forwarded_.emplace(id, ForwardedRead{commit_});
    send(known_leader(), ReadIndexRequest{id});
  }
}

void Core::Impl::on_message(const Message& message, const ReadIndexRequest& body) {
  Leader* lead = leader();
  if (lead == nullptr || !peers_.contains(message.from)) {
    reply(message, ReadIndexReply{body.id, base::Code::kNotLeader, Index()});
    return;
  }
  if (can_read() && is_confirmed_by([&](MemberId voter) { return voter == message.from; }))
    return reply(message, ReadIndexReply{body.id, base::Code::kOk, commit_, log_.hash_at(commit_)});
  const std::uint64_t id = kRemote | ++remote_read_counter_;
  RemoteRead& read = lead->remote_reads[id];
  read.request = message;
  read.id = body.id;
  take_reads({id});
}

void Core::Impl::on_message(const Message& message, const ReadIndexReply& body) {
  const auto found = forwarded_.find(body.id);
  if (message.from != known_leader() || found == forwarded_.end()) return;
  const bool ok = body.code == base::Code::kOk;
  // A leader has committed at least what its followers know to be committed. A lower index is wrong
  // and is ignored; the read fails later, as if no answer had come.
  if (ok && body.index < found->second.commit) return;
  if (ok && body.hash != ChainHash()) {
    read_index_ = body.index;
    read_hash_ = body.hash;
    commit_read_index();
  }
  const ForwardedRead read = forwarded_.extract(found).mapped();
  forwarded_ticks_ = read.ticks;
  if (read.failed) return;
  // The other member refuses only if it does not lead. So naming it as the leader would not help.
  answer_read(body.id, ok ? base::Code::kOk : base::Code::kNoLeader, body.index);
}

/// The entry may arrive after the answer, which travels with the heartbeats.
void Core::Impl::commit_read_index() {
  if (read_index_ > log_.last()) return;
  const Index index = std::exchange(read_index_, Index());
  const ChainHash hash = std::exchange(read_hash_, ChainHash());
  if (index > commit_ && log_.knows(index) && log_.hash_at(index) == hash) commit_to(index);
}

/// A client of this follower waits for an entry with a later timestamp. The leader's owner appends
/// one.
void Core::Impl::on(const WantLaterEntry& wanted) {
  if (!failed_ && leader() == nullptr && known_leader())
    send(known_leader(), WantTime{wanted.time});
}

void Core::Impl::on_message(const Message& message, const WantTime& body) {
  if (leader() == nullptr || !peers_.contains(message.from)) return;
  output_.wanted_time = std::max(output_.wanted_time, body.time);
}

/// The question or its answer may be lost. So the read fails, with a code that lets the client try
/// again: after three times as long as the last answer took, and after T at the earliest.
void Core::Impl::tick_reads() {
  const std::uint32_t max = kMaxReadTimeouts * options_.election_ticks;
  const std::uint32_t patience = std::clamp(3 * forwarded_ticks_, options_.election_ticks, max);
  for (auto& [id, read] : forwarded_) {
    if (++read.ticks >= patience && !std::exchange(read.failed, true))
      answer_read(id, base::Code::kNoLeader, Index());
  }
  std::erase_if(forwarded_, [max](const auto& each) { return each.second.ticks >= max; });
}

void Core::Impl::fail_forwarded(base::Code code) {
  for (const auto& [id, read] : std::exchange(forwarded_, {})) {
    if (!read.failed) answer_read(id, code, Index());
  }
}

void Core::Impl::answer_read(std::uint64_t id, base::Code code, Index index) {
  if ((id & kRemote) == 0) {
    output_.reads.push_back({id, code, index});
    return;
  }
  auto found = leader()->remote_reads.extract(id);
  CHECK(!found.empty(), "each read is answered once");
  const RemoteRead& read = found.mapped();
  reply(read.request, ReadIndexReply{read.id, code, index});
}

/// Begins a round of heartbeats for all reads that wait, unless one is under way.
void Core::Impl::open_round() {
  Leader& lead = *leader();
  if (!can_read() || !lead.reads.should_open()) return;
  lead.reads.open(RoundToken{term(), options_.opening.epoch, ++round_counter_}, commit_);
  ask_followers();
  close_round();  // a cluster of one voter has nobody to ask
}

/// A round needs only a majority. So the leader asks only the followers that confirmed the last
/// round, which saves messages. If the round is still open at the next tick, it asks
/// all.
void Core::Impl::ask_followers() {
  const Leader& lead = *leader();
  // A follower that has forwarded a read needs a heartbeat, too, to learn the commit index.
  if (lead.reads.last_confirmers().empty() || !lead.remote_reads.empty()) return send_heartbeats();
  for (const auto& [id, progress] : lead.progress) {
    if (lead.reads.last_confirmers().contains(id)) send_heartbeat(id, progress);
  }
}

bool Core::Impl::is_confirmed_by(const std::function<bool(MemberId)>& confirms) const {
  return configuration().decides([&](const Member& voter) {
    if (voter.id == options_.self) return !quarantined_;
    return confirms(voter.id) && peer_counts(voter.id);
  });
}

/// Answers the reads of the round if a majority has confirmed it.
void Core::Impl::close_round() {
  Leader& lead = *leader();
  const ReadIndex::Round* round = lead.reads.round();
  if (round == nullptr) return;
  const bool confirmed =
      is_confirmed_by([&](MemberId voter) { return round->confirmed.contains(voter); });
  if (!confirmed) return;
  const ReadIndex::Round closed = lead.reads.close();
  for (const std::uint64_t id : closed.ids) {
    answer_read(id, base::Code::kOk, closed.index);
  }
}

}  // namespace raft

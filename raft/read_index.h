// Which reads wait for a round of heartbeats, and who has answered the present round. This is the
// bookkeeping for ReadIndex of the Raft thesis; raft/reads.cc has the protocol. Runs on the loop
// thread, without clock, lock or I/O.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "raft/message.h"

namespace raft {

/// The reads that one leader has to answer.
///
/// Invariants:
/// - A read belongs to a round that began after the read arrived. Only open() moves waiting reads
///   into a round.
/// - At most one round is open at a time.
/// - Each token names one round only. The caller never repeats a token.
class ReadIndex {
 public:
  struct Round {
    RoundToken token;
    Index index;                     // the commit index when the round began
    std::vector<std::uint64_t> ids;  // the reads that wait for this round
    std::set<MemberId> confirmed;    // who has echoed the token
    bool all_were_asked = false;     // otherwise only last_confirmers() have got the token
  };

  void wait(const std::vector<std::uint64_t>& ids) {
    waiting_.insert(waiting_.end(), ids.begin(), ids.end());
  }
  bool should_open() const { return !round_ && !waiting_.empty(); }
  /// Begins a round for every waiting read. Requires: should_open().
  void open(RoundToken token, Index index);
  /// The open round, or null.
  const Round* round() const { return round_ ? &*round_ : nullptr; }
  void confirm(MemberId peer, const RoundToken& token) {
    if (round_ && round_->token == token) round_->confirmed.insert(peer);
  }
  /// `peer` has restarted: what it confirmed before counts no longer.
  void forget(MemberId peer) {
    if (round_) round_->confirmed.erase(peer);
  }
  /// The leader has sent a heartbeat to every follower.
  void asked_all() {
    if (round_) round_->all_were_asked = true;
  }
  /// The followers that confirmed the last round. Together with the leader they were a majority.
  const std::set<MemberId>& last_confirmers() const { return last_confirmers_; }
  /// Ends the open round, and returns it. Requires: round().
  Round close();
  /// Leadership has ended. Returns every read that was not answered, and forgets them.
  std::vector<std::uint64_t> abandon();

 private:
  template <class>
  friend struct Fields;

  std::vector<std::uint64_t> waiting_;
  std::optional<Round> round_;
  std::set<MemberId> last_confirmers_;
};

}  // namespace raft

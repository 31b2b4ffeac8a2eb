// Client sessions: they make sure that each write takes effect once, however often the client sends
// it. This is section 6.3 of the Raft thesis (Ongaro 2014). There, a session remembers only its
// last outcome; here, it remembers a window of them, so that a client can have many writes under
// way. The apply thread owns it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/status.h"
#include "kv/overlay.h"
#include "kv/types.h"

namespace kv {

/// All sessions. Memory holds the numbers of the writes that have an outcome. The outcomes
/// themselves are in the rows of kSessions, and are read only when a write is repeated. A new one
/// waits here for write_out(), since most are acknowledged before that.
///
/// Invariants (CHECKed):
/// - there are at most Limits::sessions sessions, each with outcomes only in
///   [acknowledged_below, acknowledged_below + Limits::session_window);
/// - each change in memory is written to the rows, too, by write_out() at the latest. So a member
/// that restarted, or took in a
///   snapshot, decides like all others. A refused or repeated write changes neither.
class Sessions {
 public:
  explicit Sessions(const Limits& limits) : limits_(limits) {}

  /// Reads all sessions from the rows. Errors: kIo, kCorrupt, kNewerFormat.
  base::Status load(Engine& engine);

  struct Opened {
    SessionId session;
    std::vector<SessionId> evicted;
  };
  /// Opens a session with the id `drawn`, or with the next id that is free. If there are too many
  /// sessions, one is closed. It belongs to the user who has most of them, and is the one that this
  /// user has not used for the longest time. So nobody loses a session to somebody who opens very
  /// many. `index`: the entry that opens the session. Requires: it is higher than that of every
  /// earlier call. The session belongs to `user`.
  Opened open(SessionId drawn, Index index, const std::string& user, Overlay& overlay);
  /// Whether there is such a session that belongs to somebody else.
  bool belongs_to_another(SessionId session, const std::string& user) const;
  /// Returns false if there is no such session.
  bool close(SessionId session, Overlay& overlay);

  /// Decides whether a write must run. nullopt: run it, then record() its reply. Otherwise the
  /// returned reply is the answer. It is either the outcome of the same write, with `repeated` set,
  /// or a refusal: kUnknownSession, kInvalidArgument, kSequenceForgotten, kSequenceTooFar,
  /// kSequenceReused. Errors, which concern only this member: kIo, kCorrupt.
  base::Result<std::optional<Reply>> answer(const Write& write, Overlay& overlay);
  /// Stores the outcome of a write for which answer() returned nullopt. Drops the outcomes below
  /// write.acknowledged_below.
  void record(const Write& write, Index index, const Reply& reply, Overlay& overlay);

  /// Gives the overlay the outcomes that wait. Call it before each commit.
  void write_out(Overlay& overlay);
  /// About how much memory they take.
  std::size_t waiting_bytes() const { return waiting_bytes_; }

  std::uint64_t size() const { return sessions_.size(); }
  /// The newest entry that has used a session; 0: none has, as far as the rows tell.
  Index newest_use() const { return newest_use_; }

 private:
  struct Session {
    std::uint64_t acknowledged_below = 0;
    Index last_used;   // the entry that opened it or made its newest outcome
    std::string user;  // who opened it; empty: nobody knows
    /// The writes that have an outcome, each with its row until write_out().
    std::map<std::uint64_t, std::string> sequences;
  };

  /// The sessions of one user, by the entry that used them last. One entry uses at most one.
  using Own = std::map<Index, SessionId>;

  base::Status load_row(std::string_view row_key, std::string_view row);
  void add_to_own(SessionId id, const Session& session);
  void remove_from_own(const Session& session);
  void erase(SessionId id, Overlay& overlay);
  void drop_outcomes(SessionId id, Session& session, std::uint64_t through, Overlay& overlay);
  base::Result<Reply> recorded(const Write& write, const std::string& waiting, Overlay& overlay);

  const Limits limits_;
  std::unordered_map<SessionId, Session> sessions_;
  std::map<std::string, Own, std::less<>> own_;            // by user; none of them is empty
  std::set<std::pair<std::size_t, std::string>> numbers_;  // how many sessions each user has
  Index newest_use_;
  std::unordered_set<SessionId> unwritten_;  // outcomes of these may wait
  std::size_t waiting_bytes_ = 0;
};

}  // namespace kv

// Takes the calls of one Client from the first attempt to their end: queues them, sends them to the
// leader in batches, repeats them where that is safe, and ends them in time. Runs on the thread of
// its net::Loop. The code is in three files: dispatcher.cc (queues and sending), settle.cc (answers
// and failures), dispatcher_time.cc (deadlines, silent endpoints, the search for a leader).
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <kj/async.h>
#include <kj/timer.h>

#include "base/random.h"
#include "client/call.h"
#include "client/channel.h"
#include "client/endpoints.h"
#include "client/known_cluster.h"
#include "client/options.h"
#include "client/send_window.h"
#include "client/sequences.h"
#include "net/loop.h"

namespace client {

/// Invariants:
/// - Every call that was accepted is in calls_ until it is finished, which happens once.
/// - Until then the call is in a queue, or waits for its retry, or is in flight, or waits for the
///   session.
/// - While calls_ is not empty the tick is armed, so that no call outlives its deadline.
/// - A member gets no call before it has said that it belongs to this client's cluster.
class Dispatcher final : private kj::TaskSet::ErrorHandler {
 public:
  static constexpr std::size_t kBatchCalls = 256;
  static constexpr std::size_t kBatchBytes = 1 << 20;
  static constexpr std::uint32_t kTickMs = 10;

  /// `timer`: the client's clock, which must outlive this object. Tests have one of their own.
  Dispatcher(net::Loop& loop, Options options, kj::Timer& timer);
  ~Dispatcher();

  /// Accepts a call. Requires: its kind is set, and all that this kind needs.
  kj::Promise<Outcome> submit(CallPtr call);
  const Endpoints& endpoints() const { return endpoints_; }
  base::SessionId session() const { return session_; }
  void forget_session() { drop_session(session_); }
  /// Forgets what was seen of the history, so that the next member that answers is believed.
  void forget_history() { seen_ = Seen(); }
  const Seen& seen() const { return seen_; }
  std::uint64_t retries() const { return retries_; }
  std::vector<EndpointReport> report() const { return endpoints_.report(now_ms()); }

 private:
  /// One submit: the calls that were sent to a member together.
  struct Attempt {
    std::uint64_t id = 0;
    std::string address;
    base::ClusterId cluster;
    std::uint64_t sent_ms = 0;
    std::vector<CallPtr> calls;
    bool relayed = false;  // the member is a follower that forwards them
  };
  using AttemptPtr = std::shared_ptr<Attempt>;
  using Queue = std::deque<CallPtr>;
  /// The answer to one call, copied out of its message.
  struct Answer {
    Outcome outcome;
    base::SessionId session;  // after kOpenSession: the new one
    std::string leader;       // its address, if the member knows it
  };

  // dispatcher.cc
  void enqueue(const CallPtr& call);
  void schedule_flush();
  void flush();
  bool awaits_old_leader(const std::string& leader, std::uint64_t now) const;
  void send_queue(Queue& queue, const std::string& address);
  std::vector<CallPtr> take_batch(Queue& queue);
  bool is_late(const Call& call) const;
  bool prepare(const CallPtr& call);
  void open_session();
  void close_session(base::SessionId session);
  void session_opened(const Outcome& outcome, base::SessionId session);
  void drop_session(base::SessionId session);
  void send(Channel& channel, std::vector<CallPtr> calls);
  Channel* channel(const std::string& address);
  void channel_changed(Channel& channel);

  // settle.cc
  void answered(const AttemptPtr& attempt, schema::Holdfast::SubmitResults::Reader reply);
  void attempt_failed(const AttemptPtr& attempt, const kj::Exception& exception);
  void settle(const Attempt& attempt, const CallPtr& call, Answer&& answer);
  void answered_late(const Call& call, const Answer& answer);
  void note(const Header& header);
  bool ask_alone(const Attempt& attempt, const CallPtr& call);
  void refused(const Attempt& attempt, const CallPtr& call, const base::Status& status,
               const Answer& answer);
  void session_unknown(const CallPtr& call, const base::Status& status);
  void session_shared(const CallPtr& call, const base::Status& status);
  /// Later calls wait behind a write, unless they `may_pass`.
  void retry(const CallPtr& call, std::uint64_t delay_ms, bool may_pass = false);
  std::uint64_t backoff_ms(const Call& call, std::uint64_t first_ms, std::uint64_t most_ms);
  void close_sequence(const Call& call, const Outcome& outcome);
  void finish(const CallPtr& call, Outcome outcome);
  void finish(const CallPtr& call, const base::Status& status);
  /// Stops using an endpoint for a while, and gives up the attempts there. `refuses`: as in
  /// Endpoints::failed().
  void leave(const std::string& address, const std::string& reason, bool refuses = false);
  /// The same for an endpoint that is silent, and may only be slow. If it leads, it may still
  /// answer the calls that wait for it. They stay there until another member leads
  /// (watch_attempts()), or the connection ends.
  void pass_over(const std::string& address, const std::string& reason);
  /// Gives up the attempts there. Without `also_for_leader`, only those of calls that any member
  /// can answer.
  void give_up_at(const std::string& address, const std::string& reason, bool also_for_leader);
  /// The same, and closes its channel.
  void eject(const std::string& address, const std::string& why);
  void give_up(const AttemptPtr& attempt, const base::Status& why);
  bool end(const Attempt& attempt);

  // dispatcher_time.cc
  void arm();
  std::uint32_t pause_ms() const;
  void tick();
  void end_calls(std::uint64_t now);
  void end_hopeless_calls(std::uint64_t now);
  bool ends_early(const Call& call, std::uint64_t now) const;
  bool is_hopeless(const Call& call, std::uint64_t now) const;
  void end_early(const CallPtr& call, const base::Status& why);
  void end_unanswered(const CallPtr& call, std::uint64_t now);
  std::uint64_t leaderless_ms() const;
  base::Code why_hopeless(std::uint64_t now) const;
  void watch_channels(std::uint64_t now);
  void watch_attempts(std::uint64_t now);
  void search(std::uint64_t now);
  void spare_handshakes();
  void search_everywhere();
  void ask(Channel& channel);
  void told(Channel& channel, schema::Holdfast::StatusResults::Reader reply);
  void admit(Channel& channel, const MemberStatus& status, std::uint64_t told_ms);
  void leave_cluster();

  void taskFailed(kj::Exception&& exception) override;
  std::uint64_t now_ms() const;

  net::Loop& loop_;
  kj::Timer& timer_;
  const Options options_;
  const std::shared_ptr<KnownCluster> known_;
  base::ClusterId cluster_;  // of the verified channels
  bool is_served_ = false;   // by that cluster, which therefore stays
  base::Random random_;
  Endpoints endpoints_;
  std::map<std::string, std::shared_ptr<Channel>> channels_;
  std::vector<std::shared_ptr<Channel>> retired_;  // closed; destroyed in a later turn of the loop
  std::map<std::uint64_t, CallPtr> calls_;         // by id, so the oldest is the first
  std::multimap<std::uint64_t, CallPtr> pauses_;   // calls to be repeated, by when
  std::map<std::uint64_t, AttemptPtr> attempts_;   // in flight, by id
  Queue for_leader_, for_any_;                     // for the leader alone; for any member
  Queue for_session_;                              // writes that wait until the session is open
  Seen seen_;  // from the headers of all answers: how far this client has seen the history
  base::SessionId session_;
  bool opening_ = false;                  // a session is being opened
  std::unique_ptr<Sequences> sequences_;  // of session_
  std::uint64_t last_id_ = 0;
  std::uint64_t retries_ = 0;
  SendWindow window_;                 // for the calls of all attempts_
  std::uint64_t slow_answer_ms_ = 0;  // how long the slowest of the last answers has taken
  std::uint64_t session_ms_ = 0;      // how long the answer with the last session has taken
  std::uint64_t last_tick_ms_ = 0;
  std::uint64_t looked_ms_ = 0;  // when end_calls() last looked at all calls
  bool armed_ = false;
  bool has_searched_ = false;
  bool flush_scheduled_ = false;
  kj::TaskSet tasks_;  // last, so that its tasks are cancelled before what they use goes
};

}  // namespace client

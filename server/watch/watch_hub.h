// Watches: WatchHub tells clients about changes in the key ranges that they watch. The watches of a
// client share a stream, which is sent a batch only once the client has taken the batch before. So
// a slow client costs the memory of one batch, and falls behind. Watches that keep up are fed from
// the newest changes in memory (watch_ring.h), and those that have fallen behind from the history
// on disk. A watch without news costs no time. watch_hub.cc begins and ends watches, and
// watch_feeding.cc feeds them. Door thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "etcd/watch_feed.h"
#include "schema/client.capnp.h"
#include "schema/open_call.h"
#include "server/pipeline/caller.h"
#include "server/status/shared.h"
#include "server/threads/apply_thread.h"
#include "server/watch/recent_history.h"
#include "server/watch/watch_ring.h"

namespace server {

/// Invariants:
/// - A watch is told of each revision that touches its range once, as a whole and in order. Each
///   batch names the revision up to which the watch was told before, so that the client can see
///   that nothing is missing.
/// - Each fragment is read from the history when it is due, so a slow client pins no large
///   revision. The other watches of its stream wait for the last fragment.
/// - A watch tells nothing that was written after its user has lost the right to read the range.
/// - At most one batch of a stream is under way, of about kBatchBytes. Only the message that ends a
///   stream does not wait.
/// - Few reads of the history are under way. The streams that wait get each part, too, and so do
///   watches that resume soon after.
/// - The search for one batch is bounded, too. If it has found nothing by then, the batch is empty.
/// - Where rights are checked, one user cannot take all streams, or all watches.
/// - A member ends its watches, and says where each can be resumed, while clients must not read its
///   state (hides_state() in replica.h), or when it has not been ready for kUnreadyMs. It begins no
///   watch while its state is so far behind.
class WatchHub : private kj::TaskSet::ErrorHandler {
 public:
  static constexpr std::size_t kBatchBytes = 512 << 10;
  /// A revision with more changes than this does not fit into a message of the client port. It goes
  /// in fragments, or ends a watch that has not asked for them. The etcd port takes it whole.
  static constexpr std::size_t kRevisionBytes = 3 << 20;
  static constexpr std::size_t kWatches = 250'000;
  static constexpr std::size_t kStreams = 8'000;  // of the client port, with calls of events()
  /// How often a quiet stream gets a mark: a batch without changes.
  static constexpr std::uint64_t kMarkEveryMs = 500;
  /// A client that cancels the watch with this id, and has none, gets the next mark at once.
  static constexpr std::uint64_t kProgressRequest = 0;
  /// The least time between two reads of new changes, so that they are sent in batches under load.
  static constexpr std::uint64_t kTailEveryMs = 5;
  /// If waiting has gathered no batch, the writers may be waiting for the events. Then so many
  /// reads need not wait.
  static constexpr std::uint32_t kPromptTails = 32;
  /// A stream ends when its client has taken nothing for so long.
  static constexpr std::uint64_t kStallMs = 30'000;
  static constexpr std::uint64_t kUnreadyMs = 1'000;
  static constexpr std::uint32_t kPollMaxMs = 60'000;  // the longest wait of events()
  /// A call of events() fails if it could not be answered until so long after its time.
  static constexpr std::uint64_t kPollLateMs = 1'000;

  using Pull = std::function<void(ChangesPull pull)>;
  /// Calls its argument once this member's rights are as new as the call, or with why they are not.
  using Fresh = std::function<void(std::function<void(const base::Status&)> then)>;
  /// Whether a restart may have taken back a change of this user's rights (replay_point.h) or, for
  /// a watch from now on, the revision.
  using Doubts = std::function<bool(const kv::Author& author, bool from_now)>;
  using WatchContext =
      capnp::CallContext<schema::Holdfast::WatchParams, schema::Holdfast::WatchResults>;
  using EventsCall =
      schema::OpenCall<schema::Holdfast::EventsParams, schema::Holdfast::EventsResults>;

  /// `pull` asks the apply thread for changes. The owner passes the answer to pulled().
  /// `wants_tick`: tick() is due soon, even if the hub was idle.
  WatchHub(
      const Shared& shared, Pull pull, Fresh fresh, Doubts doubts,
      std::function<void()> wants_tick = [] {});
  ~WatchHub();

  /// Answers Holdfast.watch. Its watches are those of `caller`.
  kj::Promise<void> open(WatchContext context, const CallerPtr& caller);
  /// For the etcd port. The feed may outlive the hub.
  std::unique_ptr<etcd::WatchFeed> open(etcd::WatchSink& sink, const CallerPtr& caller);
  /// Answers Holdfast.events.
  kj::Promise<void> events(EventsCall::Context context, const CallerPtr& caller);
  void pulled(PulledChanges pulled);
  /// Call this every 10 ms. While is_idle(), it may be rarer, but is due before pulled().
  void tick(std::uint64_t now_ms);
  bool is_idle() const {
    return polls_ == 0 && deferred_.empty() && (streams_.empty() || tail_asked_ || !ring_runs_);
  }
  std::size_t watches() const { return watches_; }
  void publish_use(LimitBoard& board) const;
  /// Calls of events() that wait.
  std::size_t polls() const { return polls_; }
  std::uint64_t sent_events() const { return sent_events_; }

 private:
  struct Watch;
  struct Batch;
  class Stream;
  class Push;
  class Poll;
  class Local;
  class LocalFeed;
  class Capability;
  using StreamPtr = std::shared_ptr<Stream>;

  base::Status admit() const;
  base::Status admit_new() const;
  base::Status admit_stream(const kv::Author& author);
  base::Status check_share(const kv::Author& author, const std::shared_ptr<int>& own,
                           std::size_t all, std::size_t most) const;
  base::Result<Watch> understand(schema::WatchRequest::Reader request) const;
  base::Status admit_watch(const kv::KeyRange& range) const;
  /// Before a watch begins, the apply thread is asked for the revision. Such a watch counts
  /// already.
  std::size_t counted_watches() const { return watches_ + parked_ + pulls_.size(); }
  using Added = std::function<void(const base::Status&, kv::Revision)>;
  void add(const StreamPtr& stream, std::uint64_t id, Watch watch, Added added);
  void begin(const StreamPtr& stream, std::uint64_t id, Watch watch, Added added);
  base::Status may_read(const StreamPtr& stream, const Watch& watch) const;
  bool end_forbidden(const StreamPtr& stream);
  void start(const StreamPtr& stream, std::uint64_t id, Watch watch);
  void poll(EventsCall call, base::Result<Watch> watch, std::uint64_t until_ms,
            const CallerPtr& caller);
  void ask(ChangesPull pull, std::function<void(PulledChanges)> then);
  void pull_tail(std::uint64_t now_ms);
  void tail_pulled(PulledChanges pulled);
  void feed(const StreamPtr& stream);
  bool must_wait(const Stream& stream) const;
  bool has_little_news(const Stream& stream) const;
  void feed_deferred();
  void plan_feed(const StreamPtr& stream);
  void catch_up(const StreamPtr& stream, kv::Revision after);
  void caught_up(const StreamPtr& stream, kv::Revision after, PulledChanges pulled);
  void feed_from(WatchRing& part, const StreamPtr& stream, const base::Status& status);
  void pull_fragment(const StreamPtr& stream);
  void fragment_pulled(const StreamPtr& stream, std::uint64_t id, PulledChanges pulled);
  static Batch collect(Stream& stream, std::uint64_t id, Watch& watch, const WatchRing& ring,
                       WatchRing::Group& group, bool has_previous, std::size_t& room_bytes);
  kv::Revision through(const Stream& stream, std::uint64_t id) const;
  void wake(Stream& stream, std::uint64_t id, kv::Revision through);
  void restart_ring(kv::Revision at);
  bool remove(Stream& stream, std::uint64_t id);
  void await_taking(Stream& stream, kj::Promise<void> taken);
  void mark(const StreamPtr& stream);
  void send(const StreamPtr& stream, const std::vector<Batch>& batches);
  void end(const StreamPtr& stream, const base::Status& why);
  void drop(std::uint64_t number);
  void write(const Batch& batch, schema::WatchBatch::Builder to);
  /// The last message to a stream could not be sent, because its client has gone.
  void taskFailed(kj::Exception&&) override {}

  const Shared& shared_;
  const Pull pull_;
  const Fresh fresh_;
  const Doubts doubts_;
  const std::function<void()> wants_tick_;
  WatchRing ring_;
  RecentHistory recent_;
  bool ring_runs_ = false;         // ring_ is being fed, since somebody watches
  bool ring_previous_ = false;     // ring_ holds previous values, too
  std::uint64_t ring_begins_ = 0;  // how often start() has restarted ring_
  bool tail_asked_ = false;        // a pull of the changes after ring_ is under way
  std::uint64_t tail_asked_ms_ = 0;
  std::uint32_t prompt_tails_ = kPromptTails;  // how many reads still need not wait
  bool tail_was_paced_ = false;
  kv::Position position_;   // of the state, as the apply thread last said
  kv::Revision compacted_;  // the same
  std::uint64_t next_id_ = 1;
  /// What to do with the answer to each pull, by its id.
  std::unordered_map<std::uint64_t, std::function<void(PulledChanges)>> pulls_;
  std::map<std::uint64_t, StreamPtr> streams_;
  std::set<std::uint64_t> timed_;    // the streams of the client port, which have deadlines
  std::set<std::uint64_t> planned_;  // the streams that are fed in a later turn of the loop
  std::deque<StreamPtr> deferred_;   // those that wait for room or for their turn
  std::uint64_t sent_us_ = 0;        // how long sending has taken since the last tick
  std::size_t sent_bytes_ = 0;       // since then, at the client port
  std::size_t catch_ups_ = 0;        // reads of the history that are under way
  std::vector<StreamPtr> behind_;    // the streams that wait for their turn at that
  RightsBoard::Copy rights_;         // at the last tick
  /// What one user has. Each of its streams holds a reference to `streams`, and each of its watches
  /// one to `watches`. So the use counts tell how many there are.
  struct Share {
    std::shared_ptr<int> streams = std::make_shared<int>(), watches = std::make_shared<int>();
  };
  std::map<std::string, Share> shares_;
  std::size_t watches_ = 0;
  std::size_t parked_ = 0;  // watches of the etcd port that wait until this member can serve them
  std::size_t polls_ = 0;
  std::uint64_t sent_events_ = 0;
  /// Capabilities reach this object through it. Clients may keep them after this object was
  /// destroyed; `*self_` is null then.
  std::shared_ptr<WatchHub*> self_;
  kj::TaskSet tasks_;  // declared last, so destroyed first: its tasks use the other fields
};

}  // namespace server

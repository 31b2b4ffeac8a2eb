// The parts of a WatchHub (watch_hub.h): one watch, one batch, and the kinds of streams. A Push
// sends batches to a client until it ends. A Poll answers one call of Holdfast.events. A Local
// hands batches to the etcd port. Door thread.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/watch/watch_hub.h"

namespace server {

struct WatchHub::Watch {
  kv::KeyRange range;
  bool previous = false;
  bool no_puts = false;
  bool no_deletes = false;
  bool fragments = false;  // its client takes a large revision in fragments
  kv::Revision from;       // the first revision that was asked for; 0: from now on
  kv::Revision told;       // the revision that its last batch named
  /// All changes up to here were told, or do not concern it. See WatchHub::through().
  kv::Revision through;
  /// What was compacted when the watch began. It gets no values from before that revision, even if
  /// this member still has them. Otherwise its events would depend on the pace of the sweep.
  kv::Revision compacted;
  bool pulls_previous =
      false;  // the part of the history that is being read has its previous values
  WatchRing::GroupPtr group;
  std::shared_ptr<int> share;  // see WatchHub::Share

  bool wants(const kv::Change& change) const {
    return change.event.deleted ? !no_deletes : !no_puts;
  }
};

/// What one watch is told about the revisions above `previous`, up to `revision`. The pointers in
/// `changes` lead into the ring, or into the part of the history that was read.
struct WatchHub::Batch {
  std::uint64_t watch = 0;
  kv::Revision previous{}, revision{};
  std::vector<const kv::Change*> changes{};
  /// The changes above this revision are told with their previous values. Unset: none is.
  std::optional<kv::Revision> with_previous_above{};
  base::Status end{};     // an error ends the watch
  kv::Revision resume{};  // where a watch that has ended can go on; 0: nowhere
  bool fragment = false;  // the changes are a part of a revision above `revision`
};

/// Watches that share one flow: each batch waits until the one before was taken.
class WatchHub::Stream {
 public:
  explicit Stream(std::uint64_t its_number) : number(its_number) {}
  virtual ~Stream() noexcept(false) = default;
  /// Sends the batches. Its state is kSending until the client has taken them.
  virtual void tell(WatchHub& hub, const std::vector<Batch>& batches) = 0;
  /// Sends the batches that end the stream. They do not wait for an earlier batch, because the
  /// client may not be taking it.
  virtual void tell_last(WatchHub& hub, const std::vector<Batch>& batches) = 0;
  /// Whether it is time for a mark: a batch without changes. It tells the client that the stream
  /// lives, and up to which revision nothing is missing. That time also comes while other watches
  /// of the stream have changes. Otherwise a quiet watch beside a busy one would hear nothing.
  virtual bool wants_mark(std::uint64_t now_ms) const = 0;
  /// Why the stream must end now; ok if it can go on.
  virtual base::Status overdue(std::uint64_t now_ms) const = 0;
  /// Whether this is a Poll.
  virtual bool polls() const { return false; }
  /// Whether it takes a revision above kRevisionBytes.
  virtual bool takes_any_size() const { return false; }
  /// While it has none, it is not fed. See WatchHub::has_little_news().
  virtual bool has_room(bool /*for_little*/) const { return true; }
  /// Whether a watch that was added is still to begin.
  virtual bool wants(std::uint64_t) const { return true; }
  bool is_ready() const { return state == State::kReady; }
  /// A Poll may have been answered meanwhile.
  void end_reading() {
    if (state == State::kReading) state = State::kReady;
  }

  const std::uint64_t number;
  kv::Author author{};
  net::ShownCertificate certificate{};
  std::shared_ptr<int> share;  // see WatchHub::Share
  RightsBoard::Copy rights;    // by which its watches were judged last
  base::Index configuration;   // likewise
  std::map<std::uint64_t, Watch> watches;
  /// The watches that may have news. All others have reached the end of the ring.
  std::set<std::uint64_t> awake;
  /// How far a watch has come within the revision after its `through`.
  struct Fragmented {
    std::uint32_t next_sub_index = 0;
    std::size_t previous_bytes = 0;  // of the previous values that it was sent
  };
  std::map<std::uint64_t, Fragmented> fragmented;  // by watch; all of them are awake
  std::uint64_t next_fed = 0, next_marked = 0;  // the watches that the last batch had no room for
  kv::Revision floor;                           // no watch that is awake has a lower `through`
  /// A stream is fed only while it is ready.
  enum class State : std::uint8_t {
    kReady,
    kSending,  // the client has a batch to take. A Poll stays so: its call has one answer.
    kReading,  // a part of the history is being read for it, or it waits for its turn at that
  };
  State state = State::kReady;
  /// Whose turn is next: that of the watches that keep up, or of those that need older changes.
  enum class Turn : std::uint8_t { kRing, kHistory };
  Turn turn = Turn::kRing;
  /// Where its next part of the history may come from. It needs a read of its own once a part that
  /// was read for others has lacked previous values.
  enum class Source : std::uint8_t { kAnyRead, kOwnRead };
  Source source = Source::kAnyRead;
  bool is_deferred = false;     // it is in WatchHub::deferred_
  std::uint64_t told_ms = 0;    // when it was last sent anything
  std::uint64_t marked_ms = 0;  // when it was last sent a mark
};

/// Sends batches to the receiver that the client gave to Holdfast.watch.
class WatchHub::Push final : public Stream {
 public:
  Push(std::uint64_t its_number, schema::WatchReceiver::Client receiver)
      : Stream(its_number), receiver_(kj::mv(receiver)) {}
  void tell(WatchHub& hub, const std::vector<Batch>& batches) override;
  void tell_last(WatchHub& hub, const std::vector<Batch>& batches) override;
  bool wants_mark(std::uint64_t now_ms) const override {
    return now_ms - marked_ms >= kMarkEveryMs;
  }
  base::Status overdue(std::uint64_t now_ms) const override;

 private:
  kj::Promise<void> take(WatchHub& hub, const std::vector<Batch>& batches);

  schema::WatchReceiver::Client receiver_;
};

/// One call of Holdfast.events. The first batch is its answer, and ends it. Before its watch has
/// begun, this member does not know up to which revision nothing has changed. So until then the
/// only possible answer is an error.
class WatchHub::Poll final : public Stream {
 public:
  Poll(std::uint64_t its_number, EventsCall call, std::uint64_t until_ms)
      : Stream(its_number), call_(std::move(call)), until_ms_(until_ms) {}
  void tell(WatchHub& hub, const std::vector<Batch>& batches) override;
  void tell_last(WatchHub& hub, const std::vector<Batch>& batches) override { tell(hub, batches); }
  bool wants_mark(std::uint64_t now_ms) const override {
    return now_ms >= until_ms_ && !watches.empty();
  }
  base::Status overdue(std::uint64_t now_ms) const override;
  bool polls() const override { return true; }

 private:
  EventsCall call_;
  const std::uint64_t until_ms_;
};

}  // namespace server

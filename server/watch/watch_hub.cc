#include "server/watch/watch_hub.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "schema/codec.h"
#include "schema/status_codec.h"
#include "server/status/answer_basics.h"
#include "server/watch/watch_stream.h"

namespace server {

using base::Code;
using base::Result;
using base::Status;
using kv::Revision;

class WatchHub::Capability final : public schema::Cancellable<schema::WatchStream> {
 public:
  Capability(std::shared_ptr<WatchHub*> owner, std::uint64_t number)
      : owner_(std::move(owner)), number_(number) {}
  ~Capability() noexcept {
    if (*owner_ != nullptr) (*owner_)->drop(number_);
  }
  kj::Promise<void> add(AddContext context) override {
    KJ_REQUIRE(*owner_ != nullptr, "the door is closed");
    WatchHub& hub = **owner_;
    struct Asked {
      std::uint64_t id = 0;
      Result<Watch> watch;
    };
    return AddCall::begin(
        context,
        [&](schema::WatchStream::AddParams::Reader params) {
          return Asked{params.getWatch(), hub.understand(params.getRequest())};
        },
        [&](AddCall call, Asked asked) {
          add(hub, std::move(call), asked.id, std::move(asked.watch));
        });
  }
  kj::Promise<void> cancel(CancelContext context) override {
    KJ_REQUIRE(*owner_ != nullptr, "the door is closed");
    WatchHub& hub = **owner_;
    const auto at = hub.streams_.find(number_);
    const std::uint64_t id = context.getParams().getWatch();
    if (at == hub.streams_.end()) return kj::READY_NOW;
    if (!hub.remove(*at->second, id) && id == kProgressRequest) {
      at->second->marked_ms = 0;
      hub.plan_feed(at->second);
    }
    return kj::READY_NOW;
  }

 private:
  using AddCall = schema::OpenCall<schema::WatchStream::AddParams, schema::WatchStream::AddResults>;

  /// Adds a watch to the stream. If the client cancels this call, the watch begins all the same. It
  /// ends with `cancel` or with the stream.
  void add(WatchHub& hub, AddCall call, std::uint64_t id, Result<Watch> watch) const {
    const auto at = hub.streams_.find(number_);
    Status status = watch.status();
    if (at == hub.streams_.end()) status = Status(Code::kLagging, "the stream has ended");
    if (!status.is_ok()) {
      return call.answer([&](auto results) { schema::write_status(status, results); });
    }
    auto waiting = std::make_shared<AddCall>(std::move(call));
    hub.add(at->second, id, std::move(watch).value(),
            [waiting](const Status& refusal, Revision revision) {
              waiting->answer([&](auto results) {
                schema::write_status(refusal, results);
                if (refusal.is_ok()) results.setRevision(revision.value);
                if (!refusal.is_ok()) results.setResume(revision.value);
              });
            });
  }

  const std::shared_ptr<WatchHub*> owner_;
  const std::uint64_t number_;
};

WatchHub::WatchHub(const Shared& shared, Pull pull, Fresh fresh, Doubts doubts,
                   std::function<void()> wants_tick)
    : shared_(shared),
      pull_(std::move(pull)),
      fresh_(std::move(fresh)),
      doubts_(std::move(doubts)),
      wants_tick_(std::move(wants_tick)),
      self_(std::make_shared<WatchHub*>(this)),
      tasks_(*this) {}

WatchHub::~WatchHub() {
  *self_ = nullptr;
}

// ---- Beginning ----

/// Says whether this member may feed watches now, and if not, why.
Status WatchHub::admit() const {
  const auto status = shared_.board.read();
  if (Status refusal = why_state_is_hidden(status->replica.core); !refusal.is_ok()) return refusal;
  if (!status->replica.fenced.empty()) return {Code::kUnavailable, status->replica.fenced};
  // A state that was converted from format 1 may hold writes that the first leader does not have.
  if (status->replica.position.applied && status->replica.core.configuration.unbound())
    return {Code::kUnavailable, "no leader has confirmed the state of this member yet: try again"};
  const std::uint64_t since_ms = status->unready_since_ms;
  if (since_ms != 0 && base::boot_ms() >= since_ms + kUnreadyMs)
    return {Code::kUnavailable, "this member is not ready, so its state may be old: ask another"};
  return Status::ok();
}

/// The same for a new watch. It should begin at a member whose state is fresh. A member that has
/// just restarted may take long to apply its log again, and would tell nothing until then.
Status WatchHub::admit_new() const {
  const std::uint64_t behind_ms = shared_.apply_backlog.waits_us() / 1000;
  if (behind_ms >= kUnreadyMs)
    return {Code::kUnavailable, "the state of this member is " + std::to_string(behind_ms) +
                                    " ms behind, so a watch would come late: ask another"};
  return admit();
}

Status WatchHub::admit_stream(const kv::Author& author) {
  // A stream that has ended may have left a question that the apply thread has yet to answer.
  if (timed_.size() >= kStreams || pulls_.size() >= kWatches)
    return {Code::kOverloaded, "this member has too many streams of watches"};
  const Status share = check_share(author, shares_[author.user].streams, timed_.size(), kStreams);
  return share.is_ok() ? admit_new() : share;
}

/// A user may have no more streams, or watches, than are left for all others. So however many users
/// take all that they can get, there is something left for the next one. `all`: how many there are,
/// of at most `most`.
Status WatchHub::check_share(const kv::Author& author, const std::shared_ptr<int>& own,
                             std::size_t all, std::size_t most) const {
  const auto count = static_cast<std::size_t>(own.use_count() - 1);  // one reference is in shares_
  if (all + count < most || kv::may_do_everything(*shared_.rights.read(), author))
    return Status::ok();
  return {Code::kOverloaded, "'" + author.user + "' has " + std::to_string(count) + " of the " +
                                 std::to_string(most) + " " +
                                 (most == kStreams ? "streams of watches" : "watches") +
                                 " of this member, and the rest is for others: end some first"};
}

void WatchHub::publish_use(LimitBoard& board) const {
  const auto rights = shared_.rights.read();
  LimitUse watches{counted_watches(), kWatches}, streams{timed_.size(), kStreams};
  for (const auto& [user, share] : shares_) {
    watches.add_share(user, static_cast<std::uint64_t>(share.watches.use_count() - 1), *rights);
    streams.add_share(user, static_cast<std::uint64_t>(share.streams.use_count() - 1), *rights);
  }
  board.publish(Limit::kWatches, watches);
  board.publish(Limit::kWatchStreams, streams);
}

Status WatchHub::admit_watch(const kv::KeyRange& range) const {
  kv::Transaction as_read;
  as_read.then.push_back(kv::RangeOperation{range});
  if (Status status = kv::validate(as_read, kv::Limits()); !status.is_ok()) return status;
  if (counted_watches() >= kWatches)
    return {Code::kOverloaded,
            "this member has too many watches: the limit is " + std::to_string(kWatches)};
  // This comes last: after its refusal the watch is kept, and tried at another member.
  return admit_new();
}

Result<WatchHub::Watch> WatchHub::understand(schema::WatchRequest::Reader request) const {
  Watch watch;
  watch.range = schema::read(request.getRange());
  if (Status status = admit_watch(watch.range); !status.is_ok()) return status;
  watch.previous = request.getPrevious();
  watch.no_puts = request.getNoPuts();
  watch.no_deletes = request.getNoDeletes();
  watch.fragments = request.getFragments();
  watch.from = Revision(request.getFrom());
  const std::uint64_t generation = shared_.board.read()->replica.position.generation;
  if (watch.from && request.getGeneration() != 0 && request.getGeneration() != generation)
    return Status(Code::kRolledBack, "the revision is of generation " +
                                         std::to_string(request.getGeneration()) +
                                         ", this member is in " + std::to_string(generation));
  return watch;
}

kj::Promise<void> WatchHub::open(WatchContext context, const CallerPtr& caller) {
  if (Status status = admit_stream(caller->author); !status.is_ok()) {
    schema::write_status(status, context.getResults());
    return kj::READY_NOW;
  }
  const std::uint64_t number = next_id_++;
  auto stream = std::make_shared<Push>(number, context.getParams().getReceiver());
  stream->told_ms = stream->marked_ms = base::boot_ms();
  stream->share = shares_[caller->author.user].streams;
  stream->author = caller->author;
  stream->certificate = caller->certificate;
  // From here on the stream ends when the client drops its capability.
  schema::WatchStream::Client capability = kj::heap<Capability>(self_, number);
  streams_.emplace(number, std::move(stream));
  timed_.insert(number);
  context.getResults().setStream(kj::mv(capability));
  return kj::READY_NOW;
}

kj::Promise<void> WatchHub::events(EventsCall::Context context, const CallerPtr& caller) {
  struct Asked {
    Result<Watch> watch;
    std::uint64_t until_ms = 0;
  };
  return EventsCall::begin(
      context,
      [this, &caller](schema::Holdfast::EventsParams::Reader params) {
        const Status admitted = admit_stream(caller->author);
        return Asked{admitted.is_ok() ? understand(params.getWatch()) : Result<Watch>(admitted),
                     base::boot_ms() + std::min(params.getWaitMs(), kPollMaxMs)};
      },
      [this, &caller](EventsCall call, Asked asked) {
        poll(std::move(call), std::move(asked.watch), asked.until_ms, caller);
      });
}

void WatchHub::poll(EventsCall call, Result<Watch> watch, std::uint64_t until_ms,
                    const CallerPtr& caller) {
  const std::uint64_t number = next_id_++;
  call.when_given_up([this, number] { drop(number); });
  const StreamPtr poll = std::make_shared<Poll>(number, std::move(call), until_ms);
  poll->share = shares_[caller->author.user].streams;
  poll->author = caller->author;
  poll->certificate = caller->certificate;
  streams_.emplace(number, poll);
  timed_.insert(number);
  ++polls_;
  const auto refuse = [this, poll](const Status& status, Revision resume) {
    Batch batch;
    batch.end = status;
    batch.resume = resume;
    poll->tell(*this, {batch});
  };
  if (!watch.is_ok()) return refuse(watch.status(), Revision());
  add(poll, 0, std::move(watch).value(), [refuse](const Status& refusal, Revision resume) {
    if (!refusal.is_ok()) refuse(refusal, resume);
  });
}

Status WatchHub::may_read(const StreamPtr& stream, const Watch& watch) const {
  Status status = check_certificate(shared_, stream->certificate);
  if (status.is_ok() && !stream->certificate.serial.empty())
    status = check_certificate(shared_, stream->certificate, shared_.rights.revoked());
  if (!status.is_ok()) return status;
  return kv::check(*shared_.rights.read(), stream->author, kv::Access::kRead, watch.range);
}

/// Starts the watch if its user may read the range. This member refuses nobody by rights that may
/// be old, and admits nobody by rights that a restart may have taken back.
void WatchHub::add(const StreamPtr& stream, std::uint64_t id, Watch watch, Added added) {
  const std::shared_ptr<int>& share = shares_[stream->author.user].watches;
  const Status fair = check_share(stream->author, share, counted_watches(), kWatches);
  if (!fair.is_ok() && !watch.share) return added(fair, Revision());
  watch.share = share;
  if (!doubts_(stream->author, !watch.from) && may_read(stream, watch).is_ok())
    return begin(stream, id, std::move(watch), std::move(added));
  fresh_([this, stream, id, watch = std::move(watch),
          added = std::move(added)](const Status& told) mutable {
    Status status = told.is_ok() ? may_read(stream, watch) : told;
    // To a client, kOverloaded means that there is no room for this watch, and it ends the watch.
    // A full queue passes.
    if (status.code() == Code::kOverloaded) status = {Code::kUnavailable, status.detail()};
    if (!status.is_ok()) return added(status, Revision());
    begin(stream, id, std::move(watch), std::move(added));
  });
}

/// Ends the watches whose users have lost the right to read them. Returns whether there were any.
/// It is called before each batch. All changes that a batch could hold are at most as new as the
/// rights on the board, because the apply thread publishes those first.
bool WatchHub::end_forbidden(const StreamPtr& stream) {
  const RightsBoard::Copy rights = shared_.rights.read();
  const base::Index configuration = stream->certificate.serial.empty()
                                        ? base::Index()
                                        : shared_.board.read()->replica.core.configuration_index;
  if (stream->rights == rights && stream->configuration == configuration) return false;
  stream->rights = rights;
  stream->configuration = configuration;
  std::vector<Batch> ends;
  for (const auto& [id, watch] : stream->watches) {
    const Status status = may_read(stream, watch);
    if (status.is_ok()) continue;
    ends.push_back({.watch = id, .previous = watch.told, .revision = watch.told});
    ends.back().end = status;
    ends.back().resume = watch.told.next();
  }
  if (!ends.empty()) send(stream, ends);
  return !ends.empty();
}

/// Learns the present revision, and then starts the watch. `added` gets ok and the last revision
/// that the watch will not report. If the watch is refused, it gets the reason and the first
/// revision from which a watch is possible (0: none).
void WatchHub::begin(const StreamPtr& stream, std::uint64_t id, Watch watch, Added added) {
  // A watch that goes on where the ring ends needs nothing from the apply thread.
  const bool follows_ring = ring_runs_ && tail_asked_ && watch.from == ring_.through().next() &&
                            (ring_previous_ || !watch.previous);
  auto begin_at = [this, stream, id, watch = std::move(watch), added = std::move(added)](
                      Revision now, Revision compacted) mutable {
    if (!streams_.contains(stream->number) || !stream->wants(id))
      return added(Status(Code::kLagging, "the stream has ended"), Revision());
    if (stream->watches.contains(id))
      return added(Status(Code::kInvalidArgument, "a watch of that id is in this stream"),
                   Revision());
    watch.told = watch.from ? Revision(watch.from.value - 1) : now;
    // The changes of the compacted revision itself may still be there (ApplyThread).
    if (kv::lacks_changes(watch.told.next(), compacted))
      return added(Status(Code::kCompacted, "the oldest revision that can be watched is " +
                                                std::to_string(compacted.next().value)),
                   compacted.next());
    watch.compacted = compacted;
    added(Status::ok(), watch.told);
    start(stream, id, std::move(watch));
  };
  if (follows_ring) {
    return tasks_.add(kj::evalLater([this, begin_at = std::move(begin_at)]() mutable {
      begin_at(ring_.through(), compacted_);
    }));
  }
  ask({.after = std::nullopt}, [begin_at = std::move(begin_at)](PulledChanges pulled) mutable {
    begin_at(pulled.position.revision, pulled.position.compacted);
  });
}

void WatchHub::start(const StreamPtr& stream, std::uint64_t id, Watch watch) {
  // The ring runs only while somebody watches. It restarts if this watch needs previous values,
  // which the ring has not kept so far.
  if (!ring_runs_ || (watch.previous && !ring_previous_)) {
    ring_runs_ = true;
    ring_previous_ = ring_previous_ || watch.previous;
    ++ring_begins_;
    restart_ring(std::max(ring_.through(), position_.revision));
  }
  watch.through = watch.told;
  watch.group = ring_.group(watch.range);
  // If its right has gone since begin(), feed() judges the watches of this stream again.
  if (!may_read(stream, watch).is_ok()) stream->rights = nullptr;
  watch.group->watches.emplace(stream->number, id);
  stream->awake.insert(id);
  stream->floor = std::min(stream->floor, watch.through);
  watches_ += stream->watches.emplace(id, std::move(watch)).second ? 1 : 0;
  plan_feed(stream);
  pull_tail(base::boot_ms());
}

/// Thousands of watches may begin in one turn of the loop. feed() runs once for all of them.
void WatchHub::plan_feed(const StreamPtr& stream) {
  if (stream->polls()) return feed(stream);
  if (!planned_.insert(stream->number).second) return;
  tasks_.add(kj::evalLater([this, stream] {
    planned_.erase(stream->number);
    if (streams_.contains(stream->number)) feed(stream);
  }));
}

/// Returns whether there was such a watch.
bool WatchHub::remove(Stream& stream, std::uint64_t id) {
  const auto watch = stream.watches.extract(id);
  if (!watch) return false;
  watch.mapped().group->watches.erase({stream.number, id});
  stream.awake.erase(id);
  stream.fragmented.erase(id);
  --watches_;
  return true;
}

void WatchHub::drop(std::uint64_t number) {
  const auto at = streams_.find(number);
  if (at == streams_.end()) return;
  Stream& stream = *at->second;
  while (!stream.watches.empty()) remove(stream, stream.watches.begin()->first);
  timed_.erase(number);
  polls_ -= at->second->polls() ? 1 : 0;
  // One of the methods of the stream may be running, so it is destroyed in a later turn of the
  // loop.
  tasks_.add(kj::evalLater([kept = at->second] {}));
  streams_.erase(at);
}

// ---- Time ----

void WatchHub::tick(std::uint64_t now_ms) {
  sent_us_ = sent_bytes_ = 0;
  recent_.expire(now_ms);
  if (streams_.empty() && deferred_.empty()) return shares_.clear();
  pull_tail(now_ms);
  const Status admitted = admit();
  const RightsBoard::Copy rights = shared_.rights.read();
  std::vector<StreamPtr> due;
  if (std::exchange(rights_, rights) != rights || (!admitted.is_ok() && watches_ > 0)) {
    for (const auto& [number, stream] : streams_) due.push_back(stream);
  } else {
    for (const std::uint64_t number : timed_) due.push_back(streams_.at(number));
  }
  for (const StreamPtr& stream : due) {
    const Status status = admitted.is_ok() ? stream->overdue(now_ms) : admitted;
    if (!status.is_ok()) {
      end(stream, status);
    } else if (stream->is_ready() && (stream->rights == rights || !end_forbidden(stream)) &&
               stream->wants_mark(now_ms)) {
      mark(stream);
    }
  }
  feed_deferred();
}

/// Ends the watches of a stream, and tells its client why, and where each of them can go on. A
/// stream of the client port ends with them.
void WatchHub::end(const StreamPtr& stream, const Status& why) {
  const bool is_local = !timed_.contains(stream->number);
  std::vector<Batch> ends;
  for (const auto& [id, watch] : stream->watches) {
    ends.push_back({.watch = id, .previous = watch.told, .revision = watch.told});
    ends.back().end = is_local ? Status(Code::kUnavailable, why.detail()) : why;
    ends.back().resume = (is_local ? through(*stream, id) : watch.told).next();
  }
  // A call of events() must be answered even if its watch has not begun.
  if (ends.empty() && stream->polls()) ends.emplace_back().end = why;
  for (const Batch& each : ends) remove(*stream, each.watch);
  stream->tell_last(*this, ends);
  if (!is_local) drop(stream->number);
}

}  // namespace server

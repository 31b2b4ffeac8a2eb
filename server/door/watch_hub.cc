#include "server/door/watch_hub.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "kv/size.h"
#include "schema/codec.h"
#include "server/door/watch_stream.h"

namespace server {

using base::Code;
using base::Result;
using base::Status;
using kv::Revision;

namespace {

/// What a look at one change takes of the room in a batch, whether the change is sent or not.
constexpr std::size_t kLookBytes = 2;

template <class Results>
void answer(const Status& status, Results to) {
  to.setCode(static_cast<std::uint16_t>(status.code()));
  to.setDetail(status.detail());
}

}  // namespace

class WatchHub::Capability final : public schema::WatchStream::Server {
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
    const std::size_t erased = at->second->watches.erase(id);
    hub.watches_ -= erased;
    if (erased == 0 && id == kProgressRequest) {
      at->second->marked_ms = 0;
      hub.plan_feed(at->second);
    }
    return kj::READY_NOW;
  }

 private:
  using AddCall = OpenCall<schema::WatchStream::AddParams, schema::WatchStream::AddResults>;

  /// Adds a watch to the stream. If the client cancels this call, the watch begins all the same. It
  /// ends with `cancel` or with the stream.
  void add(WatchHub& hub, AddCall call, std::uint64_t id, Result<Watch> watch) const {
    const auto at = hub.streams_.find(number_);
    Status status = watch.status();
    if (at == hub.streams_.end()) status = Status(Code::kLagging, "the stream has ended");
    if (!status.is_ok()) {
      return call.answer([&](auto results) { answer(status, results); });
    }
    auto waiting = std::make_shared<AddCall>(std::move(call));
    hub.add(at->second, id, std::move(watch).value(),
            [waiting](const Status& refusal, Revision revision) {
              waiting->answer([&](auto results) {
                answer(refusal, results);
                if (refusal.is_ok()) results.setRevision(revision.value);
                if (!refusal.is_ok()) results.setResume(revision.value);
              });
            });
  }

  const std::shared_ptr<WatchHub*> owner_;
  const std::uint64_t number_;
};

WatchHub::WatchHub(const Shared& shared, Pull pull, Fresh fresh, Doubts doubts)
    : shared_(shared),
      pull_(std::move(pull)),
      fresh_(std::move(fresh)),
      doubts_(std::move(doubts)),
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
  if (streams_.size() >= kStreams || pulls_.size() >= kWatches)
    return {Code::kOverloaded, "this member has too many streams of watches"};
  const Status share = check_share(author, shares_[author.user].streams, streams_.size(), kStreams);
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

Result<WatchHub::Watch> WatchHub::understand(schema::WatchRequest::Reader request) const {
  if (Status status = admit_new(); !status.is_ok()) return status;
  // Before a watch begins, the apply thread is asked for the revision. Such a watch counts already.
  if (watches_ + pulls_.size() >= kWatches)
    return Status(Code::kOverloaded, "this member has too many watches");
  Watch watch;
  watch.range = schema::read(request.getRange());
  kv::Transaction as_read;
  as_read.then.push_back(kv::RangeOperation{watch.range});
  if (Status status = kv::validate(as_read, kv::Limits()); !status.is_ok()) return status;
  watch.previous = request.getPrevious();
  watch.no_puts = request.getNoPuts();
  watch.no_deletes = request.getNoDeletes();
  watch.from = Revision(request.getFrom());
  const std::uint64_t generation = shared_.board.read()->replica.position.generation;
  if (watch.from && request.getGeneration() != 0 && request.getGeneration() != generation)
    return Status(Code::kRolledBack, "the revision is of generation " +
                                         std::to_string(request.getGeneration()) +
                                         ", this member is in " + std::to_string(generation));
  return watch;
}

kj::Promise<void> WatchHub::open(WatchContext context, kv::Author author) {
  if (Status status = admit_stream(author); !status.is_ok()) {
    answer(status, context.getResults());
    return kj::READY_NOW;
  }
  const std::uint64_t number = next_id_++;
  auto stream = std::make_shared<Push>(number, context.getParams().getReceiver(), self_);
  stream->told_ms = stream->marked_ms = base::boot_ms();
  stream->share = shares_[author.user].streams;
  stream->author = std::move(author);
  // From here on the stream ends when the client drops its capability.
  schema::WatchStream::Client capability = kj::heap<Capability>(self_, number);
  streams_.emplace(number, std::move(stream));
  context.getResults().setStream(kj::mv(capability));
  return kj::READY_NOW;
}

kj::Promise<void> WatchHub::events(EventsCall::Context context, kv::Author author) {
  struct Asked {
    Result<Watch> watch;
    std::uint64_t until_ms = 0;
  };
  return EventsCall::begin(
      context,
      [this, &author](schema::Holdfast::EventsParams::Reader params) {
        const Status admitted = admit_stream(author);
        return Asked{admitted.is_ok() ? understand(params.getWatch()) : Result<Watch>(admitted),
                     base::boot_ms() + std::min(params.getWaitMs(), kPollMaxMs)};
      },
      [this, &author](EventsCall call, Asked asked) {
        poll(std::move(call), std::move(asked.watch), asked.until_ms, std::move(author));
      });
}

void WatchHub::poll(EventsCall call, Result<Watch> watch, std::uint64_t until_ms,
                    kv::Author author) {
  const std::uint64_t number = next_id_++;
  call.when_given_up([this, number] { drop(number); });
  const StreamPtr poll = std::make_shared<Poll>(number, std::move(call), until_ms);
  poll->share = shares_[author.user].streams;
  poll->author = std::move(author);
  streams_.emplace(number, poll);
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
  return kv::check(*shared_.rights.read(), stream->author, kv::Access::kRead, watch.range);
}

/// Starts the watch if its user may read the range. This member refuses nobody by rights that may
/// be old, and admits nobody by rights that a restart may have taken back.
void WatchHub::add(const StreamPtr& stream, std::uint64_t id, Watch watch, Added added) {
  const std::shared_ptr<int>& share = shares_[stream->author.user].watches;
  const Status fair = check_share(stream->author, share, watches_ + pulls_.size(), kWatches);
  if (!fair.is_ok()) return added(fair, Revision());
  watch.share = share;
  if (!doubts_(stream->author) && may_read(stream, watch).is_ok())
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
  if (std::exchange(stream->rights, rights) == rights) return false;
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

/// Asks the apply thread for the present revision, and then starts the watch. `added` gets ok and
/// the last revision that the watch will not report. If the watch is refused, it gets the reason
/// and the first revision from which a watch is possible (0: none).
void WatchHub::begin(const StreamPtr& stream, std::uint64_t id, Watch watch, Added added) {
  ask({.after = std::nullopt},
      [this, stream, id, watch = std::move(watch), added](PulledChanges pulled) mutable {
        if (!streams_.contains(stream->number))
          return added(Status(Code::kLagging, "the stream has ended"), Revision());
        if (stream->watches.contains(id))
          return added(Status(Code::kInvalidArgument, "a watch of that id is in this stream"),
                       Revision());
        const Revision now = pulled.position.revision;
        const Revision compacted = pulled.position.compacted;
        watch.told = watch.from ? Revision(watch.from.value - 1) : now;
        // The changes of the compacted revision itself may still be there (ApplyThread).
        if (kv::lacks_changes(watch.told.next(), compacted))
          return added(Status(Code::kCompacted, "the oldest revision that can be watched is " +
                                                    std::to_string(compacted.next().value)),
                       compacted.next());
        watch.compacted = compacted;
        added(Status::ok(), watch.told);
        start(stream, id, std::move(watch));
      });
}

void WatchHub::start(const StreamPtr& stream, std::uint64_t id, Watch watch) {
  // The ring runs only while somebody watches. It restarts if this watch needs previous values,
  // which the ring has not kept so far.
  if (!ring_runs_ || (watch.previous && !ring_previous_)) {
    ring_runs_ = true;
    ring_previous_ = ring_previous_ || watch.previous;
    ++ring_begins_;
    ring_.restart(std::max(ring_.through(), position_.revision));
  }
  watch.through = watch.told;
  watch.group = ring_.group(watch.range);
  // If its right has gone since begin(), feed() judges the watches of this stream again.
  if (!may_read(stream, watch).is_ok()) stream->rights = nullptr;
  watches_ += stream->watches.emplace(id, std::move(watch)).second ? 1 : 0;
  plan_feed(stream);
  pull_tail(base::boot_ms());
}

/// feed() goes through all watches of the stream, and thousands may begin in one turn of the loop.
/// So it runs once for all of them.
void WatchHub::plan_feed(const StreamPtr& stream) {
  if (stream->polls()) return feed(stream);
  if (std::exchange(stream->feed_planned, true)) return;
  tasks_.add(kj::evalLater([this, stream] {
    stream->feed_planned = false;
    if (streams_.contains(stream->number)) feed(stream);
  }));
}

void WatchHub::drop(std::uint64_t number) {
  const auto at = streams_.find(number);
  if (at == streams_.end()) return;
  watches_ -= at->second->watches.size();
  polls_ -= at->second->polls() ? 1 : 0;
  // One of the methods of the stream may be running, so it is destroyed in a later turn of the
  // loop.
  tasks_.add(kj::evalLater([stream = at->second] {}));
  streams_.erase(at);
}

// ---- Reading ----

void WatchHub::ask(ChangesPull pull, std::function<void(PulledChanges)> then) {
  pull.id = next_id_++;
  pulls_.emplace(pull.id, std::move(then));
  pull_(pull);
}

void WatchHub::pulled(PulledChanges pulled) {
  const auto at = pulls_.find(pulled.id);
  if (at == pulls_.end()) return;
  const auto then = std::move(at->second);
  pulls_.erase(at);
  if (pulled.position.applied > position_.applied) position_ = pulled.position;
  then(std::move(pulled));
}

/// Asks the apply thread for the changes after those in the ring. The answer comes once there are
/// any. So one pull is always under way while anybody watches.
void WatchHub::pull_tail(std::uint64_t now_ms) {
  if (tail_asked_ || !ring_runs_ || now_ms < tail_asked_ms_ + kTailEveryMs) return;
  tail_asked_ = true;
  tail_asked_ms_ = now_ms;
  ask({.after = ring_.through(), .previous = ring_previous_, .bytes = WatchRing::kBytes / 8},
      [this, begins = ring_begins_](PulledChanges pulled) {
        tail_asked_ = false;
        // If the ring was restarted meanwhile, these changes do not follow on its own.
        if (begins == ring_begins_) return tail_pulled(std::move(pulled));
        pull_tail(base::boot_ms());
      });
}

void WatchHub::tail_pulled(PulledChanges pulled) {
  if (watches_ == 0) {
    ring_runs_ = ring_previous_ = false;
    ring_.restart(pulled.position.revision);
    return;
  }
  if (!pulled.changes.is_ok()) {
    ring_.restart(pulled.position.revision);  // compacted; feed() tells the watches that this hits
  } else {
    ring_.add(std::move(pulled.changes).value());
  }
  for (const auto& [number, stream] : std::map(streams_)) feed(stream);
  if (ring_.through() < pulled.position.revision) tail_asked_ms_ = 0;  // more is there already
  pull_tail(base::boot_ms());
}

// ---- Feeding ----

/// Collects what one watch is told next, from its group in the ring or in a part of the history. It
/// takes whole revisions, at least one, until `room_bytes` are used up.
WatchHub::Batch WatchHub::collect(std::uint64_t id, Watch& watch, const WatchRing& ring,
                                  WatchRing::Group& group, std::size_t& room_bytes) {
  Batch batch{.watch = id, .previous = watch.told};
  if (watch.previous) batch.with_previous_above = watch.compacted;
  Revision through = ring.through();
  std::size_t bytes = 0;
  std::size_t revision_bytes = 0;
  const auto take = [&](const kv::Change& change) {
    if (!watch.wants(change)) return true;
    const Revision revision = change.event.item.modify_revision;
    const bool begins =
        batch.changes.empty() || batch.changes.back()->event.item.modify_revision != revision;
    if (begins && !batch.changes.empty() && bytes >= room_bytes) {
      through = Revision(revision.value - 1);
      return false;
    }
    const std::size_t size =
        watch.previous ? change.size_bytes() : kv::size_bytes(change.event.item);
    revision_bytes = (begins ? 0 : revision_bytes) + size;
    bytes += size;
    if (revision_bytes > kRevisionBytes) {
      batch.end = Status(Code::kTooLarge, "revision " + std::to_string(revision.value) +
                                              " changes more than one message can hold");
      batch.resume = revision.next();
      return false;
    }
    batch.changes.push_back(&change);
    return true;
  };
  const std::size_t looks = ring.visit(group, watch.through, take);
  if (!batch.end.is_ok()) {
    const Revision bad(batch.resume.value - 1);
    while (!batch.changes.empty() && batch.changes.back()->event.item.modify_revision == bad)
      batch.changes.pop_back();
    through = Revision(bad.value - 1);
  }
  watch.through = batch.revision = through;
  room_bytes -= std::min(room_bytes, bytes + looks * kLookBytes);
  return batch;
}

/// Sends the stream what it was not told yet, unless its client still has a batch to take. Watches
/// that keep up, and those that need older changes than the ring has, take turns. So none waits
/// until a long history was read, or until nobody writes any more.
void WatchHub::feed(const StreamPtr& stream) {
  if (stream->busy || stream->catching || !ring_runs_ || end_forbidden(stream)) return;
  if (!stream->polls() && stream->wants_mark(base::boot_ms())) return mark(stream);
  std::optional<Revision> oldest;  // from where the history must be read; unset: the ring suffices
  for (const auto& [id, watch] : stream->watches) {
    if (watch.through >= ring_.after()) continue;
    oldest = std::min(oldest.value_or(watch.through), watch.through);
  }
  if (oldest && std::exchange(stream->owes_history, false)) return catch_up(stream, *oldest);
  std::vector<Batch> batches;
  std::size_t room_bytes = kBatchBytes;
  for (auto& [id, watch] : stream->watches) {
    const bool keeps_up = watch.through >= ring_.after() && watch.through < ring_.through();
    if (!keeps_up || room_bytes == 0) continue;
    if (!ring_.has_news(*watch.group, watch.through)) {
      watch.through = ring_.through();
      continue;
    }
    Batch batch = collect(id, watch, ring_, *watch.group, room_bytes);
    if (!batch.changes.empty() || !batch.end.is_ok()) batches.push_back(std::move(batch));
  }
  // An empty batch lets the loop serve others before the search goes on.
  const bool sends = !batches.empty() || (room_bytes == 0 && !stream->polls());
  stream->owes_history = oldest.has_value() && sends;
  if (sends) return send(stream, batches);
  if (oldest) catch_up(stream, *oldest);
}

/// Reads the next part of the history, for the watches of this stream that need older changes than
/// the ring has.
void WatchHub::catch_up(const StreamPtr& stream, Revision after) {
  stream->catching = true;
  ChangesPull asked{.after = after, .bytes = kBatchBytes};
  for (auto& [id, watch] : stream->watches) {
    watch.pulls_previous = watch.previous && watch.through < ring_.after();
    if (watch.pulls_previous) asked.ranges.push_back(watch.range);
  }
  asked.previous = !asked.ranges.empty();
  ask(std::move(asked),
      [this, stream, after](PulledChanges pulled) { caught_up(stream, after, std::move(pulled)); });
}

/// Sends the watches what they need from the part that was read. If it was compacted, those that
/// needed its beginning end. What the others need may still be there.
void WatchHub::caught_up(const StreamPtr& stream, Revision after, PulledChanges pulled) {
  stream->catching = false;
  if (!streams_.contains(stream->number) || end_forbidden(stream)) return;
  const Status status = pulled.changes.status();
  WatchRing part(SIZE_MAX);
  part.restart(after);
  if (status.is_ok()) part.add(std::move(pulled.changes).value());
  std::vector<Batch> batches;
  std::size_t room_bytes = kBatchBytes;
  for (auto& [id, watch] : stream->watches) {
    if (!status.is_ok()) {
      if (watch.through > after) continue;
      Batch batch{.watch = id, .previous = watch.told, .revision = watch.told};
      batch.end = status;
      batch.resume = pulled.position.compacted.next();
      batches.push_back(std::move(batch));
    } else if ((watch.pulls_previous || !watch.previous) && watch.through >= after &&
               watch.through < part.through() && room_bytes > 0) {
      Batch batch = collect(id, watch, part, *part.group(watch.range), room_bytes);
      if (!batch.changes.empty() || !batch.end.is_ok()) batches.push_back(std::move(batch));
    }
  }
  if (!batches.empty()) return send(stream, batches);
  // A long search without a result must still show that this member lives.
  if (stream->wants_mark(base::boot_ms())) return mark(stream);
  feed(stream);
}

/// Tells each watch up to where nothing is missing.
void WatchHub::mark(const StreamPtr& stream) {
  stream->marked_ms = base::boot_ms();
  std::vector<Batch> marks;
  for (auto& [id, watch] : stream->watches) {
    if (watch.told == watch.through) continue;
    marks.push_back({.watch = id, .previous = watch.told, .revision = watch.through});
  }
  send(stream, marks);
}

/// Notes what each watch is told, removes the watches that end with it, and sends it.
void WatchHub::send(const StreamPtr& stream, const std::vector<Batch>& batches) {
  for (const Batch& batch : batches) {
    const auto at = stream->watches.find(batch.watch);
    if (at == stream->watches.end()) continue;
    at->second.told = batch.revision;
    if (!batch.end.is_ok()) {
      stream->watches.erase(at);
      --watches_;
    }
  }
  stream->tell(*this, batches);
}

// ---- Time ----

void WatchHub::tick(std::uint64_t now_ms) {
  if (streams_.empty()) return shares_.clear();
  pull_tail(now_ms);
  const Status admitted = admit();
  const RightsBoard::Copy rights = shared_.rights.read();
  for (const auto& [number, stream] : std::map(streams_)) {
    const Status status = admitted.is_ok() ? stream->overdue(now_ms) : admitted;
    if (!status.is_ok()) {
      end(stream, status);
    } else if (!stream->busy && !stream->catching &&
               (stream->rights == rights || !end_forbidden(stream)) && stream->wants_mark(now_ms)) {
      mark(stream);
    }
  }
}

/// Ends a stream, and tells its client why, and where each of its watches can go on.
void WatchHub::end(const StreamPtr& stream, const Status& why) {
  std::vector<Batch> ends;
  for (const auto& [id, watch] : stream->watches) {
    ends.push_back({.watch = id, .previous = watch.told, .revision = watch.told});
    ends.back().end = why;
    ends.back().resume = watch.told.next();
  }
  // A call of events() must be answered even if its watch has not begun.
  if (ends.empty() && stream->polls()) ends.emplace_back().end = why;
  stream->tell_last(*this, ends);
  drop(stream->number);
}

}  // namespace server

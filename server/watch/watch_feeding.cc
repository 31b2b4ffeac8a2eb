// How a WatchHub (watch_hub.h) reads changes, and feeds its watches with them. Door thread.
#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "kv/size.h"
#include "server/watch/watch_stream.h"

namespace server {

using base::Code;
using base::Status;
using kv::Revision;

namespace {

/// What a look at one change takes of the room in a batch, whether the change is sent or not.
constexpr std::size_t kLookBytes = 2;
/// As many connections as the etcd port takes hold a part of its memory with batches of this size.
constexpr std::size_t kLittleBytes = 16 << 10;
/// So many watches get their mark in one message.
constexpr std::size_t kMaxMarks = 4096;
/// Reads of the history run on the apply thread, and each may hold a large revision.
constexpr std::size_t kMaxCatchUps = 2;
/// So much is read again for previous values that a recent part lacks. A quiet watch needs few.
constexpr std::size_t kRereadBytes = 32 << 10;
/// The etcd port encodes each batch as it gets it. One large value for hundreds of streams takes
/// seconds, above all as JSON. So it gets this much time in a tick, and other calls go in between.
constexpr std::uint64_t kSendUs = 20'000;
/// Each stream of the client port gets a copy of its batch, which the door counts only once it is
/// in the socket. So these get this much in a tick.
constexpr std::size_t kSendBytes = 16 << 20;

}  // namespace

// ---- Reading ----

void WatchHub::ask(ChangesPull pull, std::function<void(PulledChanges)> then) {
  pull.id = next_id_++;
  pulls_.emplace(pull.id, std::move(then));
  pull_(pull);
}

void WatchHub::pulled(PulledChanges pulled) {
  const auto at = pulls_.find(pulled.id);
  if (at == pulls_.end()) return;
  compacted_ = std::max(compacted_, pulled.position.compacted);
  const auto then = std::move(at->second);
  pulls_.erase(at);
  if (pulled.position.applied > position_.applied) position_ = pulled.position;
  then(std::move(pulled));
}

/// Asks the apply thread for the changes after those in the ring. The answer comes once there are
/// any. So one pull is always under way while anybody watches.
void WatchHub::pull_tail(std::uint64_t now_ms) {
  if (tail_asked_ || !ring_runs_) return;
  tail_was_paced_ = now_ms >= tail_asked_ms_ + kTailEveryMs;
  if (!tail_was_paced_ && prompt_tails_ == 0) return;
  if (!tail_was_paced_) --prompt_tails_;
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
    restart_ring(pulled.position.revision);  // compacted; feed() tells the watches that this hits
  } else {
    const Revision before = ring_.through();
    if (tail_was_paced_ && pulled.position.revision <= before + 2) prompt_tails_ = kPromptTails;
    std::set<StreamPtr> woken;
    for (const WatchRing::GroupPtr& group : ring_.add(std::move(pulled.changes).value())) {
      for (const auto& [number, id] : group->watches)
        wake(**woken.insert(streams_.at(number)).first, id, before);
    }
    for (const StreamPtr& stream : woken) feed(stream);
  }
  if (ring_.through() < pulled.position.revision) tail_asked_ms_ = 0;  // more is there already
  pull_tail(base::boot_ms());
}

void WatchHub::restart_ring(Revision at) {
  for (const auto& [number, stream] : streams_) {
    for (const auto& [id, watch] : stream->watches) wake(*stream, id, ring_.through());
    if (stream->watches.empty()) continue;
    tasks_.add(kj::evalLater([this, woken = stream] { feed(woken); }));
  }
  ring_.restart(at);
}

// ---- Feeding ----

/// All changes up to this revision were told to the watch, or do not concern it.
Revision WatchHub::through(const Stream& stream, std::uint64_t id) const {
  const Revision own = stream.watches.at(id).through;
  return stream.awake.contains(id) ? own : std::max(own, ring_.through());
}

/// The watch may have news above the revision `through`.
void WatchHub::wake(Stream& stream, std::uint64_t id, Revision through) {
  if (!stream.awake.insert(id).second) return;
  Watch& watch = stream.watches.at(id);
  watch.through = std::max(watch.through, through);
  watch.pulls_previous = false;
  stream.floor = std::min(stream.floor, watch.through);
}

/// Collects what one watch is told next, from its group in the ring or in a part of the history. It
/// takes whole revisions until `room_bytes` are used up. It stops before one that is too large for
/// a message. Without `has_previous`, `ring` was read for others, and it also stops where that has
/// left out a previous value.
WatchHub::Batch WatchHub::collect(Stream& stream, std::uint64_t id, Watch& watch,
                                  const WatchRing& ring, WatchRing::Group& group, bool has_previous,
                                  std::size_t& room_bytes) {
  Batch batch{.watch = id, .previous = watch.told};
  if (watch.previous) batch.with_previous_above = watch.compacted;
  Revision through = ring.through();
  std::size_t bytes = 0;
  std::size_t revision_bytes = 0;
  Revision stop;
  bool is_too_large = false;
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
    is_too_large = revision_bytes > kRevisionBytes && !stream.takes_any_size();
    const bool replaces = change.event.deleted || change.event.item.version != 1;
    if (is_too_large || (watch.previous && !has_previous && replaces && !change.previous)) {
      stop = revision;
      return false;
    }
    batch.changes.push_back(&change);
    return true;
  };
  const std::size_t looks = ring.visit(group, watch.through, take);
  if (stop) {
    while (!batch.changes.empty() && batch.changes.back()->event.item.modify_revision == stop)
      batch.changes.pop_back();
    through = Revision(stop.value - 1);
    if (!is_too_large) {
      stream.source = Stream::Source::kOwnRead;
    } else if (watch.fragments && !stream.polls()) {
      stream.fragmented.try_emplace(id);
    } else {
      batch.end = Status(Code::kTooLarge, "revision " + std::to_string(stop.value) +
                                              " changes more than one message can hold");
      batch.resume = stop.next();
    }
  }
  watch.through = batch.revision = through;
  room_bytes -= std::min(room_bytes, bytes + looks * kLookBytes);
  return batch;
}

/// Sends the stream what it was not told yet, unless its client still has a batch to take. Watches
/// that keep up, and those that need older changes than the ring has, take turns. So none waits
/// until a long history was read, or until nobody writes any more.
void WatchHub::feed(const StreamPtr& stream) {
  if (!stream->is_ready() || !ring_runs_ || end_forbidden(stream)) return;
  if (must_wait(*stream)) {
    if (!std::exchange(stream->is_deferred, true)) deferred_.push_back(stream);
    return wants_tick_();
  }
  if (!stream->polls() && stream->wants_mark(base::boot_ms())) return mark(stream);
  if (!stream->fragmented.empty()) return pull_fragment(stream);
  if (stream->floor < ring_.after()) {
    stream->floor = ring_.through();
    for (const std::uint64_t id : stream->awake)
      stream->floor = std::min(stream->floor, stream->watches.at(id).through);
  }
  std::optional<Revision> oldest;  // from where the history must be read; unset: the ring suffices
  if (stream->floor < ring_.after()) oldest = stream->floor;
  if (oldest && std::exchange(stream->turn, Stream::Turn::kRing) == Stream::Turn::kHistory)
    return catch_up(stream, *oldest);
  std::vector<Batch> batches;
  std::size_t room_bytes = kBatchBytes;
  std::set<std::uint64_t>& awake = stream->awake;
  auto at = awake.lower_bound(stream->next_fed);
  for (std::size_t left = awake.size(); left > 0 && room_bytes > 0; --left) {
    if (at == awake.end()) at = awake.begin();
    const std::uint64_t id = *at++;
    stream->next_fed = id + 1;
    Watch& watch = stream->watches.at(id);
    if (watch.through < ring_.after()) continue;
    if (ring_.has_news(*watch.group, watch.through)) {
      Batch batch = collect(*stream, id, watch, ring_, *watch.group, true, room_bytes);
      if (!batch.changes.empty() || !batch.end.is_ok()) batches.push_back(std::move(batch));
      if (watch.through < ring_.through()) continue;
    }
    awake.erase(id);
  }
  // An empty batch lets the loop serve others before the search goes on.
  const bool sends = !batches.empty() || (room_bytes == 0 && !stream->polls());
  stream->turn = oldest && sends ? Stream::Turn::kHistory : Stream::Turn::kRing;
  if (sends) return send(stream, batches);
  if (!stream->fragmented.empty()) return pull_fragment(stream);
  if (oldest) catch_up(stream, *oldest);
}

bool WatchHub::must_wait(const Stream& stream) const {
  if (timed_.contains(stream.number)) return sent_bytes_ >= kSendBytes && !has_little_news(stream);
  if (sent_us_ >= kSendUs) return true;
  return !stream.has_room(/*for_little=*/false) &&
         !(stream.has_room(/*for_little=*/true) && has_little_news(stream));
}

/// Such a stream does not wait for the large batches of others.
bool WatchHub::has_little_news(const Stream& stream) const {
  std::size_t bytes = 0;
  for (const std::uint64_t id : stream.awake) {
    const Watch& watch = stream.watches.at(id);
    if (watch.through < ring_.after()) return false;
    ring_.visit(*watch.group, watch.through, [&bytes](const kv::Change& change) {
      bytes += change.size_bytes();
      return bytes <= kLittleBytes;
    });
    if (bytes > kLittleBytes) return false;
  }
  return true;
}

void WatchHub::feed_deferred() {
  for (std::size_t left = deferred_.size(); left > 0 && sent_us_ < kSendUs; --left) {
    const StreamPtr stream = std::move(deferred_.front());
    deferred_.pop_front();
    stream->is_deferred = false;
    if (streams_.contains(stream->number)) feed(stream);
  }
}

/// Reads the next part of the history, for the watches of this stream that need older changes than
/// the ring has.
void WatchHub::catch_up(const StreamPtr& stream, Revision after) {
  stream->state = Stream::State::kReading;
  const std::shared_ptr<WatchRing> recent = recent_.find(after, base::boot_ms());
  const bool reads = recent == nullptr || stream->source == Stream::Source::kOwnRead;
  const bool has_turn = reads && catch_ups_ < kMaxCatchUps;
  ChangesPull asked{.after = after, .bytes = recent == nullptr ? kBatchBytes : kRereadBytes};
  for (const std::uint64_t id : stream->awake) {
    Watch& watch = stream->watches.at(id);
    watch.pulls_previous = has_turn && watch.previous && watch.through < ring_.after();
    if (watch.pulls_previous) asked.ranges.push_back(watch.range);
  }
  // By way of the apply thread, so that the door serves its sockets between two parts.
  if (!reads)
    return ask({},
               [this, stream, recent](const PulledChanges&) { feed_from(*recent, stream, {}); });
  if (!has_turn) return behind_.push_back(stream);
  ++catch_ups_;
  stream->source = Stream::Source::kAnyRead;
  asked.previous = !asked.ranges.empty();
  ask(std::move(asked),
      [this, stream, after](PulledChanges pulled) { caught_up(stream, after, std::move(pulled)); });
}

/// The streams that have waited come first, so that one of them gets the next turn.
void WatchHub::caught_up(const StreamPtr& stream, Revision after, PulledChanges pulled) {
  --catch_ups_;
  const Status status = pulled.changes.status();
  const auto part = std::make_shared<WatchRing>(SIZE_MAX);
  part->restart(after);
  if (status.is_ok()) part->add(std::move(pulled.changes).value());
  recent_.keep(part, base::boot_ms());
  for (const StreamPtr& each : std::exchange(behind_, {})) feed_from(*part, each, Status::ok());
  feed_from(*part, stream, status);
}

/// Sends the watches what they need from a part of the history. If it was compacted, those that
/// needed its beginning end. What the others need may still be there.
void WatchHub::feed_from(WatchRing& part, const StreamPtr& stream, const Status& status) {
  stream->end_reading();
  if (!streams_.contains(stream->number) || end_forbidden(stream)) return;
  if (must_wait(*stream) || !stream->fragmented.empty()) return feed(stream);
  const Revision after = part.after();
  std::vector<Batch> batches;
  std::size_t room_bytes = kBatchBytes;
  for (const std::uint64_t id : stream->awake) {
    Watch& watch = stream->watches.at(id);
    if (!status.is_ok()) {
      if (watch.through > after) continue;
      Batch batch{.watch = id, .previous = watch.told, .revision = watch.told};
      batch.end = status;
      batch.resume = compacted_.next();
      batches.push_back(std::move(batch));
    } else if (watch.through >= after && watch.through < part.through() && room_bytes > 0) {
      Batch batch = collect(*stream, id, watch, part, *part.group(watch.range),
                            watch.pulls_previous, room_bytes);
      if (!batch.changes.empty() || !batch.end.is_ok()) batches.push_back(std::move(batch));
    }
  }
  if (!batches.empty()) return send(stream, batches);
  // A long search without a result must still show that this member lives.
  if (stream->wants_mark(base::boot_ms())) return mark(stream);
  feed(stream);
}

/// Reads the next fragment of a large revision. It takes turns with the other reads of the history.
void WatchHub::pull_fragment(const StreamPtr& stream) {
  stream->state = Stream::State::kReading;
  for (const std::uint64_t id : stream->awake) stream->watches.at(id).pulls_previous = false;
  if (catch_ups_ >= kMaxCatchUps) return behind_.push_back(stream);
  ++catch_ups_;
  const auto& [id, reached] = *stream->fragmented.begin();
  const Watch& watch = stream->watches.at(id);
  ask({.after = watch.through,
       .previous = watch.previous && reached.previous_bytes < kv::kPreviousBytes,
       .bytes = kBatchBytes,
       .ranges = {watch.range},
       .fragment_from = reached.next_sub_index},
      [this, stream, watch_id = id](PulledChanges pulled) {
        --catch_ups_;
        for (const StreamPtr& each : std::exchange(behind_, {})) {
          each->end_reading();
          if (streams_.contains(each->number)) feed(each);
        }
        fragment_pulled(stream, watch_id, std::move(pulled));
      });
}

void WatchHub::fragment_pulled(const StreamPtr& stream, std::uint64_t id, PulledChanges pulled) {
  stream->end_reading();
  if (!streams_.contains(stream->number) || end_forbidden(stream)) return;
  const auto at = stream->fragmented.find(id);
  if (at == stream->fragmented.end()) return feed(stream);  // the watch was cancelled
  Watch& watch = stream->watches.at(id);
  Batch batch{.watch = id, .previous = watch.told, .revision = watch.told};
  if (!pulled.changes.is_ok()) {
    batch.end = pulled.changes.status();
    batch.resume = compacted_.next();
    return send(stream, {batch});
  }
  if (watch.previous) batch.with_previous_above = watch.compacted;
  for (const kv::Change& change : pulled.changes->changes) {
    at->second.next_sub_index = change.event.sub_index + 1;
    if (!watch.wants(change) || !kv::contains(watch.range, change.event.item.key)) continue;
    if (change.previous) at->second.previous_bytes += kv::size_bytes(*change.previous);
    batch.changes.push_back(&change);
  }
  batch.fragment = pulled.changes->through == watch.through;
  if (!batch.fragment) {
    batch.revision = watch.through = pulled.changes->through;
    stream->fragmented.erase(at);
  }
  send(stream, {batch});
}

/// Tells each watch up to where nothing is missing.
void WatchHub::mark(const StreamPtr& stream) {
  std::vector<Batch> marks;
  auto at = stream->watches.lower_bound(stream->next_marked);
  for (; at != stream->watches.end() && marks.size() < kMaxMarks; ++at) {
    const auto& [id, watch] = *at;
    const Revision reached = through(*stream, id);
    if (watch.told != reached)
      marks.push_back({.watch = id, .previous = watch.told, .revision = reached});
  }
  const bool is_last = at == stream->watches.end();
  stream->next_marked = is_last ? 0 : at->first;
  if (is_last) stream->marked_ms = base::boot_ms();
  send(stream, marks);
}

/// Notes what each watch is told, removes the watches that end with it, and sends it.
void WatchHub::send(const StreamPtr& stream, const std::vector<Batch>& batches) {
  const bool is_copied = timed_.contains(stream->number);
  for (const Batch& batch : batches) {
    for (std::size_t i = 0; is_copied && i < batch.changes.size(); ++i)
      sent_bytes_ += batch.changes[i]->size_bytes();
    const auto at = stream->watches.find(batch.watch);
    if (at == stream->watches.end()) continue;
    at->second.told = batch.revision;
    if (!batch.end.is_ok()) remove(*stream, batch.watch);
  }
  const std::uint64_t began_us = base::boot_us();
  stream->tell(*this, batches);
  sent_us_ += base::boot_us() - began_us;
}

/// The hub keeps the promise, not the stream: when the promise resolves, it sends the next batch or
/// removes the stream.
void WatchHub::await_taking(Stream& stream, kj::Promise<void> taken) {
  stream.state = Stream::State::kSending;
  stream.told_ms = base::boot_ms();
  auto go_on = [this, number = stream.number] {
    const auto at = streams_.find(number);
    if (at == streams_.end()) return;
    const StreamPtr again = at->second;
    again->state = Stream::State::kReady;
    feed(again);
  };
  tasks_.add(
      taken.then(kj::mv(go_on), [this, number = stream.number](kj::Exception&&) { drop(number); }));
}

}  // namespace server

#include "server/watch/watch_stream.h"

#include "base/clock.h"
#include "schema/codec.h"
#include "schema/members_codec.h"
#include "schema/status_codec.h"
#include "server/status/answer_basics.h"

namespace server {

kj::Promise<void> WatchHub::Push::take(WatchHub& hub, const std::vector<Batch>& batches) {
  auto request = receiver_.takeRequest();
  schema::write(header_of(hub.shared_, hub.position_), request.initHeader());
  auto to = request.initBatches(static_cast<unsigned>(batches.size()));
  for (unsigned i = 0; i < to.size(); ++i) hub.write(batches[i], to[i]);
  return request.send().ignoreResult();
}

void WatchHub::Push::tell(WatchHub& hub, const std::vector<Batch>& batches) {
  hub.await_taking(*this, kj::evalNow([&] { return take(hub, batches); }));
}

void WatchHub::Push::tell_last(WatchHub& hub, const std::vector<Batch>& batches) {
  hub.tasks_.add(kj::evalNow([&] { return take(hub, batches); }));
}

base::Status WatchHub::Push::overdue(std::uint64_t now_ms) const {
  if (state != State::kSending || now_ms < told_ms + kStallMs) return base::Status::ok();
  return {base::Code::kLagging,
          "what was sent was not taken for " + std::to_string(kStallMs / 1000) + " s"};
}

void WatchHub::Poll::tell(WatchHub& hub, const std::vector<Batch>& batches) {
  if (std::exchange(state, State::kSending) == State::kSending) return;
  Batch mark;
  if (batches.empty()) {
    CHECK(!watches.empty(), "only a watch that has begun knows that nothing has changed");
    mark.previous = mark.revision = hub.through(*this, watches.begin()->first);
  }
  call_.answer([&](schema::Holdfast::EventsResults::Builder to) {
    schema::write(header_of(hub.shared_, hub.position_), to.initHeader());
    hub.write(batches.empty() ? mark : batches.front(), to.initBatch());
  });
  hub.drop(number);
}

/// The apply thread is asked before the watch begins, and for old changes. If it is busy, its
/// answer may come long after the client's time.
base::Status WatchHub::Poll::overdue(std::uint64_t now_ms) const {
  if (now_ms < until_ms_ + kPollLateMs) return base::Status::ok();
  return {base::Code::kUnavailable, "this member was too busy to look for changes"};
}

void WatchHub::write(const Batch& batch, schema::WatchBatch::Builder to) {
  to.setWatch(batch.watch);
  to.setPrevious(batch.previous.value);
  to.setRevision(batch.revision.value);
  schema::write_status(batch.end, to);
  to.setResume(batch.resume.value);
  to.setFragment(batch.fragment);
  auto events = to.initEvents(static_cast<unsigned>(batch.changes.size()));
  for (unsigned i = 0; i < events.size(); ++i) {
    const kv::Change& change = *batch.changes[i];
    schema::write(change.event, events[i].initEvent());
    if (!batch.with_previous_above || !change.previous) continue;
    if (change.event.item.modify_revision <= *batch.with_previous_above) continue;
    events[i].setHasPrevious(true);
    schema::write(*change.previous, events[i].initPrevious());
  }
  sent_events_ += batch.changes.size();
}

}  // namespace server

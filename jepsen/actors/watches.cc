#include "jepsen/actors/watches.h"

#include <algorithm>

#include "jepsen/history/history.h"

namespace jepsen {

Watches::Watches(Harness& harness, Api& api, const Workload& workload, std::uint64_t from)
    : harness_(harness),
      workload_(workload),
      revisions_{.first = from},
      feed_(api.open_stream({})) {
  feed_->add({from, false, [this](const client::WatchBatch& batch) { feed(batch); },
              [this](const base::Status& why, base::Revision resume) { lose_feed(why, resume); }});
  if (!has_watches(harness.how.workload)) return;
  const auto add = [&](const std::string& name, const std::string& node, StreamOptions options) {
    watches_.push_back(
        {{harness.recorder, workload, "watch-" + name, node}, api.open_stream(options)});
  };
  for (const std::string& name : api.member_names()) add(name, name, {watches_.size()});
  add("any", "", {});
  while (watches_.size() < harness.how.watchers) add(std::to_string(watches_.size() + 1), "", {});
  for (Watch& watch : watches_) begin(watch, from);
}

void Watches::begin(Watch& watch, std::uint64_t from) {
  watch.log.began(from);
  watch.told = from - 1;
  const auto told = [&watch](const client::WatchBatch& batch) {
    watch.told = batch.revision.value;
    watch.log.told(batch);
  };
  const auto ended = [this, &watch](const base::Status& why, base::Revision resume) {
    if (resume) return begin(watch, resume.value);
    harness_.wrong(watch.log.name(), "a watch ended: " + why.to_string());
  };
  watch.stream->add({from, true, told, ended});
}

/// Others may use an external store, and compact it. The checkers then do without the rest.
void Watches::lose_feed(const base::Status& why, base::Revision resume) {
  is_feed_lost_ = why.code() == base::Code::kCompacted && resume.value > revisions_.fed + 1 &&
                  !harness_.how.external.endpoints.empty();
  if (!is_feed_lost_) return harness_.wrong("feed", "the feed ended: " + why.to_string());
  harness_.recorder.note("feed", "feed-lost",
                         Value::map().set("after", Value::of_count(revisions_.fed)));
}

void Watches::feed(const client::WatchBatch& batch) {
  Value changes = Value::list(), others = Value::list();
  std::uint64_t other = 0;  // the last revision in `others`
  for (const auto& event : batch.events) {
    const std::uint64_t revision = event.event.item.modify_revision.value;
    const auto change = workload_.change(event.event);
    if (event.event.deleted) revisions_.newest_delete = revision;
    if (change) {
      changes.items.push_back(
          Value::list({Value::of_count(revision), change->first, Value::of(change->second)}));
    } else if (revision != other) {
      others.items.push_back(Value::of_count(revision));
      other = revision;
    }
  }
  revisions_.fed = batch.revision.value;
  if (!batch.events.empty()) note_feed(std::move(changes), std::move(others));
}

void Watches::note_feed(Value changes, Value others) {
  Value value = Value::map();
  value.set("end", Value::of_count(revisions_.fed))
      .set("changes", std::move(changes))
      .set("others", std::move(others));
  harness_.recorder.note("feed", "feed", std::move(value));
}

void Watches::reach(std::uint64_t revision) {
  // The checker names a watch that stays behind.
  const auto is_told = [&](const Watch& watch) { return watch.told >= revision; };
  const auto is_fed = [&] { return is_feed_lost_ || revisions_.fed >= revision; };
  (void)harness_.wait_until(
      [&] { return !harness_.goes_on() || (is_fed() && std::ranges::all_of(watches_, is_told)); },
      kPatienceMs);
  for (Watch& watch : watches_) watch.stream = nullptr;
  feed_ = nullptr;
  if (!is_fed())
    harness_.wrong("feed", "it was told of revision " + std::to_string(revisions_.fed) + " of " +
                               std::to_string(revision));
  note_feed(Value::list(), Value::list());
}

}  // namespace jepsen

#include "jepsen/actors/watches.h"

#include <algorithm>

#include "jepsen/history/history.h"

namespace jepsen {
namespace {

Value of(std::uint64_t number) {
  return Value::of(static_cast<std::int64_t>(number));
}

/// What the key held before an event: kAbsent if it did not exist, or "?" if nobody can tell any
/// more.
Value old_of(const client::WatchEvent& event, const Workload& workload) {
  const kv::KeyValue& item = event.event.item;
  if (event.previous) {
    const auto before = workload.change({0, false, *event.previous});
    return before ? Value::of(before->second) : Value::text_of("?");
  }
  const bool created = !event.event.deleted && item.create_revision == item.modify_revision;
  return created ? Value::of(kAbsent) : Value::text_of("?");
}

}  // namespace

Watches::Watches(Harness& harness, Api& api, const Workload& workload, std::uint64_t from)
    : harness_(harness), api_(api), workload_(workload) {
  feed_ = api.watch({std::nullopt, from, false,
                     [this](const client::WatchBatch& batch) { feed(batch); },
                     [this](const base::Status& why, base::Revision) {
                       harness_.wrong("feed", "the feed ended: " + why.to_string());
                     }});
  if (harness.how.workload != "watch" && harness.how.workload != "mixed") return;
  for (const std::string& name : api.member_names())
    watches_.push_back({"watch-" + name, name, watches_.size()});
  watches_.push_back({"watch-any", "", std::nullopt});
  while (watches_.size() < harness.how.watchers)
    watches_.push_back({"watch-" + std::to_string(watches_.size() + 1), "", std::nullopt});
  for (Watch& watch : watches_) begin(watch, from);
}

void Watches::begin(Watch& watch, std::uint64_t from) {
  harness_.recorder.note(watch.name, "watch", Value::map().set("from", of(from)), watch.node);
  watch.told = from - 1;
  const auto ended = [this, &watch](const base::Status& why, base::Revision resume) {
    if (resume) return begin(watch, resume.value);
    harness_.wrong(watch.name, "a watch ended: " + why.to_string());
  };
  subscriptions_.push_back(
      api_.watch({watch.member, from, true,
                  [this, &watch](const client::WatchBatch& batch) { take(watch, batch); }, ended}));
}

void Watches::take(Watch& watch, const client::WatchBatch& batch) {
  watch.told = batch.revision.value;
  Value events = Value::list();
  for (const auto& event : batch.events) {
    const auto change = workload_.change(event.event);
    if (!change) continue;
    events.items.push_back(
        Value::list({of(event.event.item.modify_revision.value), of(event.event.sub_index),
                     change->first, Value::of(change->second), old_of(event, workload_)}));
  }
  Value value = Value::map();
  value.set("previous", of(batch.previous.value)).set("revision", of(batch.revision.value));
  value.set("events", std::move(events));
  harness_.recorder.note(watch.name, "batch", std::move(value), watch.node);
}

void Watches::feed(const client::WatchBatch& batch) {
  Value changes = Value::list(), others = Value::list();
  std::uint64_t other = 0;  // the last revision in `others`
  for (const auto& event : batch.events) {
    const std::uint64_t revision = event.event.item.modify_revision.value;
    const auto change = workload_.change(event.event);
    if (change) {
      changes.items.push_back(
          Value::list({of(revision), change->first, Value::of(change->second)}));
    } else if (revision != other) {
      others.items.push_back(of(revision));
      other = revision;
    }
  }
  fed_ = batch.revision.value;
  if (!batch.events.empty()) note_feed(std::move(changes), std::move(others));
}

void Watches::note_feed(Value changes, Value others) {
  Value value = Value::map();
  value.set("end", of(fed_)).set("changes", std::move(changes)).set("others", std::move(others));
  harness_.recorder.note("feed", "feed", std::move(value));
}

void Watches::reach(std::uint64_t revision) {
  // The checker names a watch that stays behind.
  const auto is_told = [&](const Watch& watch) { return watch.told >= revision; };
  (void)harness_.wait_until(
      [&] {
        return !harness_.goes_on() || (fed_ >= revision && std::ranges::all_of(watches_, is_told));
      },
      kPatienceMs);
  subscriptions_.clear();
  feed_ = nullptr;
  if (fed_ < revision)
    harness_.wrong("feed", "it was told of revision " + std::to_string(fed_) + " of " +
                               std::to_string(revision));
  note_feed(Value::list(), Value::list());
}

}  // namespace jepsen

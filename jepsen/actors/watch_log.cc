#include "jepsen/actors/watch_log.h"

#include "jepsen/history/history.h"

namespace jepsen {
namespace {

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

void WatchLog::began(std::uint64_t from) const {
  recorder_.note(name_, "watch", Value::map().set("from", Value::of_count(from)), node_);
}

void WatchLog::told(const client::WatchBatch& batch) const {
  Value events = Value::list();
  for (const auto& event : batch.events) {
    const auto change = workload_.change(event.event);
    if (!change) continue;
    events.items.push_back(Value::list({Value::of_count(event.event.item.modify_revision.value),
                                        Value::of_count(event.event.sub_index), change->first,
                                        Value::of(change->second), old_of(event, workload_)}));
  }
  Value value = Value::map();
  value.set("previous", Value::of_count(batch.previous.value))
      .set("revision", Value::of_count(batch.revision.value))
      .set("events", std::move(events));
  recorder_.note(name_, "batch", std::move(value), node_);
}

void WatchLog::ended() const {
  recorder_.note(name_, "unwatch", Value::nil(), node_);
}

}  // namespace jepsen

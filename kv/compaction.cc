#include "kv/compaction.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "kv/reading.h"
#include "kv/row.h"

namespace kv {
namespace {

using base::Result;
using base::Status;

/// Adds to `gone` the version that an event has replaced, and the event itself if it is a delete.
Status sweep_event(std::string_view key, std::string_view row, std::vector<Version>& gone,
                   Swept& swept) {
  Version replaced;
  Result<Event> event = decode_event(key, row, &replaced);
  if (!event.is_ok()) return event.status();
  if (event->sub_index == 0) ++swept.revisions;
  if (replaced.revision) gone.push_back(std::move(replaced));
  KeyValue& item = event->item;
  if (event->deleted)
    gone.push_back({std::move(item.key), item.modify_revision, event->sub_index, true});
  return Status::ok();
}

}  // namespace

Result<HybridTime> RetentionRule::time_of(Revision revision, RowReader& rows) {
  if (known_ && known_->first == revision) return known_->second;
  Result<Event> first = event_of(Version{.revision = revision}, rows);
  if (!first.is_ok()) return first.status();
  known_.emplace(revision, first->item.time);
  return first->item.time;
}

Status RetentionRule::advance(RowReader& rows, Position& position) {
  const Retention& keep = position.retention;
  const std::uint64_t kept = position.revision - position.compacted;
  // A sum of the two numbers could overflow: anybody may ask for any number of revisions.
  if (keep.revisions > 0 && kept > keep.revisions &&
      kept - keep.revisions > slack(keep.revisions)) {
    const Revision next(position.revision.value - keep.revisions);
    const Result<HybridTime> time = time_of(next, rows);
    if (!time.is_ok()) return time.status();
    position.compacted = next;
    position.compacted_time = time.value();
  }
  const HybridTime now = position.leap.is_on_trial() ? position.leap.from : position.time;
  if (keep.age_ms == 0 || now.milliseconds() < keep.age_ms) return Status::ok();
  const HybridTime oldest(now.milliseconds() - keep.age_ms, 0);
  for (int step = 0; step < kStepsMax && position.compacted < position.revision; ++step) {
    const Result<HybridTime> time = time_of(position.compacted.next(), rows);
    if (!time.is_ok()) return time.status();
    if (time.value() >= oldest) break;
    position.compacted = position.compacted.next();
    position.compacted_time = time.value();
  }
  return Status::ok();
}

Status Sweeper::load(RowReader& rows) {
  if (place_) return Status::ok();
  const auto row = rows.get(Space::kMeta, kSweptKey);
  if (!row.is_ok()) return row.status();
  const Result<std::string> stored = row.value() ? decode_swept(*row.value()) : std::string();
  if (stored.is_ok()) place_ = stored.value();
  return stored.status();
}

Result<bool> Sweeper::is_whole_after(Revision revision, RowReader& rows) {
  if (Status status = load(rows); !status.is_ok()) return status;
  return *place_ <= history_key(revision.next(), 0);
}

Result<Swept> Sweeper::sweep(Engine& engine, Revision compacted, std::size_t slice_bytes) {
  if (Status status = load(engine); !status.is_ok()) return status;
  const std::string end = history_key(compacted.next(), 0);
  if (*place_ >= end) return Swept();
  ReadBudget budget{.bytes = slice_bytes};
  std::vector<Version> gone;
  std::string next = end;
  Swept swept;
  Status read;
  const auto visit = [&](std::string_view key, std::string_view value) {
    if (!budget.take(key, value)) {
      next = key;
      return false;
    }
    read = sweep_event(key, value, gone, swept);
    return read.is_ok();
  };
  const Status scanned = engine.scan_once(Space::kHistory, *place_, end, visit);
  if (!scanned.is_ok()) return scanned;
  if (!read.is_ok()) return read;
  for (const Version& version : gone) {
    dead_versions_.push_back(version_key(version.key, version.revision));
    size_bytes_ += dead_versions_.back().size() + 2 * sizeof(std::string);
    dead_events_.push_back(history_key(version.revision, version.sub_index));
  }
  swept.more = next != end;
  place_ = std::move(next);
  has_advanced_ = true;
  return swept;
}

Status Sweeper::commit(Engine& engine) {
  if (!std::exchange(has_advanced_, false)) return Status::ok();
  size_bytes_ = 0;
  std::ranges::sort(dead_versions_);
  EngineBatch versions;
  for (std::string& key : std::exchange(dead_versions_, {}))
    versions.remove(Space::kVersions, std::move(key));
  if (Status status = engine.commit(versions); !status.is_ok()) return status;
  return engine.remove_events(std::exchange(dead_events_, {}),
                              {Space::kMeta, std::string(kSweptKey), encode_swept(*place_)});
}

}  // namespace kv

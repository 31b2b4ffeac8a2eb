#include "kv/compaction.h"

#include <string>
#include <utility>
#include <vector>

#include "kv/reading.h"
#include "kv/row.h"

namespace kv {
namespace {

using base::Result;
using base::Status;

/// Removes both rows of a version.
void remove(const Version& version, Overlay& overlay) {
  overlay.remove_version(version.key, version.revision);
  overlay.remove(Space::kHistory, history_key(version.revision, version.sub_index));
}

/// The key of the event with which sweep() goes on; empty: it has never run.
Result<std::string> swept_key(RowReader& rows) {
  const auto row = rows.get(Space::kMeta, kSweptKey);
  if (!row.is_ok()) return row.status();
  return row.value() ? decode_swept(*row.value()) : std::string();
}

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

Result<bool> is_whole_after(Revision revision, RowReader& rows) {
  const Result<std::string> swept = swept_key(rows);
  if (!swept.is_ok()) return swept.status();
  return swept.value() <= history_key(revision.next(), 0);
}

Result<Swept> sweep(Overlay& overlay, Revision compacted, std::size_t slice_bytes) {
  const Result<std::string> begin = swept_key(overlay);
  if (!begin.is_ok()) return begin.status();
  const std::string end = history_key(compacted.next(), 0);
  if (begin.value() >= end) return Swept();
  ReadBudget budget{.bytes = slice_bytes};
  std::vector<Version> gone;  // a scan must not change what it reads
  std::string next = end;
  Swept swept;
  Status read;
  const Status scanned = overlay.scan(Space::kHistory, begin.value(), end,
                                      [&](std::string_view key, std::string_view value) {
                                        if (!budget.take(key, value)) {
                                          next = key;
                                          return false;
                                        }
                                        read = sweep_event(key, value, gone, swept);
                                        return read.is_ok();
                                      });
  if (!scanned.is_ok()) return scanned;
  if (!read.is_ok()) return read;
  for (const Version& version : gone) remove(version, overlay);
  overlay.put(Space::kMeta, std::string(kSweptKey), encode_swept(next));
  swept.more = next != end;
  return swept;
}

}  // namespace kv

#include "kv/reading.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "kv/choose.h"
#include "kv/leases.h"
#include "kv/size.h"

namespace kv {
namespace {

using base::Code;
using base::Result;
using base::Status;

constexpr std::size_t kUsersBytes = 4 << 20;  // more than a message holds
/// A seek costs about as much as a walk over so many rows.
constexpr int kRowsOfASeek = 16;

/// The newest revision whose timestamp is not above `time`, and that timestamp. This is a binary
/// search: the history has every revision above past.compacted, and their timestamps never go back.
Result<std::pair<Revision, HybridTime>> revision_at(HybridTime time, const Past& past,
                                                    RowReader& rows) {
  std::pair low(past.compacted, past.compacted_time);
  Revision high = past.revision;
  while (low.first < high) {
    const Revision middle(high.value - (high.value - low.first.value) / 2);
    const std::string key = history_key(middle, 0);
    auto row = rows.get(Space::kHistory, key);
    if (!row.is_ok()) return row.status();
    if (!row.value()) return Status(Code::kCorrupt, "the history lacks a revision");
    auto event = decode_event(key, *row.value());
    if (!event.is_ok()) return event.status();
    if (event->item.time <= time) {
      low = {middle, event->item.time};
    } else {
      high = Revision(middle.value - 1);
    }
  }
  return low;
}

Result<std::string> event_row(const std::string& key, RowReader& rows) {
  auto row = rows.get(Space::kHistory, key);
  if (!row.is_ok()) return row.status();
  if (!row.value()) return Status(Code::kCorrupt, "a version without its event");
  return std::move(*row.value());
}

Status compacted(const Past& past) {
  return Status(Code::kCompacted,
                "the oldest revision that can be read is " + std::to_string(past.compacted.value));
}

}  // namespace

bool ReplyRoom::take(const KeyValue& item) {
  return take_bytes(size_bytes(item));
}

bool ReplyRoom::take_bytes(std::size_t size_bytes) {
  if (taken_bytes_ > 0 && taken_bytes_ + size_bytes > limit_bytes_) return false;
  taken_bytes_ += size_bytes;
  return true;
}

bool ReadBudget::take(std::string_view key, std::string_view value, bool on_all_members) {
  if (replicated && !on_all_members) return true;
  if (moved && (bytes == 0 || (on_all_members && rows == 0))) return false;
  if (moved && is_late && is_late()) return false;
  moved = true;
  spend(key.size() + value.size() + kItemBytes);
  if (on_all_members) rows -= std::min<std::uint64_t>(rows, 1);
  return true;
}

void ReadBudget::spend(std::size_t size_bytes) {
  bytes -= std::min<std::uint64_t>(bytes, size_bytes);
}

Past past_of(const Position& position) {
  return {position.compacted, position.compacted_time, position.revision, position.time,
          position.wrong_times};
}

Result<TimeSpan> distrusted_span(const Distrust& told, const Past& past, RowReader& rows) {
  const auto [after, through] = told.span;
  const TimeSpan span{after, std::min(through, past.time)};
  if (told.kind == Distrust::Kind::kAhead) return span;
  if (told.kind == Distrust::Kind::kBehind) {
    const std::uint64_t slack = HybridTime(WrongTimes::kSlackMs, 0).value;
    const auto last =
        revision_at(HybridTime(through.value - std::min(through.value, slack)), past, rows);
    if (!last.is_ok()) return last.status();
    return last->second > after ? span : TimeSpan();
  }
  const auto last = revision_at(through, past, rows);
  if (!last.is_ok()) return last.status();
  const HybridTime right = last->first == past.revision ? through : std::min(last->second, through);
  return TimeSpan{std::max(right, after), past.time};
}

Result<Revision> revision_to_read(const RangeOperation& operation, const Past& past,
                                  RowReader& rows) {
  if (operation.time != HybridTime()) {
    if (operation.time > past.time)
      return Status(Code::kFutureRevision,
                    "the time of the state is " + std::to_string(past.time.milliseconds()) + " ms");
    if (operation.time < past.compacted_time) return compacted(past);
    if (Status status = past.wrong_times.check(operation.time); !status.is_ok()) return status;
    const auto found = revision_at(operation.time, past, rows);
    if (!found.is_ok()) return found.status();
    return found->first;
  }
  if (!operation.revision) return Revision();
  if (operation.revision > past.revision)
    return Status(Code::kFutureRevision,
                  "the newest revision is " + std::to_string(past.revision.value));
  if (operation.revision < past.compacted) return compacted(past);
  return operation.revision;
}

Result<Revision> revision_of_read(const RangeOperation& operation, const Past& past,
                                  RowReader& rows) {
  Result<Revision> at = revision_to_read(operation, past, rows);
  if (at.is_ok() && at.value() == past.revision) return Revision();
  return at;
}

Result<KeyValue> latest_item(std::string_view key, std::string_view row, Wanted wanted,
                             RowReader& rows, ReadBudget* budget, Version* version) {
  const Result<LatestRow> latest = decode_latest(row);
  if (!latest.is_ok()) return latest.status();
  KeyValue item = item_of(key, latest->metadata, version);
  item.time = latest->time;
  if (wanted == Wanted::kMetadata) return item;
  item.value = latest->value;
  if (!latest->is_reference()) return item;
  Result<std::string> event =
      event_row(history_key(item.modify_revision, latest->metadata.sub_index), rows);
  if (!event.is_ok()) return event.status();
  const std::string_view head = event_head(event.value(), key);
  if (event->size() != head.size() + latest->value_bytes || !head.ends_with(key))
    return Status(Code::kCorrupt, "a key refers to an event that does not hold its value");
  if (budget != nullptr) budget->spend(latest->value_bytes);
  item.value = std::move(event->erase(0, head.size()));
  return item;
}

Result<Event> event_of(const Version& version, RowReader& rows) {
  const std::string key = history_key(version.revision, version.sub_index);
  const Result<std::string> row = event_row(key, rows);
  if (!row.is_ok()) return row.status();
  return decode_event(key, row.value());
}

Status scan_skipping(RowReader& rows, Space space, const std::string& wanted, std::string_view end,
                     ReadBudget& budget,
                     const std::function<bool(std::string_view, std::string_view)>& visit) {
  for (;;) {
    int passed = 0;
    // NOLINTNEXTLINE(performance-unnecessary-copy-initialization): `visit` changes `wanted`
    const std::string begin = wanted;
    const Status scanned =
        rows.scan(space, begin, end, [&](std::string_view key, std::string_view value) {
          if (key < wanted) {
            (void)budget.take(key, value, false);
            return ++passed < kRowsOfASeek;
          }
          passed = 0;
          return visit(key, value);
        });
    if (!scanned.is_ok() || passed < kRowsOfASeek) return scanned;
    if (!end.empty() && wanted >= end) return scanned;
  }
}

// ---- One range ----

void RangeScan::skip_other_versions() {
  skips_ = true;
  if (at_) next_ = version_key(operation_.range.begin, at_);
}

Status RangeScan::advance(RowReader& rows, ReadBudget& budget) {
  const KeyRange& range = operation_.range;
  const bool empty = !range.end.empty() && range.end != kToTheEnd && range.begin >= range.end;
  if (empty) {
    done_ = true;
    return Status::ok();
  }
  return at_ ? advance_versions(rows, budget) : advance_latest(rows, budget);
}

RangeResult RangeScan::take() {
  CHECK(done_);
  result_.more = !operation_.count_only && result_.count > result_.items.size();
  if (operation_.uncounted) result_.count = result_.items.size();
  return std::move(result_);
}

/// Counts a key. Returns whether it is also to be returned.
bool RangeScan::wants_item() {
  ++result_.count;
  full_ = full_ || (operation_.limit > 0 && result_.items.size() == operation_.limit);
  return !full_;
}

void RangeScan::add(KeyValue item, std::size_t value_bytes) {
  full_ = !room_.take(item);
  if (full_) return;
  result_.items.push_back(std::move(item));
  if (sizes_ != nullptr) sizes_->push_back(value_bytes);
}

Status RangeScan::add_latest(std::string_view key, std::string_view row, RowReader& rows,
                             ReadBudget& budget) {
  const Wanted wanted = wants_values() ? Wanted::kEverything : Wanted::kMetadata;
  Result<KeyValue> item = latest_item(key, row, wanted, rows, &budget);
  if (!item.is_ok()) return item.status();
  add(std::move(item).value(), sizes_ != nullptr ? decode_latest(row)->value_bytes : 0);
  return Status::ok();
}

Status RangeScan::advance_latest(RowReader& rows, ReadBudget& budget) {
  const KeyRange& range = operation_.range;
  if (range.end.empty()) {
    auto row = rows.get(Space::kLatest, range.begin);
    if (!row.is_ok()) return row.status();
    if (row.value() && !budget.take(range.begin, *row.value())) return Status::ok();
    done_ = true;
    if (!row.value() || !wants_item()) return Status::ok();
    return add_latest(range.begin, *row.value(), rows, budget);
  }
  const std::string begin = next_ ? *std::exchange(next_, std::nullopt) : range.begin;
  const std::string_view end = range.end == kToTheEnd ? std::string_view() : range.end;
  Status added;
  const Status scanned =
      rows.scan(Space::kLatest, begin, end, [&](std::string_view key, std::string_view row) {
        if (!budget.take(key, row)) {
          next_ = key;
          return false;
        }
        if (wants_item()) added = add_latest(key, row, rows, budget);
        return added.is_ok() && !is_enough();
      });
  done_ = !next_;
  return scanned.is_ok() ? added : scanned;
}

Status RangeScan::advance_versions(RowReader& rows, ReadBudget& budget) {
  const KeyRange& range = operation_.range;
  std::string wanted = next_ ? *std::exchange(next_, std::nullopt) : versions_begin(range.begin);
  std::string end;
  if (range.end.empty()) {
    end = versions_end(range.begin);
  } else if (range.end != kToTheEnd) {
    end = versions_begin(range.end);
  }
  Status added;
  const Status scanned = scan_skipping(
      rows, Space::kVersions, wanted, end, budget, [&](std::string_view key, std::string_view row) {
        const Result<VersionRow> version = decode_version_row(key, row);
        if (!version.is_ok()) {
          added = version.status();
          return false;
        }
        if (!budget.take(key, row, is_on_all_members(version.value()))) {
          next_ = key;
          return false;
        }
        // The versions of a key come newest first. The first one that is not above `at_` is what
        // the key held at that revision.
        if (version->revision <= at_ && decided_ != version->begin) {
          decided_ = version->begin;
          if (!version->deleted && wants_item()) {
            const Result<Version> whole = decode_version(key, row);
            added = whole.is_ok() ? add_version(whole.value(), rows, budget) : whole.status();
          }
        }
        if (!added.is_ok() || is_enough()) return false;
        if (!skips_) return true;
        version->revision > at_ ? version->key_at(at_, wanted) : version->end(wanted);
        return end.empty() || wanted < end;
      });
  done_ = !next_;
  return scanned.is_ok() ? added : scanned;
}

/// Up to the compacted revision, sweep() leaves only the newest version of a key, and not even that
/// if it is a delete. Each member sweeps when it has time. If the other rows counted for the limit
/// of a write, one member would refuse a write that another one runs.
bool RangeScan::is_on_all_members(const VersionRow& version) const {
  return version.revision > compacted_ || (decided_ != version.begin && !version.deleted);
}

Status RangeScan::add_version(const Version& version, RowReader& rows, ReadBudget& budget) {
  // Most keys have not changed since. Their rows in kLatest tell all but a large value.
  if (!wants_values() && !budget.replicated) {
    const auto row = rows.get(Space::kLatest, version.key);
    if (!row.is_ok()) return row.status();
    if (row.value()) {
      const Result<LatestRow> latest = decode_latest(*row.value());
      if (!latest.is_ok()) return latest.status();
      budget.spend(row.value()->size());
      if (latest->metadata.modify_revision == version.revision)
        return add_latest(version.key, *row.value(), rows, budget);
    }
  }
  const std::string key = history_key(version.revision, version.sub_index);
  Result<std::string> row = event_row(key, rows);
  if (!row.is_ok()) return row.status();
  const std::string_view head = event_head(row.value(), version.key);
  Result<Event> event = decode_event(key, head);
  if (!event.is_ok()) return event.status();
  const std::size_t value_bytes = row->size() - head.size();
  budget.spend(value_bytes);
  if (wants_values()) event->item.value = std::move(row->erase(0, head.size()));
  add(std::move(event->item), value_bytes);
  return Status::ok();
}

// ---- One history ----

Status HistoryScan::advance(RowReader& rows, ReadBudget& budget) {
  std::string begin = versions_begin(operation_.key);
  if (operation_.before) {
    // Never begin below the compacted revision. Of the versions up to there only the newest counts,
    // and add() must see that one to know that the older ones do not.
    const Revision newest(std::max(operation_.before.value - 1, compacted_.value));
    begin = version_key(operation_.key, newest);
  }
  if (next_) begin = *std::exchange(next_, std::nullopt);
  Status added;
  const Status scanned = rows.scan(Space::kVersions, begin, versions_end(operation_.key),
                                   [&](std::string_view key, std::string_view row) {
                                     if (!budget.take(key, row)) {
                                       next_ = key;
                                       return false;
                                     }
                                     Result<Version> version = decode_version(key, row);
                                     Result<bool> go_on = version.is_ok()
                                                              ? add(version.value(), rows, budget)
                                                              : version.status();
                                     if (!go_on.is_ok()) added = go_on.status();
                                     return go_on.is_ok() && go_on.value();
                                   });
  done_ = !next_;
  return scanned.is_ok() ? added : scanned;
}

/// Adds a version and returns whether to go on with the next older one. Of the versions up to the
/// compacted revision only the newest counts, and not even that if it is a delete. Older ones may
/// still be on the disk of this member, which has not removed them yet.
///
/// `passed`: nobody asked for this version, because it is not older than `before`. The scan begins
/// with such a version if `before` lies below the compacted revision.
Result<bool> HistoryScan::add(const Version& version, RowReader& rows, ReadBudget& budget) {
  const bool passed = operation_.before && version.revision >= operation_.before;
  if (version.revision <= compacted_ && (version.deleted || passed)) return false;
  if (operation_.limit > 0 && result_.events.size() == operation_.limit) {
    result_.more = true;
    return false;
  }
  Result<Event> event = event_of(version, rows);
  if (!event.is_ok()) return event.status();
  budget.spend(event->item.value.size());
  if (!room_.take(event->item)) {
    result_.more = true;
    return false;
  }
  result_.events.push_back(std::move(event).value());
  return version.revision > compacted_;
}

// ---- A transaction ----

Reading::Reading(std::vector<Operation> operations, TransactionResult result, const Past& past,
                 const Limits& limits, UsersResult users)
    : operations_(std::move(operations)),
      past_(past),
      users_(std::move(users)),
      result_(std::move(result)),
      room_(limits.range_bytes) {
  for (const Operation& each : operations_) {
    CHECK(std::holds_alternative<RangeOperation>(each) ||
              std::holds_alternative<HistoryOperation>(each) ||
              std::holds_alternative<LeasesOperation>(each) ||
              std::holds_alternative<UsersOperation>(each),
          "a reading holds an operation that writes");
  }
}

void Reading::derive_count(Counts& counts) {
  for (std::size_t i = 0; i < operations_.size() && !counting_; ++i) {
    auto* range = std::get_if<RangeOperation>(&operations_[i]);
    if (range == nullptr || range->uncounted || range->range.end.empty() ||
        range->time != HybridTime() || range->revision > past_.revision)
      continue;
    counting_ = i;
    derived_ = counts.derive(range->range, range->revision ? range->revision : past_.revision);
    range->uncounted = derived_.has_value();
  }
  if (derived_) counts.record_from(past_.revision);
}

Status Reading::begin(RowReader& rows, std::size_t slice_bytes, const IsLate& is_late) {
  CHECK(running_ == 0 && !range_ && !history_ && !snapshot_, "a reading begins once");
  return slice(rows, slice_bytes, is_late);
}

void Reading::freeze(std::unique_ptr<EngineSnapshot> snapshot) {
  CHECK(!done() && !snapshot_, "only what goes on is frozen, once");
  snapshot_ = std::move(snapshot);
}

Status Reading::advance(std::size_t slice_bytes, const IsLate& is_late) {
  CHECK(snapshot_ && !done(), "a reading goes on over a frozen state");
  return slice(*snapshot_, slice_bytes, is_late);
}

TransactionResult Reading::take() {
  CHECK(done());
  snapshot_.reset();
  fill(result_, past_.revision, std::move(results_));
  return std::move(result_);
}

Status Reading::slice(RowReader& rows, std::size_t slice_bytes, const IsLate& is_late) {
  ReadBudget budget{.bytes = slice_bytes, .is_late = is_late};
  while (!done()) {
    const std::size_t before = running_;
    Status status;
    if (std::holds_alternative<LeasesOperation>(operations_[running_])) {
      status = list(rows);
    } else if (std::holds_alternative<UsersOperation>(operations_[running_])) {
      status = add_users();
    } else {
      status = std::holds_alternative<RangeOperation>(operations_[running_])
                   ? slice_range(rows, budget)
                   : slice_history(rows, budget);
    }
    if (!status.is_ok() || running_ == before) return status;
  }
  return Status::ok();
}

Status Reading::slice_range(RowReader& rows, ReadBudget& budget) {
  if (budget.is_late && budget.is_late()) return Status::ok();
  const auto& operation = std::get<RangeOperation>(operations_[running_]);
  if (!range_) {
    const Result<Revision> revision = revision_of_read(operation, past_, rows);
    if (!revision.is_ok()) return revision.status();
    range_.emplace(operation, revision.value(), past_.compacted, room_);
    range_->skip_other_versions();
  }
  const Status status = range_->advance(rows, budget);
  if (!status.is_ok() || !range_->done()) return status;
  RangeResult found = range_->take();
  if (running_ == counting_ && derived_) {
    found.count = *derived_;
  } else if (running_ == counting_ && tell_count_) {
    const Revision at = operation.revision ? operation.revision : past_.revision;
    tell_count_({operation.range, at, found.count});
  }
  results_.emplace_back(std::move(found));
  range_.reset();
  ++running_;
  return Status::ok();
}

Status Reading::slice_history(RowReader& rows, ReadBudget& budget) {
  const auto& operation = std::get<HistoryOperation>(operations_[running_]);
  if (!history_) history_.emplace(operation, past_.compacted, room_);
  const Status status = history_->advance(rows, budget);
  if (!status.is_ok() || !history_->done()) return status;
  results_.emplace_back(history_->take());
  history_.reset();
  ++running_;
  return Status::ok();
}

/// A transaction may ask for the list thousands of times.
Status Reading::add_users() {
  if (users_bytes_ > kUsersBytes)
    return {Code::kTooLarge,
            "the transaction lists the users so often that no reply holds them: "
            "list them once"};
  TransactionResult one;
  one.results.emplace_back(users_);
  users_bytes_ += size_bytes(one);
  results_.push_back(std::move(one.results.front()));
  ++running_;
  return Status::ok();
}

/// Lists leases in one slice, since the size of a reply bounds how much that reads.
Status Reading::list(RowReader& rows) {
  auto listed = list_leases(std::get<LeasesOperation>(operations_[running_]), room_, rows);
  if (!listed.is_ok()) return listed.status();
  results_.emplace_back(std::move(listed).value());
  ++running_;
  return Status::ok();
}

}  // namespace kv

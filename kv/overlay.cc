#include "kv/overlay.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace kv {
namespace {

/// About what a map takes for a row, beside the bytes of its key and its value.
constexpr std::size_t kRowBytes = 100;

std::size_t bytes_of(const std::optional<std::string>& value) {
  return value ? value->size() : 0;
}

base::Result<std::optional<KeyMetadata>> metadata_in(const std::optional<std::string>& row) {
  if (!row) return std::optional<KeyMetadata>();
  const base::Result<LatestRow> latest = decode_latest(*row);
  if (!latest.is_ok()) return latest.status();
  return std::optional(latest->metadata);
}

}  // namespace

base::Result<std::optional<std::string>> Overlay::get(Space space, std::string_view key) {
  make_rows_of(space);
  const auto found = rows(space).find(key);
  return found == rows(space).end() ? engine_.get(space, key) : found->second.value;
}

base::Status Overlay::scan(
    Space space, std::string_view begin, std::string_view end,
    const std::function<bool(std::string_view key, std::string_view value)>& visit) {
  if (!end.empty() && begin >= end) return base::Status::ok();
  make_rows_of(space);
  auto pending = rows(space).lower_bound(begin);
  const auto last = end.empty() ? rows(space).end() : rows(space).lower_bound(end);
  bool go_on = true;
  const auto visit_pending = [&] {
    const std::optional<std::string>& value = pending->second.value;
    if (value) go_on = visit(pending->first, *value);
    ++pending;
  };
  const auto visit_stored = [&](std::string_view key, std::string_view value) {
    while (go_on && pending != last && pending->first < key) visit_pending();
    if (!go_on) return false;
    if (pending != last && pending->first == key) {
      visit_pending();
    } else {
      go_on = visit(key, value);
    }
    return go_on;
  };
  const bool is_all_pending = space == Space::kHistory && history_end_ && begin >= *history_end_;
  const base::Status status =
      is_all_pending ? base::Status::ok() : engine_.scan(space, begin, end, visit_stored);
  while (status.is_ok() && go_on && pending != last) visit_pending();
  return status;
}

base::Result<std::optional<KeyMetadata>> Overlay::get_metadata(std::string_view key) {
  looked_at_ = rows(Space::kLatest).lower_bound(key);
  if (looked_at_ != rows(Space::kLatest).end() && looked_at_->first == key)
    return metadata_in(looked_at_->second.value);
  if (const std::optional<KeyMetadata> cached = cache_.find(key)) return cached;
  const base::Result<std::optional<std::string>> row = engine_.get(Space::kLatest, key);
  if (!row.is_ok()) return row.status();
  return metadata_in(row.value());
}

void Overlay::put(Space space, std::string key, std::string value) {
  make_rows_of(space);
  change(space, std::move(key), std::move(value), true);
}

void Overlay::put_new(Space space, std::string key, std::string value) {
  make_rows_of(space);
  change(space, std::move(key), std::move(value), false);
}

void Overlay::remove(Space space, std::string key) {
  make_rows_of(space);
  change(space, std::move(key), std::nullopt, true);
}

void Overlay::put_version(std::string key, std::optional<std::string> latest, Revision revision,
                          std::uint32_t sub_index) {
  const bool deleted = !latest;
  const auto at = change(Space::kLatest, std::move(key), std::move(latest), true);
  const auto older =
      std::exchange(at->second.newest_note, static_cast<std::uint32_t>(notes_.size()));
  notes_.push_back({at, revision, sub_index, older, deleted});
  oldest_noted_ = std::min(oldest_noted_, revision);
  size_bytes_ += sizeof(Note);
}

void Overlay::remove_version(std::string_view key, Revision revision) {
  if (revision >= oldest_noted_) make_rows_of(Space::kVersions);
  change(Space::kVersions, version_key(key, revision), std::nullopt, true);
}

void Overlay::make_rows_of(Space space) {
  if (space != Space::kVersions) return;
  for (std::size_t i = 0; i < notes_.size(); ++i) {
    const std::size_t undos = undo_.size();
    const auto at = change(space, notes_[i].row_key(), notes_[i].row(), false);
    notes_[i].latest->second.newest_note = kNoNote;
    if (i >= saved_notes_) continue;
    undo_.resize(undos);  // it is from before the savepoint
    at->second.savepoint = savepoint_ - 1;
  }
  size_bytes_ -= notes_.size() * sizeof(Note);
  notes_.clear();
  saved_notes_ = 0;
  oldest_noted_ = Revision(UINT64_MAX);
}

Overlay::Rows::iterator Overlay::change(Space space, std::string key,
                                        std::optional<std::string> value, bool stored) {
  Rows& all = rows(space);
  const std::size_t before = all.size();
  const std::size_t key_bytes = key.size();
  size_bytes_ += bytes_of(value);
  // Most new rows come after all others: the history grows at its end.
  const auto at = all.try_emplace(space == Space::kLatest ? looked_at_ : all.end(), std::move(key));
  if (all.size() > before) {
    at->second = {std::move(value), stored, savepoint_};
    size_bytes_ += key_bytes + kRowBytes;
    undo_.push_back({space, at, nullptr});
    return at;
  }
  size_bytes_ -= bytes_of(at->second.value);
  // If the engine may have the row, a later change does not alter that.
  Row old = std::exchange(
      at->second, {std::move(value), at->second.stored, savepoint_, at->second.newest_note});
  if (old.savepoint != savepoint_)
    undo_.push_back({space, at, std::make_unique<Row>(std::move(old))});
  return at;
}

void Overlay::roll_back() {
  looked_at_ = rows(Space::kLatest).end();
  for (; notes_.size() > saved_notes_; notes_.pop_back()) {
    notes_.back().latest->second.newest_note = notes_.back().older;
    size_bytes_ -= sizeof(Note);
  }
  while (!undo_.empty()) {
    Undo& last = undo_.back();
    size_bytes_ -= bytes_of(last.row->second.value);
    if (last.before) {
      size_bytes_ += bytes_of(last.before->value);
      last.before->newest_note = last.row->second.newest_note;
      last.row->second = std::move(*last.before);
    } else {
      size_bytes_ -= last.row->first.size() + kRowBytes;
      rows(last.space).erase(last.row);
    }
    undo_.pop_back();
  }
}

base::Status Overlay::commit() {
  for (const auto& [key, row] : rows(Space::kLatest)) cache(key, row.value);
  undo_.clear();
  std::size_t changes = notes_.size();
  for (const Rows& each : rows_) changes += each.size();
  EngineBatch batch;
  batch.changes.reserve(changes);
  // Of a row and a note of the same version, the note is newer.
  move_rows(Space::kVersions, batch);
  add_noted_rows(batch);
  for (std::size_t space = 0; space < kSpaces; ++space) move_rows(static_cast<Space>(space), batch);
  drop_pending();
  return engine_.commit(batch);
}

void Overlay::move_rows(Space space, EngineBatch& to) {
  while (!rows(space).empty()) {
    auto row = rows(space).extract(rows(space).begin());
    if (!row.mapped().value && !row.mapped().stored) continue;  // it came and went
    to.changes.push_back({space, std::move(row.key()), std::move(row.mapped().value)});
  }
}

/// Versions sort by their key, and then the newest first.
void Overlay::add_noted_rows(EngineBatch& to) {
  for (const auto& [key, latest] : rows(Space::kLatest)) {
    Revision newer;
    for (std::uint32_t at = latest.newest_note; at != kNoNote; at = notes_[at].older) {
      if (std::exchange(newer, notes_[at].revision) != notes_[at].revision)
        to.changes.push_back({Space::kVersions, notes_[at].row_key(), notes_[at].row()});
    }
  }
}

/// `row`: what the engine gets for `key`; nullopt: the key is removed.
void Overlay::cache(std::string_view key, const std::optional<std::string>& row) {
  if (row) {
    if (const auto latest = decode_latest(*row)) return cache_.put(key, latest->metadata);
  }
  cache_.remove(key);
}

void Overlay::clear() {
  drop_pending();
  cache_.clear();
}

void Overlay::drop_pending() {
  history_end_.reset();
  undo_.clear();
  savepoint_ = 0;
  for (Rows& each : rows_) each.clear();
  looked_at_ = rows(Space::kLatest).end();
  notes_ = std::vector<Note>();  // a large delete has left it large
  saved_notes_ = 0;
  oldest_noted_ = Revision(UINT64_MAX);
  size_bytes_ = 0;
}

}  // namespace kv

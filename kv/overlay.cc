#include "kv/overlay.h"

#include <utility>

#include "base/check.h"

namespace kv {
namespace {

/// About what a map takes for a row, beside the bytes of its key and its value.
constexpr std::size_t kRowBytes = 100;

std::size_t bytes_of(const std::optional<std::string>& value) {
  return value ? value->size() : 0;
}

}  // namespace

base::Result<std::optional<std::string>> Overlay::get(Space space, std::string_view key) {
  const auto found = rows(space).find(key);
  return found == rows(space).end() ? engine_.get(space, key) : found->second.value;
}

base::Status Overlay::scan(
    Space space, std::string_view begin, std::string_view end,
    const std::function<bool(std::string_view key, std::string_view value)>& visit) {
  if (!end.empty() && begin >= end) return base::Status::ok();
  auto pending = rows(space).lower_bound(begin);
  const auto last = end.empty() ? rows(space).end() : rows(space).lower_bound(end);
  bool go_on = true;
  const auto visit_pending = [&] {
    const std::optional<std::string>& value = pending->second.value;
    if (value) go_on = visit(pending->first, *value);
    ++pending;
  };
  const base::Status status =
      engine_.scan(space, begin, end, [&](std::string_view key, std::string_view value) {
        while (go_on && pending != last && pending->first < key) visit_pending();
        if (!go_on) return false;
        if (pending != last && pending->first == key) {
          visit_pending();
        } else {
          go_on = visit(key, value);
        }
        return go_on;
      });
  while (status.is_ok() && go_on && pending != last) visit_pending();
  return status;
}

base::Result<std::optional<KeyMetadata>> Overlay::get_metadata(std::string_view key) {
  if (!rows(Space::kLatest).contains(key)) {
    if (const std::optional<KeyMetadata> cached = cache_.find(key)) return cached;
  }
  const base::Result<std::optional<std::string>> row = get(Space::kLatest, key);
  if (!row.is_ok()) return row.status();
  if (!row.value()) return std::optional<KeyMetadata>();
  const base::Result<LatestRow> latest = decode_latest(*row.value());
  if (!latest.is_ok()) return latest.status();
  return std::optional(latest->metadata);
}

void Overlay::put(Space space, std::string key, std::string value) {
  change(space, std::move(key), std::move(value), true);
}

void Overlay::put_new(Space space, std::string key, std::string value) {
  change(space, std::move(key), std::move(value), false);
}

void Overlay::remove(Space space, std::string key) {
  change(space, std::move(key), std::nullopt, true);
}

void Overlay::change(Space space, std::string key, std::optional<std::string> value, bool stored) {
  Rows& all = rows(space);
  const std::size_t before = all.size();
  const std::size_t key_bytes = key.size();
  size_bytes_ += bytes_of(value);
  // Most new rows come after all others: the history grows at its end.
  const auto at = all.try_emplace(all.end(), std::move(key));
  if (all.size() > before) {
    at->second = {std::move(value), stored, savepoint_};
    size_bytes_ += key_bytes + kRowBytes;
    undo_.push_back({space, at, nullptr});
    return;
  }
  size_bytes_ -= bytes_of(at->second.value);
  // If the engine may have the row, a later change does not alter that.
  Row old = std::exchange(at->second, {std::move(value), at->second.stored, savepoint_});
  if (old.savepoint != savepoint_)
    undo_.push_back({space, at, std::make_unique<Row>(std::move(old))});
}

void Overlay::roll_back() {
  while (!undo_.empty()) {
    Undo& last = undo_.back();
    size_bytes_ -= bytes_of(last.row->second.value);
    if (last.before) {
      size_bytes_ += bytes_of(last.before->value);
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
  std::size_t changes = 0;
  for (const Rows& each : rows_) changes += each.size();
  EngineBatch batch;
  batch.changes.reserve(changes);
  for (std::size_t space = 0; space < kSpaces; ++space) {
    while (!rows_[space].empty()) {
      auto row = rows_[space].extract(rows_[space].begin());
      if (!row.mapped().value && !row.mapped().stored) continue;  // it came and went
      batch.changes.push_back(
          {static_cast<Space>(space), std::move(row.key()), std::move(row.mapped().value)});
    }
  }
  drop_pending();
  return engine_.commit(batch);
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
  undo_.clear();
  savepoint_ = 0;
  for (Rows& each : rows_) each.clear();
  size_bytes_ = 0;
}

}  // namespace kv

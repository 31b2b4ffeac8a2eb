#include "kv/changes.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/position.h"
#include "kv/row.h"
#include "kv/size.h"

namespace kv {
namespace {

using base::Code;
using base::Result;
using base::Status;

/// The size of a previous value is known only once it was read. For one revision, no more of them
/// are read after so many bytes, whether they did fit or not.
constexpr std::size_t kPreviousReadBytes = 4 * kPreviousBytes;

/// The same keys, as ranges that are in order and do not overlap.
std::vector<KeyRange> without_overlaps(std::vector<KeyRange> ranges) {
  std::sort(ranges.begin(), ranges.end(),
            [](const KeyRange& a, const KeyRange& b) { return a.begin < b.begin; });
  std::vector<KeyRange> all;
  for (KeyRange& range : ranges) {
    if (range.end.empty()) range.end = range.begin + '\0';
    if (all.empty() || !contains(all.back(), range.begin)) {
      all.push_back(std::move(range));
    } else if (range.end == kToTheEnd ||
               (all.back().end != kToTheEnd && all.back().end < range.end)) {
      all.back().end = std::move(range.end);
    }
  }
  return all;
}

/// Reads what keys held before their changes, which come in order. Requires: the changes are above
/// the compacted revision. Compaction then keeps what they have replaced.
class PreviousReader {
 public:
  /// Without `ranges`, it reads for all keys.
  PreviousReader(const std::vector<KeyRange>& ranges, RowReader& rows)
      : ranges_(without_overlaps(ranges)), rows_(rows) {}

  /// `replaced`: the version that the change has replaced. Returns how many bytes were read.
  Result<std::size_t> add(const Version& replaced, Change& to) {
    if (std::exchange(revision_, to.event.item.modify_revision) != to.event.item.modify_revision)
      kept_bytes_ = read_bytes_ = 0;
    if (!replaced.revision || read_bytes_ >= kPreviousReadBytes || !wants(to.event.item.key))
      return std::size_t{0};
    Result<Event> previous = event_of(replaced, rows_);
    if (!previous.is_ok()) return previous.status();
    const std::size_t bytes = size_bytes(previous->item);
    read_bytes_ += bytes;
    if (kept_bytes_ + bytes > kPreviousBytes) return bytes;
    kept_bytes_ += bytes;
    to.previous = std::move(previous->item);
    return bytes;
  }

 private:
  bool wants(std::string_view key) const {
    if (ranges_.empty()) return true;
    const auto behind = std::partition_point(
        ranges_.begin(), ranges_.end(), [&](const KeyRange& each) { return each.begin <= key; });
    return behind != ranges_.begin() && contains(*(behind - 1), key);
  }

  const std::vector<KeyRange> ranges_;
  RowReader& rows_;
  Revision revision_;
  std::size_t kept_bytes_ = 0, read_bytes_ = 0;  // for revision_
};

}  // namespace

std::size_t Change::size_bytes() const {
  return kv::size_bytes(event.item) + (previous ? kv::size_bytes(*previous) : 0);
}

Result<Changes> changes(Revision after, bool previous, const std::vector<KeyRange>& ranges,
                        std::size_t slice_bytes, const Past& past, RowReader& rows,
                        std::optional<std::uint32_t> fragment_from) {
  if (lacks_changes(after, past.compacted))
    return Status(Code::kCompacted, "the oldest revision that can be watched is " +
                                        std::to_string(past.compacted.next().value));
  Changes read{.after = after, .through = std::max(after, past.revision)};
  if (after >= past.revision) return read;
  if (fragment_from) read.through = after.next();
  PreviousReader previous_values(ranges, rows);
  std::size_t read_bytes = 0;
  Status added;
  const auto add = [&](std::string_view key, std::string_view row) {
    Version before;
    Result<Event> event = decode_event(key, row, &before);
    added = event.status();
    if (!event.is_ok()) return false;
    const Revision revision = event->item.modify_revision;
    if (read_bytes >= slice_bytes &&
        (fragment_from || read.changes.back().event.item.modify_revision != revision)) {
      read.through = Revision(revision.value - 1);
      return false;
    }
    read_bytes += size_bytes(event->item);
    Change change{std::move(event).value(), std::nullopt};
    if (previous) {
      const Result<std::size_t> bytes = previous_values.add(before, change);
      added = bytes.status();
      if (!bytes.is_ok()) return false;
      read_bytes += bytes.value();
    }
    read.bytes += change.size_bytes();
    read.changes.push_back(std::move(change));
    return true;
  };
  const Status scanned =
      rows.scan(Space::kHistory, history_key(after.next(), fragment_from.value_or(0)),
                history_key(read.through.next(), 0), add);
  if (!scanned.is_ok()) return scanned;
  if (!added.is_ok()) return added;
  return read;
}

}  // namespace kv

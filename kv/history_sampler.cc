#include "kv/history_sampler.h"

#include <algorithm>
#include <numeric>
#include <utility>

namespace kv {
namespace {

constexpr std::uint64_t kMaxSubIndex = 1 << 20;  // above that of the largest delete

/// The largest number up to `max` for which `holds` is true, or else 0.
std::uint64_t last_where(std::uint64_t max, auto holds) {
  std::uint64_t min = 0;
  while (min < max) {
    const std::uint64_t middle = max - (max - min) / 2;
    if (holds(middle)) {
      min = middle;
    } else {
      max = middle - 1;
    }
  }
  return min;
}

/// Whether the event had been replaced by this revision, or is a delete.
base::Result<bool> is_old_at(Revision revision, const Event& event, RowReader& rows) {
  const KeyValue& item = event.item;
  if (revision < item.modify_revision) return false;
  if (event.deleted || revision == item.modify_revision) return event.deleted;
  bool has_successor = false;
  const base::Status status = rows.scan(Space::kVersions, version_key(item.key, revision),
                                        version_key(item.key, item.modify_revision),
                                        [&](std::string_view, std::string_view) {
                                          has_successor = true;
                                          return false;
                                        });
  if (!status.is_ok()) return status;
  return has_successor;
}

}  // namespace

HistorySampler::HistorySampler(StateSnapshot frozen)
    : frozen_(std::move(frozen)), usage_{frozen_.position.compacted, frozen_.position.compacted} {}

std::uint64_t HistorySampler::bytes_before(std::uint64_t revision, std::uint64_t sub_index) const {
  return frozen_.rows->bytes_before(
      Space::kHistory, history_key(Revision(revision), static_cast<std::uint32_t>(sub_index)));
}

/// Where the block of a table ends that holds this byte of the history.
Version HistorySampler::block_end(std::uint64_t offset) const {
  const std::uint64_t revision =
      last_where(frozen_.position.revision.value,
                 [&](std::uint64_t each) { return bytes_before(each) <= offset; });
  const std::uint64_t sub_index = last_where(
      kMaxSubIndex, [&](std::uint64_t each) { return bytes_before(revision, each) <= offset; });
  if (sub_index == kMaxSubIndex) return {.revision = Revision(revision + 1)};
  return {.revision = Revision(revision), .sub_index = static_cast<std::uint32_t>(sub_index + 1)};
}

void HistorySampler::measure() {
  const std::uint64_t compacted = usage_.compacted.value, newest = frozen_.position.revision.value;
  const std::uint64_t all_bytes = bytes_before(newest + 1);
  sample_bytes_ = all_bytes / kSamples;
  if (sample_bytes_ == 0) return;
  const Revision by_bytes = block_end((bytes_before(compacted + 1) + all_bytes) / 2).revision;
  usage_.older_half =
      std::clamp(by_bytes, usage_.compacted, Revision(compacted + (newest - compacted) / 2));
}

/// Draws one event of the block at this offset, by their sizes.
base::Result<HistorySampler::Fate> HistorySampler::fate_at(std::uint64_t offset) {
  const Version end = block_end(offset);
  const std::uint64_t from = end.sub_index > 0 ? bytes_before(end.revision.value, end.sub_index - 1)
                                               : bytes_before(end.revision.value - 1, kMaxSubIndex);
  const Version begin = from > 0 ? block_end(from - 1) : Version();
  std::string drawn_key, drawn_row;
  std::uint64_t bytes = 0;
  const base::Status status = frozen_.rows->scan(
      Space::kHistory, history_key(begin.revision, begin.sub_index),
      history_key(end.revision, end.sub_index), [&](std::string_view key, std::string_view row) {
        bytes += key.size() + row.size();
        if (random_.between(1, bytes) <= key.size() + row.size()) {
          drawn_key = key;
          drawn_row = row;
        }
        return true;
      });
  if (!status.is_ok()) return status;
  // Most of the block is rows that were removed.
  if (bytes == 0 || from + 2 * bytes < bytes_before(end.revision.value, end.sub_index))
    return Fate::kCompacted;
  const auto event = decode_event(drawn_key, drawn_row);
  if (!event) return event.status();
  return fate_of(event.value());
}

base::Result<HistorySampler::Fate> HistorySampler::fate_of(const Event& event) {
  RowReader& rows = *frozen_.rows;
  const Revision revision = event.item.modify_revision;
  if (!event.deleted) puts_.push_back(revision);
  const auto is_compacted = is_old_at(usage_.compacted, event, rows);
  if (!is_compacted) return is_compacted.status();
  if (is_compacted.value()) return Fate::kCompacted;
  const auto row = rows.get(Space::kLatest, event.item.key);
  if (!row) return row.status();
  if (const std::optional<std::string>& bytes = row.value()) {
    const auto latest = decode_latest(*bytes);
    if (!latest) return latest.status();
    if (latest->metadata.modify_revision == revision) return Fate::kCurrent;
    if (latest->metadata.create_revision <= revision) return Fate::kOverwritten;
  }
  base::Status failure;
  ++deleted_.at(last_where(puts_.size(), [&](std::uint64_t puts) {
    const auto is_old = is_old_at(puts_[puts - 1], event, rows);
    if (!is_old) failure = is_old.status();
    return is_old && is_old.value();
  }));
  if (!failure.is_ok()) return failure;
  return Fate::kDeleted;
}

/// The newest deletes may be mistakes, and so may one that is larger than all others.
std::uint64_t HistorySampler::routinely_deleted() const {
  constexpr std::ptrdiff_t kNewestPuts = 4;
  std::vector<std::uint64_t> sizes(deleted_.begin() + kNewestPuts, deleted_.end());
  std::ranges::sort(sizes, std::greater());
  return std::accumulate(sizes.begin() + 1, sizes.end(), sizes[1]);
}

base::Result<bool> HistorySampler::advance() {
  if (sample_bytes_ == 0) {
    measure();
    return sample_bytes_ > 0;
  }
  CHECK(samples_left_ > 0, "the sampling has ended");
  --samples_left_;
  // Equal distances could keep step with a writer that takes its keys in turn.
  const auto fate = fate_at(samples_left_ * sample_bytes_ + random_.between(0, sample_bytes_ - 1));
  if (!fate) return fate.status();
  if (fate.value() == Fate::kOverwritten) usage_.churn_bytes += sample_bytes_;
  if (fate.value() == Fate::kOverwritten || fate.value() == Fate::kDeleted)
    usage_.old_bytes += sample_bytes_;
  if (fate.value() == Fate::kCompacted) usage_.awaits_space = ++compacted_samples_ > kSamples / 16;
  if (samples_left_ == 0) usage_.churn_bytes += routinely_deleted() * sample_bytes_;
  return samples_left_ > 0;
}

}  // namespace kv

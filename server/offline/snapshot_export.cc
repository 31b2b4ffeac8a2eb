#include "server/offline/snapshot_export.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "kv/row.h"
#include "schema/dump/sorted_keys.h"
#include "schema/dump/writer.h"
#include "storage/snapshot/snapshot_file.h"

namespace server {
namespace {

/// Takes the rows of a snapshot in their order. A large value is only in its event, and events come
/// by revision. So the keys are sorted again.
class KeyCollector {
 public:
  explicit KeyCollector(std::string prefix) : prefix_(std::move(prefix)) {}

  base::Status take(const kv::EngineRow& row) {
    if (row.space == kv::Space::kLatest) return take_key(row);
    if (row.space == kv::Space::kHistory) return take_event(row);
    return row.space == kv::Space::kLeases ? take_lease(row) : base::Status();
  }

  base::Status write(schema::DumpWriter& to) {
    if (found_ != references_.size())
      return {base::Code::kCorrupt, "the snapshot lacks the value of a key"};
    for (base::Status status = keys_.rewind();;) {
      if (!status.is_ok()) return status;
      const auto next = keys_.next();
      if (!next) return next.status();
      const std::optional<schema::DumpedKey>& item = next.value();
      if (!item) return to.finish();
      status = to.add(item->key, item->value, item->lease, ttls_ms_[item->lease]);
    }
  }

 private:
  using Place = std::pair<kv::Revision, std::uint32_t>;  // of an event

  base::Status take_key(const kv::EngineRow& row) {
    if (!row.key.starts_with(prefix_)) return {};
    const base::Result<kv::LatestRow> latest = kv::decode_latest(row.value);
    if (!latest) return latest.status();
    const kv::KeyMetadata& metadata = latest->metadata;
    if (!latest->is_reference())
      return keys_.add({row.key, std::string(latest->value), metadata.lease});
    references_.emplace_back(metadata.modify_revision, metadata.sub_index);
    return {};
  }

  base::Status take_event(const kv::EngineRow& row) {
    if (!std::exchange(has_events_, true)) std::ranges::sort(references_);
    if (found_ == references_.size()) return {};
    if (row.key != kv::history_key(references_[found_].first, references_[found_].second))
      return {};
    base::Result<kv::Event> event = kv::decode_event(row.key, row.value);
    if (!event) return event.status();
    ++found_;
    return keys_.add({std::move(event->item.key), std::move(event->item.value), event->item.lease});
  }

  base::Status take_lease(const kv::EngineRow& row) {
    const base::Result<kv::LeaseRowKey> key = kv::decode_lease_key(row.key);
    if (!key || !key->key.empty()) return key.status();
    const base::Result<kv::LeaseRow> lease = kv::decode_lease(key->lease, row.value);
    if (lease) ttls_ms_[lease->id] = lease->ttl_ms;
    return lease.status();
  }

  const std::string prefix_;
  schema::SortedKeys keys_;
  std::vector<Place> references_;  // sorted from the first event on
  std::size_t found_ = 0;          // of these
  bool has_events_ = false;
  std::map<base::LeaseId, std::uint64_t> ttls_ms_;
};

}  // namespace

base::Status export_snapshot(const std::string& path, const std::string& prefix, std::FILE* to,
                             std::FILE* notes) {
  KeyCollector collector(prefix);
  schema::ProgressLines progress(notes);
  std::uint64_t bytes = 0;
  const auto summary = storage::summarize_snapshot_file(path, [&](const kv::EngineRow& row) {
    bytes += row.key.size() + row.value.size();
    progress.show("reading", bytes >> 20, "MiB");
    return collector.take(row);
  });
  if (!summary) return summary.status();
  schema::DumpWriter writer(to, summary->header.position.revision, notes);
  return collector.write(writer);
}

}  // namespace server

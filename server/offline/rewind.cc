// Makes a snapshot file from the history in another one.
#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/duration.h"
#include "kv/rights_rows.h"
#include "server/offline/conversions.h"

namespace server {
namespace {

using base::Code;
using base::Result;
using base::Status;

Status check_point(const RewindPoint& point, const kv::Position& file) {
  const std::uint64_t first_ms = file.compacted_time.milliseconds();
  const std::uint64_t last_ms = file.time.milliseconds();
  const bool is_early =
      point.revision ? *point.revision < file.compacted : *point.time_ms < first_ms;
  const bool is_late = point.revision ? *point.revision > file.revision : *point.time_ms > last_ms;
  if (!is_early && !is_late) return Status::ok();
  return {is_early ? Code::kCompacted : Code::kFutureRevision,
          "the file has the revisions " + std::to_string(file.compacted.value) + " to " +
              std::to_string(file.revision.value) +
              (first_ms == 0 ? "" : ", from " + base::format_moment(first_ms)) +
              (last_ms == 0 ? "" : ", until " + base::format_moment(last_ms))};
}

/// A file of an older cluster version does not say where its timestamps are wrong.
Status check_clocks(std::uint64_t time_ms, const storage::SnapshotFileHeader& file) {
  const kv::Position& position = file.position;
  if (position.cluster_version < kv::kWrongTimes && file.created_ms != 0 &&
      position.time.milliseconds() > file.created_ms + kv::WrongTimes::kSlackMs) {
    return {Code::kFutureRevision,
            "the store's time was ahead of the clock of the member that saved this file, so its "
            "timestamps "
            "may be wrong: find the revision with `holdfast history`, and give it to --rev or "
            "--to-rev"};
  }
  return position.wrong_times.check(base::HybridTime(time_ms, UINT16_MAX));
}

Status take_row(const kv::EngineRow& row, const RewindPoint& point, StateBuilder& to,
                Rewound& rewound) {
  if (row.space == kv::Space::kMeta && row.key.starts_with(kv::kRightsPrefix))
    to.add_rights_row(row);
  if (row.space == kv::Space::kLeases) {
    const auto key = kv::decode_lease_key(row.key);
    if (!key || !key->key.empty()) return key.status();
    const auto lease = kv::decode_lease(key->lease, row.value);
    if (lease) to.add(lease.value(), true);
    return lease.status();
  }
  if (row.space != kv::Space::kHistory) return Status::ok();
  const auto event = kv::decode_event(row.key, row.value);
  if (!event) return event.status();
  const kv::KeyValue& item = event->item;
  if (point.revision ? item.modify_revision > *point.revision
                     : item.time.milliseconds() > *point.time_ms) {
    ++rewound.undone;
    return Status::ok();
  }
  rewound.to = std::max(rewound.to, item.modify_revision);
  return to.add(event.value());
}

}  // namespace

Result<storage::SnapshotFileSummary> visit_snapshot(const std::string& path,
                                                    const Progress& progress,
                                                    const storage::RowVisit& visit) {
  constexpr std::uint64_t kRowBytes = 9;  // besides its key and its value
  std::error_code unknown;
  const std::uint64_t size = std::filesystem::file_size(path, unknown);
  std::uint64_t bytes = 0;
  return storage::summarize_snapshot_file(path, [&](const kv::EngineRow& row) {
    bytes += kRowBytes + row.key.size() + row.value.size();
    if (!unknown) progress("reading", bytes, size);
    return visit(row);
  });
}

Result<Rewound> rewind_snapshot(const std::string& in, const std::string& out,
                                const RewindPoint& point, const Progress& progress) {
  if (std::error_code error; std::filesystem::is_other(in, error))
    return Status(Code::kInvalidArgument, in + " is no regular file: save it first");
  const auto file = storage::SnapshotFile::open(in);
  if (!file) return file.status();
  const kv::Position& position = file->header().position;
  if (Status status = check_point(point, position); !status.is_ok()) return status;
  if (Status status = point.revision ? Status() : check_clocks(*point.time_ms, file->header());
      !status.is_ok())
    return status;
  const auto builder = StateBuilder::open(out, position.cluster_version);
  if (!builder) return builder.status();
  Rewound rewound{.state = {}, .to = position.compacted};
  const auto summary = visit_snapshot(in, progress, [&](const kv::EngineRow& row) {
    return take_row(row, point, *builder.value(), rewound);
  });
  if (!summary) return summary.status();
  // Nothing tells when a cluster was made, or moved from etcd.
  if (point.time_ms && position.compacted_time == base::HybridTime() &&
      rewound.to == position.compacted) {
    return Status(Code::kCompacted,
                  "the file has no change until " + base::format_moment(*point.time_ms) +
                      "; for the keys before its first one, use --to-rev " +
                      std::to_string(std::max(position.compacted, kv::kFirstRevision).value));
  }
  auto built = builder.value()->finish(summary->header, progress);
  if (!built) return built.status();
  rewound.state = std::move(built).value();
  return rewound;
}

}  // namespace server

#include "storage/format1/original.h"

#include <rocksdb/db.h>

#include <filesystem>
#include <utility>

#include "base/open_files.h"
#include "storage/format1/rows.h"
#include "storage/log/evidence.h"
#include "storage/log/watermark.h"
#include "storage/rocks/rocks_status.h"
#include "storage/volume/files.h"

namespace storage::format1 {

using base::Code;
using base::Result;
using base::Status;

/// A database that is open for reading only.
struct Original::Database {
  static rocksdb::Status open(const std::string& path, const std::vector<std::string>& names,
                              std::unique_ptr<Database>* opened) {
    rocksdb::DBOptions options;
    options.max_open_files = static_cast<int>(base::open_files().each_database);
    options.max_file_opening_threads = 1;
    std::vector<rocksdb::ColumnFamilyDescriptor> descriptors(names.size());
    for (std::size_t i = 0; i < names.size(); ++i) descriptors[i].name = names[i];
    auto made = std::make_unique<Database>();
    rocksdb::DB* db = nullptr;
    rocksdb::Status status =
        rocksdb::DB::OpenForReadOnly(options, path, descriptors, &made->families, &db);
    made->db.reset(db);
    if (status.ok()) *opened = std::move(made);
    return status;
  }
  ~Database() {
    for (rocksdb::ColumnFamilyHandle* each : families) db->DestroyColumnFamilyHandle(each);
  }

  Result<std::optional<std::string>> get(std::size_t family, std::string_view key) const {
    std::string value;
    const auto status = db->Get(rocksdb::ReadOptions(), families[family], key, &value);
    if (status.IsNotFound()) return std::optional<std::string>();
    if (!status.ok()) return to_status(status, "read " + db->GetName());
    return std::optional(std::move(value));
  }
  Status scan(std::size_t family, std::string_view begin,
              const std::function<bool(std::string_view, std::string_view)>& visit) const {
    rocksdb::ReadOptions options;
    options.fill_cache = false;
    const std::unique_ptr<rocksdb::Iterator> row(db->NewIterator(options, families[family]));
    // The second search finds an error that RocksDB 7.8 has lost, as in log_database.cc.
    std::string from(begin);
    for (row->Seek(from); row->Valid(); row->Seek(from)) {
      for (; row->Valid(); row->Next()) {
        from.assign(row->key().ToStringView()).push_back('\0');
        if (!visit(row->key().ToStringView(), row->value().ToStringView())) return Status::ok();
      }
      if (!row->status().ok()) break;
    }
    return to_status(row->status(), "read " + db->GetName());
  }

  std::unique_ptr<rocksdb::DB> db;
  std::vector<rocksdb::ColumnFamilyHandle*> families;  // owned, closed before db
};

Original::Original() {
  position_.revision = position_.compacted = base::Revision();
}
Original::~Original() = default;

Result<std::unique_ptr<Original>> Original::open(const std::string& member_directory) {
  std::unique_ptr<Original> original(new Original());
  Status status = original->open_state(member_directory);
  if (status.is_ok()) status = original->open_log(member_directory);
  if (status.is_ok()) status = original->find_last();
  if (!status.is_ok()) return status;
  return original;
}

Status Original::open_state(const std::string& member_directory) {
  const std::string path = member_directory + "/state";
  const auto discarded = read_file(member_directory + "/DISCARD-STATE");
  if (!discarded) return discarded.status();
  std::error_code error;
  if (discarded.value() || (!std::filesystem::exists(path, error) && !error)) return Status::ok();
  const rocksdb::Status opened = Database::open(
      path, {"default", "history", "sessions", "versions", "leases", "meta"}, &state_);
  if (!opened.ok() && !is_damage(opened)) return to_status(opened, "open " + path);
  if (!opened.ok()) return {Code::kCorrupt, "cannot open " + path + ": " + opened.ToString()};
  const auto row = state_->get(static_cast<std::size_t>(kv::Space::kMeta), kv::kPositionKey);
  if (!row || !row.value()) return row.status();
  auto position = decode_position(*row.value());
  if (position) position_ = position.value();
  return position.status();
}

Status Original::open_log(const std::string& member_directory) {
  const std::string path = member_directory + "/log";
  const auto watermark = Watermark::read(member_directory + "/watermark");
  if (!watermark) return watermark.status();
  const auto quarantine = read_quarantine(member_directory);
  if (!quarantine) return quarantine.status();
  const rocksdb::Status opened = Database::open(path, {"default"}, &entries_);
  if (!opened.ok() && !is_damage(opened)) return to_status(opened, "open " + path);
  if (opened.ok()) {
    LogRows rows;
    rows.get = [this](std::string_view key) -> Result<std::optional<std::string>> {
      if (key != kOpeningsKey) return entries_->get(0, key);
      return std::optional(encode_row(std::vector<raft::EarlierOpening>()));
    };
    rows.scan_entries = [this](std::string_view begin, const auto& visit) {
      return entries_->scan(0, begin, visit);
    };
    log_ = read_log(rows);
  }
  auto loss = quarantine.value();
  if (!loss) loss = find_loss(log_, {watermark.value(), {}, opened.ok(), opened.ToString()});
  if (!loss && log_.recovered.ordinal < position_.log_ordinal) {
    loss = "synced data is lost: the state says that more of the log was durable";
  }
  loss_ = loss.value_or("");
  return Status::ok();
}

/// As in reconcile.cc: where log and state disagree, the state is right.
Status Original::find_last() {
  const base::Index applied = position_.applied, end = log_.marker.index + log_.metas.size();
  if (applied < log_.marker.index) {
    return {Code::kCorrupt, "the state ends at index " + std::to_string(applied.value) +
                                ", and the log begins after index " +
                                std::to_string(log_.marker.index.value)};
  }
  last_ = applied;
  if (applied > end) return Status::ok();
  raft::EntryId logged = log_.marker;
  if (applied > logged.index) {
    const raft::EntryMeta& meta = log_.metas[applied - logged.index.next()];
    logged = {applied, meta.term, meta.hash};
  }
  if (logged.term != position_.term) return Status::ok();
  if (logged.hash != position_.hash) {
    return {Code::kCorrupt, "log and state differ at index " + std::to_string(applied.value)};
  }
  last_ = end;
  return Status::ok();
}

Result<raft::EntryPtr> Original::entry(base::Index index) const {
  if (index > log_.marker.index && index <= log_.marker.index + log_.metas.size()) {
    const auto value = entries_->get(0, entry_key(index));
    if (!value) return value.status();
    if (const auto row = decode_entry(index, value.value().value_or(""))) return row->entry;
  }
  return Status(Code::kCorrupt, "the log lacks entry " + std::to_string(index.value));
}

Status Original::read_rows(const VisitRows& visit) const {
  constexpr std::size_t kPageBytes = 1 << 20;
  std::vector<kv::EngineRow> page;
  std::size_t page_bytes = 0;
  for (std::size_t family = 0; state_ != nullptr && family < state_->families.size(); ++family) {
    Status visited;
    Status scanned = state_->scan(family, "", [&](std::string_view key, std::string_view value) {
      page.push_back({static_cast<kv::Space>(family), std::string(key), std::string(value)});
      page_bytes += key.size() + value.size();
      if (page_bytes < kPageBytes) return true;
      page_bytes = 0;
      visited = visit(std::exchange(page, {}));
      return visited.is_ok();
    });
    if (!scanned.is_ok()) return scanned;
    if (!visited.is_ok()) return visited;
  }
  return visit(page);
}

}  // namespace storage::format1

#include "storage/state/sorted_tables.h"

#include "storage/rocks/rocks_status.h"

namespace storage {
namespace {

using base::Status;

constexpr char kWriteTable[] = "write a table of a snapshot";
/// After a failed write a table does not grow, and RocksDB 7.8 returns the error only at its end.
constexpr std::uint64_t kMostCompression = 4;

/// The first level that has room for so much.
int level_for(std::uint64_t bytes, const rocksdb::ColumnFamilyOptions& options) {
  int level = 1;
  auto room = static_cast<double>(options.max_bytes_for_level_base);
  for (; room < static_cast<double>(bytes) && level + 1 < options.num_levels; ++level)
    room *= options.max_bytes_for_level_multiplier;
  return level;
}

}  // namespace

bool SortedTables::takes(const kv::EngineRow& row) const {
  return !last_ || (last_->space != row.space ? last_->space < row.space : last_->key < row.key);
}

Status SortedTables::add(const kv::EngineRow& row) {
  const auto& family = options_.families[static_cast<std::size_t>(row.space)].options;
  if (table_ == nullptr || last_->space != row.space ||
      table_->FileSize() >= family.target_file_size_base ||
      rows_bytes_ >= kMostCompression * family.target_file_size_base) {
    if (Status status = end_table(); !status.is_ok()) return status;
    if (Status status = begin_table(row.space); !status.is_ok()) return status;
  }
  if (!last_) last_.emplace();
  last_->space = row.space;
  last_->key = row.key;
  rows_bytes_ += row.key.size() + row.value.size();
  const rocksdb::Status put = table_->Put(row.key, row.value);
  return put.ok() ? Status::ok() : to_status(put, kWriteTable);
}

Status SortedTables::begin_table(kv::Space space) {
  const rocksdb::ColumnFamilyDescriptor& family =
      options_.families[static_cast<std::size_t>(space)];
  std::vector<std::string>& tables = families_[static_cast<std::size_t>(space)].tables;
  tables.push_back(path_ + "/" + family.name + "-" + std::to_string(tables.size()) + ".ingest");
  const bool drops_page_cache = false;  // the member reads these tables next
  table_ = std::make_unique<rocksdb::SstFileWriter>(
      rocksdb::EnvOptions(options_.database), rocksdb::Options(options_.database, family.options),
      nullptr, drops_page_cache);
  return to_status(table_->Open(tables.back()), kWriteTable);
}

Status SortedTables::end_table() {
  if (table_ == nullptr) return Status::ok();
  rocksdb::ExternalSstFileInfo written;
  const rocksdb::Status status = table_->Finish(&written);
  table_.reset();
  rows_bytes_ = 0;
  families_[static_cast<std::size_t>(last_->space)].bytes += written.file_size;
  return to_status(status, kWriteTable);
}

/// RocksDB ingests into the last level. Later writes would not get down there until all levels
/// above were full, so their deletes would free nothing. For that reason each family has, for
/// now, only the levels that it would have grown by itself.
Status SortedTables::ingest() {
  if (Status status = end_table(); !status.is_ok()) return status;
  for (std::size_t i = 0; i < kv::kSpaces; ++i) {
    rocksdb::ColumnFamilyOptions& family = options_.families[i].options;
    family.num_levels = level_for(families_[i].bytes, family) + 1;
    family.disable_auto_compactions = true;
  }
  rocksdb::DB* opened = nullptr;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::Status status =
      rocksdb::DB::Open(options_.database, path_, options_.families, &handles, &opened);
  const std::unique_ptr<rocksdb::DB> db(opened);
  rocksdb::IngestExternalFileOptions moving;
  moving.move_files = true;
  moving.write_global_seqno = false;
  for (std::size_t i = 0; status.ok() && i < kv::kSpaces; ++i) {
    if (!families_[i].tables.empty())
      status = db->IngestExternalFile(handles[i], families_[i].tables, moving);
  }
  for (rocksdb::ColumnFamilyHandle* each : handles) db->DestroyColumnFamilyHandle(each);
  return to_status(status, "ingest the tables of a snapshot");
}

}  // namespace storage

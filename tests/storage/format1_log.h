// Format1Log: changes the log of a member directory in format 1, as that format's program did. So
// tests get logs that end at other entries than those of tests/released/format-1.
#pragma once

#include <rocksdb/db.h>

#include <memory>
#include <string>
#include <utility>

#include "base/bytes.h"
#include "base/check.h"
#include "storage/codec.h"
#include "storage/log/log_rows.h"
#include "storage/log/watermark.h"

namespace storage_test {

class Format1Log {
 public:
  explicit Format1Log(const std::string& data_dir) : member_(data_dir + "/member") {
    rocksdb::DB* db = nullptr;
    CHECK(rocksdb::DB::Open(rocksdb::Options(), member_ + "/log", &db).ok());
    db_.reset(db);
    const std::unique_ptr<rocksdb::Iterator> row(db_->NewIterator(rocksdb::ReadOptions()));
    row->SeekToLast();
    last_ = *entry(*storage::index_of_key(row->key().ToStringView()));
    watermark_ = *storage::Watermark::read(member_ + "/watermark").value();
  }
  ~Format1Log() {
    put(storage::kHardStateKey, storage::encode_row(watermark_.hard_state));
    CHECK(storage::Watermark::open(member_ + "/watermark", watermark_, nullptr).is_ok());
  }

  raft::EntryPtr entry(base::Index index) const {
    std::string value;
    CHECK(db_->Get(rocksdb::ReadOptions(), storage::entry_key(index), &value).ok());
    return storage::decode_entry(index, value)->entry;
  }
  void begin_term(base::Term term) {
    watermark_.hard_state = {term, {}, {}};
    last_.term = term;
    append(raft::EntryKind::kEmpty, "");
  }
  base::Index append(raft::EntryKind kind, std::string payload) {
    last_ = {last_.term, last_.index.next(), kind, base::HybridTime(last_.time.value + 1),
             last_.hash, std::move(payload)};
    last_.hash = raft::chain_hash(last_.hash, last_);
    storage::Claim& claim = watermark_.claim;
    claim = {{claim.ordinal.epoch, claim.ordinal.counter + 1}, last_.index, last_.term};
    put(storage::entry_key(last_.index), storage::encode_row(last_, claim.ordinal));
    return last_.index;
  }
  /// Format 1 had no id in this command: it was the index.
  base::SessionId open_session() {
    return base::SessionId(append(raft::EntryKind::kCommand, command(0).u64(0).take()).value);
  }
  /// The schema of a write is still the same.
  void write(const kv::Write& write) { append(raft::EntryKind::kCommand, storage::encode(write)); }
  /// In format 1 this held a list of numbers, not of structs.
  void expire(base::LeaseId lease) {
    constexpr std::uint64_t kListOfOneWord = 0x0000000d'00000001;
    auto words = command(4, 3).u64(0x00010001'00000000).u64(last_.term.value);
    append(raft::EntryKind::kCommand, words.u64(kListOfOneWord).u64(lease.value).take());
  }
  /// The entries stay in the database, as they did until RocksDB merged their tables.
  void cut(base::Index through) {
    const raft::EntryPtr cut = entry(through);
    put(storage::kMarkerKey, storage::encode_row(raft::EntryId{through, cut->term, cut->hash}));
  }
  void damage(base::Index index) { put(storage::entry_key(index), "damaged"); }

 private:
  /// A Cap'n Proto message up to the one pointer of its Command, which `more` words follow.
  static base::LittleEndianWriter command(std::uint16_t kind, std::uint32_t more = 0) {
    base::LittleEndianWriter words;
    words.u32(0).u32(4 + more).u64(0x00010002'00000000).u16(0).u16(kind).u32(0).u64(0);
    return words;
  }
  void put(std::string_view key, const std::string& value) {
    CHECK(db_->Put(rocksdb::WriteOptions(), key, value).ok());
  }

  const std::string member_;
  std::unique_ptr<rocksdb::DB> db_;
  raft::Entry last_;
  storage::WatermarkRecord watermark_;
};

}  // namespace storage_test

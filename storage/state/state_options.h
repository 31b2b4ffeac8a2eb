// The options of the state's RocksDB database (rocks_engine.h). Any thread.
#pragma once

#include <cstdint>
#include <vector>

#include <rocksdb/db.h>

#include "storage/state/memory_budget.h"
#include "storage/volume/volume.h"

namespace storage {

struct StateOptions {
  rocksdb::DBOptions database;
  std::vector<rocksdb::ColumnFamilyDescriptor> families;  // by kv::Space
};
StateOptions state_options(const Volume& volume, const MemoryBudget& memory);

/// Large memtables make compactions rare, and large. So they grow only while the volume has much
/// room, and are back at the size that the reserve covers long before it is reached.
/// `present`: their size so far; 0: they have none yet.
std::uint64_t memtable_bytes(const Volume& volume, const MemoryBudget& memory,
                             std::uint64_t present = 0);

/// Gives an open database the options for another size of memtables. Returns false if it must be
/// tried again: on a full volume only their sum is bounded.
bool resize_memtables(rocksdb::DB& db, const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                      const Volume& volume, const MemoryBudget& memory,
                      std::uint64_t memtable_bytes);

}  // namespace storage

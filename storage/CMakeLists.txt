find_package(OpenSSL REQUIRED)
set(HOLDFAST_ROCKSDB_ARCHIVE "" CACHE FILEPATH "What scripts/build-rocksdb has made; empty: the system's library")
set(rocksdb RocksDB::rocksdb-shared)
if(HOLDFAST_ROCKSDB_ARCHIVE)
  set(rocksdb ${HOLDFAST_ROCKSDB_ARCHIVE} snappy lz4 zstd bz2 z)
endif()
holdfast_library(storage DEPENDS holdfast_raft holdfast_kv holdfast_base holdfast_schema ${rocksdb}
                 CapnProto::capnp OpenSSL::Crypto
                 PARTS volume rocks state log directory format1 snapshot)

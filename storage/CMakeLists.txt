find_package(OpenSSL REQUIRED)
holdfast_library(storage DEPENDS holdfast_raft holdfast_kv holdfast_base holdfast_schema RocksDB::rocksdb-shared
                 CapnProto::capnp OpenSSL::Crypto)
file(GLOB format1_sources CONFIGURE_DEPENDS format1/*.cc format1/*.h)
target_sources(holdfast_storage PRIVATE ${format1_sources})

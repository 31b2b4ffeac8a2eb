find_package(OpenSSL REQUIRED)
set(generated_dir ${PROJECT_BINARY_DIR}/generated/server/offline)
file(MAKE_DIRECTORY ${generated_dir})
add_custom_command(
  OUTPUT ${generated_dir}/etcd_rows.pb.cc ${generated_dir}/etcd_rows.pb.h
  COMMAND protobuf::protoc --cpp_out=${generated_dir} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} etcd_rows.proto
  DEPENDS etcd_rows.proto VERBATIM)
add_library(etcd_rows STATIC ${generated_dir}/etcd_rows.pb.cc ${generated_dir}/etcd_rows.pb.h)
target_include_directories(etcd_rows SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated)
target_compile_options(etcd_rows PRIVATE -w)
target_link_libraries(etcd_rows PUBLIC protobuf::libprotobuf)

# These go through each row of a state, so they are optimized.
set(conversions bolt.cc from_etcd.cc output_file.cc rewind.cc snapshot_export.cc state_builder.cc to_etcd.cc)
add_library(offline_conversions STATIC ${conversions})
set_target_properties(offline_conversions PROPERTIES UNITY_BUILD_BATCH_SIZE 0)
target_link_libraries(offline_conversions PUBLIC holdfast_server_process holdfast_server_replica holdfast_dump etcd_rows
                      OpenSSL::Crypto)

holdfast_library(server_offline DEPENDS holdfast_server_process holdfast_server_replica holdfast_dump
                 offline_conversions CLI11::CLI11 nlohmann_json::nlohmann_json EXCLUDE ${conversions})
holdfast_cold(holdfast_server_offline)

# The API of etcd. protoc generates the messages from rpc.proto.
find_package(OpenSSL REQUIRED)
find_package(ZLIB REQUIRED)
find_library(NGHTTP2_LIBRARY nghttp2 REQUIRED)

set(generated_dir ${PROJECT_BINARY_DIR}/generated/etcd)
file(MAKE_DIRECTORY ${generated_dir})
add_custom_command(
  OUTPUT ${generated_dir}/rpc.pb.cc ${generated_dir}/rpc.pb.h
  COMMAND protobuf::protoc --cpp_out=${generated_dir} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} rpc.proto
  DEPENDS rpc.proto VERBATIM)
add_library(etcd_messages STATIC ${generated_dir}/rpc.pb.cc ${generated_dir}/rpc.pb.h)
target_include_directories(etcd_messages SYSTEM PUBLIC ${PROJECT_BINARY_DIR}/generated)
target_compile_options(etcd_messages PRIVATE -w)
target_link_libraries(etcd_messages PUBLIC protobuf::libprotobuf)

holdfast_library(etcd DEPENDS holdfast_base holdfast_kv holdfast_schema holdfast_net holdfast_client
                 etcd_messages CapnProto::kj-http ${NGHTTP2_LIBRARY} OpenSSL::Crypto ZLIB::ZLIB
                 PARTS transport backend kv watch locks admin APART admin/snapshot_call.cc)
target_compile_definitions(holdfast_etcd PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")
add_subdirectory(source)

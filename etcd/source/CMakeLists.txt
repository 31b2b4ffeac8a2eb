# A client of etcd's API, for `holdfast import etcd` and for Jepsen runs.
find_package(OpenSSL REQUIRED)
holdfast_library(etcd_source DEPENDS holdfast_base holdfast_kv holdfast_net)
target_link_libraries(holdfast_etcd_source PRIVATE etcd_messages ${NGHTTP2_LIBRARY} OpenSSL::SSL)

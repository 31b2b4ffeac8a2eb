# Tests that start the real binaries, and then kill, damage and question them.
find_package(nlohmann_json REQUIRED)
holdfast_library(cluster DEPENDS holdfast_lab holdfast_ctl nlohmann_json::nlohmann_json
                 GTest::gtest CapnProto::kj-http EXCLUDE "_test\\.cc$")
target_compile_definitions(holdfast_cluster PRIVATE HOLDFASTD_PATH="$<TARGET_FILE:holdfastd>"
                           HOLDFAST_PATH="$<TARGET_FILE:holdfast>"
                           HOLDFAST_ETCD="${CMAKE_SOURCE_DIR}/build/tools/etcd-server/usr/bin/etcd"
                           PUBLIC HOLDFAST_ETCDCTL="${CMAKE_SOURCE_DIR}/build/tools/etcd-client/usr/bin/etcdctl")
holdfast_test(cluster DEPENDS holdfast_cluster etcd_messages holdfast_net_peer holdfast_storage CapnProto::kj-http)
# scripts/setup puts Prometheus there.
target_compile_definitions(cluster_test PRIVATE
  HOLDFAST_PROMETHEUS="${CMAKE_SOURCE_DIR}/build/tools/prometheus/usr/bin/prometheus"
  HOLDFAST_ETCD="${CMAKE_SOURCE_DIR}/build/tools/etcd-server/usr/bin/etcd"
  HOLDFAST_JEPSEN="$<TARGET_FILE:holdfast-jepsen>"
  HOLDFAST_RULES="${CMAKE_SOURCE_DIR}/packaging/prometheus/holdfast.rules.yml")
add_dependencies(cluster_test holdfastd holdfast holdfast-jepsen)
holdfast_cold(holdfast_cluster)

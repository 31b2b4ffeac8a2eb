# Tests that start the real binaries, and then kill, damage and question them.
find_package(nlohmann_json REQUIRED)
holdfast_library(cluster DEPENDS holdfast_lab holdfast_ctl test_paths nlohmann_json::nlohmann_json
                 GTest::gtest CapnProto::kj-http EXCLUDE "_test\\.cc$")
holdfast_cold(holdfast_cluster)

# These have no test that gate.txt names, so the gate does not compile them.
set(beyond_gate alerts auto_join etcd_mixed etcd_move fence full_disk gray hostile_calls jepsen killed_change
                large_delete large_state lease limits many_clients many_members memory overload playground)
list(TRANSFORM beyond_gate APPEND _test.cc)
holdfast_test(cluster DEPENDS holdfast_cluster etcd_messages holdfast_net_peer holdfast_storage CapnProto::kj-http
              BEYOND_GATE ${beyond_gate})
add_dependencies(cluster_gate_test holdfastd holdfast holdfast-jepsen)

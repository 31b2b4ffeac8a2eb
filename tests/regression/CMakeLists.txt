# Each file is about a bug that was found once, and fails without its fix.
holdfast_test(regression DEPENDS holdfast_lab holdfast_client holdfast_server holdfast_raft_cluster holdfast_net_peer holdfast_net holdfast_schema holdfast_storage holdfast_raft holdfast_kv holdfast_base
             SOURCES ../server/members.cc ../server/running_node.cc)

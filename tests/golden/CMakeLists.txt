holdfast_test(golden DEPENDS holdfast_raft_cluster test_paths)
target_sources(golden_test PRIVATE script.cc)

# One test holds what observers say against the bare core.
holdfast_test(sim COMPUTES DEPENDS holdfast_sim holdfast_raft_cluster test_paths)

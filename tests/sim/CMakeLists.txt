# One test holds what observers say against the bare core.
holdfast_test(sim COMPUTES DEPENDS holdfast_sim holdfast_raft_cluster)
target_compile_definitions(sim_test PRIVATE HOLDFAST_SCENARIOS="${CMAKE_SOURCE_DIR}/tests/scenarios")

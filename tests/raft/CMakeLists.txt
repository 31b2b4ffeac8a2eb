holdfast_library(raft_cluster DEPENDS holdfast_raft GTest::gtest EXCLUDE "_test\\.cc$")
holdfast_test(raft COMPUTES DEPENDS holdfast_raft_cluster)
holdfast_cold(raft_test)

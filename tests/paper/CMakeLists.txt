holdfast_test(paper COMPUTES DEPENDS holdfast_raft_cluster)
target_sources(paper_test PRIVATE one_member.cc)
holdfast_cold(paper_test)

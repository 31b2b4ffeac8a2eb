# The explorer reads and sets private fields of raft::Core, so that raft/ needs no code for that.
holdfast_library(explore DEPENDS holdfast_raft EXCLUDE "_test\\.cc$")
target_compile_options(holdfast_explore PRIVATE -fno-access-control)
# A failed CHECK of the core is a finding, so invariants.cc takes the place of base::check_failed().
target_link_options(holdfast_explore INTERFACE
                    LINKER:--wrap=_ZN4base12check_failedEPKcS1_iSt17basic_string_viewIcSt11char_traitsIcEE)
add_executable(holdfast-explore main.cc)
target_link_libraries(holdfast-explore PRIVATE holdfast_explore)
holdfast_test(explore COMPUTES DEPENDS holdfast_explore)
holdfast_cold(explore_test holdfast-explore)

# No test builds this. docs/performance.md says how to run it.
add_executable(state_bench EXCLUDE_FROM_ALL state_bench.cc)
target_link_libraries(state_bench PRIVATE holdfast_storage holdfast_kv holdfast_base ${HOLDFAST_ALLOCATOR})

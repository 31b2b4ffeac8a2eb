# Micro-benchmarks. They are not part of the tests: build the target and run
# build/…/tests/bench/apply_bench by hand.
find_package(benchmark REQUIRED)
add_executable(apply_bench EXCLUDE_FROM_ALL apply_bench.cc)
target_link_libraries(apply_bench PRIVATE holdfast_storage holdfast_kv holdfast_base benchmark::benchmark_main)
add_executable(state_bench EXCLUDE_FROM_ALL state_bench.cc)
target_link_libraries(state_bench PRIVATE holdfast_storage holdfast_kv holdfast_base ${HOLDFAST_ALLOCATOR})

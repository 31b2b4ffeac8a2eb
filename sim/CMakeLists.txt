# The simulator as a library, and its command line. Its tests are in tests/sim.
find_package(CLI11 REQUIRED)
set(HOLDFAST_COMMIT "" CACHE STRING "The commit that a failure of the simulator prints")
holdfast_library(sim DEPENDS holdfast_jepsen_check holdfast_lab holdfast_server_pipeline holdfast_server_offline)
target_compile_definitions(holdfast_sim PUBLIC HOLDFAST_COMMIT="${HOLDFAST_COMMIT}")
# The simulator makes and drops dozens of small objects in each event. With jemalloc it takes an eighth less time.
target_link_libraries(holdfast_sim PUBLIC ${HOLDFAST_ALLOCATOR})

add_executable(holdfast-sim main.cc)
target_link_libraries(holdfast-sim PRIVATE holdfast_sim CLI11::CLI11 Threads::Threads)

# The simulator as a library, and its command line. Its tests are in tests/sim.
find_package(CLI11 REQUIRED)
holdfast_library(sim DEPENDS holdfast_jepsen_check holdfast_lab holdfast_server_pipeline holdfast_server_threads
                 holdfast_server_offline holdfast_verdict
                 PARTS world checks member clients faults scenarios diagnoses)
# The simulator makes and drops dozens of small objects in each event. With jemalloc it takes an eighth less time.
target_link_libraries(holdfast_sim PUBLIC ${HOLDFAST_ALLOCATOR})

add_executable(holdfast-sim main.cc)
target_link_libraries(holdfast-sim PRIVATE holdfast_sim CLI11::CLI11 Threads::Threads)

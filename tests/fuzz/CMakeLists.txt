holdfast_test(fuzz DEPENDS holdfast_jepsen_check holdfast_raft_cluster holdfast_net_peer holdfast_storage
              holdfast_client SOURCES ports/handshakes.cc)

# holdfast-fuzz, the program that attacks the ports of running members.
find_package(CLI11 REQUIRED)
file(GLOB port_sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/ports/*.cc)
add_executable(holdfast-fuzz ${port_sources})
target_include_directories(holdfast-fuzz PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(holdfast-fuzz PRIVATE holdfast_cluster holdfast_net_peer holdfast_kv etcd_messages CLI11::CLI11)
# Most of the compile time goes into headers that these files share.
set_target_properties(holdfast-fuzz PROPERTIES UNITY_BUILD ON UNITY_BUILD_BATCH_SIZE 16)
add_dependencies(holdfast-fuzz holdfastd holdfast)
holdfast_cold(fuzz_test holdfast-fuzz)

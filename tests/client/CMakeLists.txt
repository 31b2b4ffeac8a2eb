holdfast_test(client DEPENDS holdfast_client SOURCES fake_cluster.cc)
add_subdirectory(guard)

holdfast_test(ctl DEPENDS holdfast_ctl SOURCES ../client/fake_cluster.cc)
add_subdirectory(playground)

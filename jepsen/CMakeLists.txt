# Jepsen-style testing of real clusters: histories, checkers, runs, reports, and the
# `holdfast-jepsen` binary.
find_package(CLI11 REQUIRED)
add_subdirectory(history)
add_subdirectory(check)
holdfast_library(jepsen DEPENDS holdfast_jepsen_check holdfast_lab holdfast_guard holdfast_etcd_source CLI11::CLI11
                 APART arguments.cc apis/etcd_messages.cc nodes/client_process.cc)
target_link_libraries(holdfast_jepsen PRIVATE etcd_messages)
target_compile_definitions(holdfast_jepsen PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")
# Its parts, each in a folder.
file(GLOB parts CONFIGURE_DEPENDS actors/*.cc apis/*.cc drivers/*.cc nodes/*.cc report/*.cc systems/*.cc
     workloads/*.cc)
target_sources(holdfast_jepsen PRIVATE ${parts})
add_executable(holdfast-jepsen main.cc)
target_link_libraries(holdfast-jepsen PRIVATE holdfast_jepsen)

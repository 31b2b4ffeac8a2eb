# Jepsen-style testing of real clusters: histories, checkers, runs, reports, and the
# `holdfast-jepsen` binary.
find_package(CLI11 REQUIRED)
add_subdirectory(history)
add_subdirectory(check)
holdfast_library(jepsen DEPENDS holdfast_jepsen_check holdfast_lab holdfast_guard holdfast_etcd_source CLI11::CLI11
                 PARTS actors apis drivers nodes report systems workloads
                 APART arguments.cc apis/etcd_messages.cc nodes/client_process.cc)
target_link_libraries(holdfast_jepsen PRIVATE etcd_messages)
target_compile_definitions(holdfast_jepsen PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")
add_executable(holdfast-jepsen main.cc)
target_link_libraries(holdfast-jepsen PRIVATE holdfast_jepsen)

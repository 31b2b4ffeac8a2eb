# One library a wing, in the order in which they may include each other; docs/architecture.md draws it.
find_package(spdlog REQUIRED)
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)

foreach(wing process replica detector loop status threads pipeline watch door offline)
  add_subdirectory(${wing})
endforeach()

holdfast_library(server DEPENDS holdfast_server_door holdfast_server_offline)
add_executable(holdfastd main.cc)
target_link_libraries(holdfastd PRIVATE holdfast_server ${HOLDFAST_ALLOCATOR})

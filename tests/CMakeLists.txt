# Every folder of tests with a CMakeLists.txt of its own.
file(GLOB test_folders CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*/CMakeLists.txt)
foreach(list_file ${test_folders})
  get_filename_component(folder ${list_file} DIRECTORY)
  add_subdirectory(${folder})
endforeach()

# The test programs: a line each, "NAME computes|waits PATH".
get_property(programs GLOBAL PROPERTY HOLDFAST_TESTS)
# What the gate runs. The other tiers build everything.
get_property(gate_targets GLOBAL PROPERTY HOLDFAST_GATE)
add_custom_target(gate)
add_dependencies(gate ${gate_targets} holdfast holdfastd holdfast-jepsen clock_offset)
list(JOIN programs "\n" programs)
file(GENERATE OUTPUT ${CMAKE_BINARY_DIR}/tests.list CONTENT "${programs}\n")

# CTest learns of them when it starts, since only a built program can list its tests.
set(lines "set(source \"${PROJECT_SOURCE_DIR}\")" "set(build \"${CMAKE_BINARY_DIR}\")"
          "set(sanitizers \"${HOLDFAST_SANITIZE}\")" "include(\${source}/tests/runner/suites.cmake)")
if(CMAKE_BINARY_DIR STREQUAL "${PROJECT_SOURCE_DIR}/build/release")
  list(APPEND lines "include(\${source}/tests/runner/checks.cmake)")
endif()
list(JOIN lines "\n" lines)
file(GENERATE OUTPUT ${CMAKE_CURRENT_BINARY_DIR}/declare.cmake CONTENT "${lines}\n")
set_property(DIRECTORY APPEND PROPERTY TEST_INCLUDE_FILES ${CMAKE_CURRENT_BINARY_DIR}/declare.cmake)

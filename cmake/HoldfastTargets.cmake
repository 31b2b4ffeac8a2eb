# holdfast_library(NAME DEPENDS … [PARTS …] [APART …])
#                                   one library a folder: all its .cc files, and those of the subfolders in PARTS.
#                                   Those of APART stay out of its unity unit, since only they need the code of
#                                   client.capnp.
# holdfast_test(NAME DEPENDS … [SOURCES …] [BEYOND_GATE …] [COMPUTES])
#                                   one test program a folder of tests/, all its *_test.cc files. It is not
#                                   optimized, unless it is cold or COMPUTES. One that COMPUTES runs on the time
#                                   that the others leave, so none of its tests may depend on a clock.
#                                   With BEYOND_GATE there is also NAME_gate_test, which lacks those files.
# holdfast_cold(TARGET…)            with HOLDFAST_QUICK, these are optimized only lightly, which nearly halves the time
#                                   to compile them. A program has one copy of each template: the first that it links.
# The first two glob, so that adding a file is adding a file.
find_package(Threads REQUIRED)

function(holdfast_cold)
  if(HOLDFAST_QUICK AND CMAKE_BUILD_TYPE STREQUAL "Release")
    set_property(TARGET ${ARGN} APPEND PROPERTY COMPILE_OPTIONS -Og)
  endif()
endfunction()

# Sets HOLDFAST_APART_<name> to those sources of a library that are in HOLDFAST_EDITED, so that their next edit does not
# compile the whole unit. A change of that list does. So it changes only when the unit has an edit anyway.
function(holdfast_note_edits name)
  set(edited "")
  foreach(file IN LISTS HOLDFAST_EDITED)
    if("${PROJECT_SOURCE_DIR}/${file}" IN_LIST ARGN)
      list(APPEND edited "${PROJECT_SOURCE_DIR}/${file}")
    endif()
  endforeach()
  set(in_unit ${edited})
  list(REMOVE_ITEM in_unit ${HOLDFAST_APART_${name}})
  list(LENGTH edited count)
  # Six sources, each alone, take about as long as their unit.
  if(in_unit AND count LESS 6)
    set(HOLDFAST_APART_${name} "${edited}" CACHE INTERNAL "")
  endif()
endfunction()

function(holdfast_library name)
  cmake_parse_arguments(ARG "" "" "DEPENDS;EXCLUDE;PARTS;APART" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.cc ${CMAKE_CURRENT_SOURCE_DIR}/*.h)
  foreach(part ${ARG_PARTS})
    file(GLOB more CONFIGURE_DEPENDS ${part}/*.cc ${part}/*.h)
    list(APPEND sources ${more})
  endforeach()
  foreach(pattern ${ARG_EXCLUDE})
    list(FILTER sources EXCLUDE REGEX ${pattern})
  endforeach()
  list(FILTER sources EXCLUDE REGEX "/main\\.cc$")
  add_library(holdfast_${name} STATIC ${sources})
  target_include_directories(holdfast_${name} PUBLIC ${PROJECT_SOURCE_DIR})
  target_link_libraries(holdfast_${name} PUBLIC ${ARG_DEPENDS})
  # Each unit of a unity build optimises the same templates of KJ, CLI11 and the standard library again. That takes
  # longer than our own code, so a library is one unit.
  set_target_properties(holdfast_${name} PROPERTIES LINKER_LANGUAGE CXX UNITY_BUILD_BATCH_SIZE 0)
  holdfast_note_edits(${name} ${sources})
  set_property(SOURCE ${ARG_APART} ${HOLDFAST_APART_${name}} PROPERTY SKIP_UNITY_BUILD_INCLUSION ON)
endfunction()

function(holdfast_test name)
  cmake_parse_arguments(ARG "COMPUTES" "" "DEPENDS;SOURCES;BEYOND_GATE" ${ARGN})
  file(GLOB sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} *_test.cc)
  list(APPEND sources ${ARG_SOURCES})
  find_package(GTest REQUIRED)
  set(gate ${name}_test)
  set(compiled ${name}_test)
  if(ARG_BEYOND_GATE)
    list(REMOVE_ITEM sources ${ARG_BEYOND_GATE})
    set(gate ${name}_gate_test)
    list(APPEND compiled ${name}_gate)
    add_library(${name}_gate OBJECT ${sources})
    add_executable(${gate})
    add_executable(${name}_test ${ARG_BEYOND_GATE})
    target_link_libraries(${gate} PRIVATE ${name}_gate)
    target_link_libraries(${name}_test PRIVATE ${name}_gate)
    add_dependencies(${name}_test ${gate})
  else()
    add_executable(${name}_test ${sources})
  endif()
  set(kind waits)
  if(ARG_COMPUTES)
    set(kind computes)
  endif()
  foreach(target ${compiled})
    if(NOT ARG_COMPUTES)
      # glibc may warn that it fortifies only optimized code. _FORTIFY_SOURCE must stay all the same: the size of an
      # endpoint of Asio 1.36 depends on it.
      target_compile_options(${target} PRIVATE -O0 -Wno-cpp)
    endif()
    # Each unit reads the same headers, which takes as long as five files. Larger ones would need too much memory.
    if(NOT HOLDFAST_SANITIZE)
      set_target_properties(${target} PROPERTIES UNITY_BUILD_BATCH_SIZE 24)
    endif()
    target_include_directories(${target} PRIVATE ${PROJECT_SOURCE_DIR})
    target_link_libraries(${target} PRIVATE ${ARG_DEPENDS} GTest::gtest GTest::gtest_main GTest::gmock)
  endforeach()
  set_property(GLOBAL APPEND PROPERTY HOLDFAST_TESTS "${name} ${kind} $<TARGET_FILE:${name}_test>")
  set_property(GLOBAL APPEND PROPERTY HOLDFAST_GATE ${gate})
endfunction()

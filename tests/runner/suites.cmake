# Tells CTest of the GoogleTest programs in tests.list. CTest reads this each time it starts. The file that includes it
# sets `source` and `build` to these two folders, and `sanitizers` to those of the build.
cmake_policy(VERSION 3.25)

set(scale 1)
if("$ENV{HOLDFAST_TIME_SCALE}" MATCHES "^[1-9][0-9]*$")
  set(scale $ENV{HOLDFAST_TIME_SCALE})
endif()
# It only catches a hang.
math(EXPR limit_s "900 * ${scale}")
# Members of the gate wait so many times longer for each other. Then a busy machine moves no leadership.
set(patience 4)
if(scale GREATER patience)
  set(patience ${scale})
endif()

# declare(NAME TIER [COMPUTES | ALONE] [COST SECONDS] [LABEL LABEL] RUN COMMAND…)
#
# TIER is gate, ci or all; each includes those before it. Each core runs two tests that mostly wait, and one that
# COMPUTES. That one gets only the time that the others leave, so it must not depend on a clock. Beside a test that
# runs ALONE there is no other. The highest COST begins first.
function(declare name tier)
  cmake_parse_arguments(PARSE_ARGV 2 ARG "COMPUTES;ALONE" "COST;LABEL" "RUN")
  if(sanitizers)
    list(PREPEND ARG_RUN ${source}/tests/runner/sanitized)
  endif()
  set(kind waits)
  if(ARG_COMPUTES)
    set(kind computes)
    list(PREPEND ARG_RUN chrt --idle 0)
    math(EXPR limit_s "3 * ${limit_s}")  # on a slow machine it may have to wait for all the others
  endif()
  add_test(${name} ${source}/tests/runner/isolated ${ARG_RUN})
  set_tests_properties(${name} PROPERTIES LABELS "${tier};${ARG_LABEL}" TIMEOUT ${limit_s} WORKING_DIRECTORY ${source}
                       RUN_SERIAL ${ARG_ALONE} RESOURCE_GROUPS ${kind}:1)
  if(ARG_COST)
    set_tests_properties(${name} PROPERTIES COST ${ARG_COST})
  endif()
endfunction()

# part(NAME MINUTES CHECK…)
#
# A part of `scripts/test --all`, which is expected to take MINUTES on two cores. A test belongs to the first part that
# names it as --only would. The CHECK tier:ci stands for the tests of .ci/run.
function(part name minutes)
  add_test(part.${name} true ${ARGN})
  set_tests_properties(part.${name} PROPERTIES LABELS "part;minutes=${minutes}" DISABLED ON)
endfunction()

# nightly(NAME MINUTES LINE [SHORT [MINUTES LINE]] [NEEDS NEED…])
#
# Declares nightly.NAME, a line of shell that is expected to take MINUTES on two cores. SHORT also declares short.NAME,
# in a smaller size or in the same. nightly.py runs them, and has the kinds of NEED.
function(nightly name minutes line)
  cmake_parse_arguments(PARSE_ARGV 3 ARG "" "" "SHORT;NEEDS")
  list(JOIN ARG_NEEDS " " needs)
  set(tiers nightly)
  if("SHORT" IN_LIST ARGN)
    list(APPEND tiers short)
  endif()
  foreach(tier IN LISTS tiers)
    if(tier STREQUAL "short" AND ARG_SHORT)
      list(POP_FRONT ARG_SHORT minutes line)
    endif()
    math(EXPR part_limit_s "${limit_s} + 3 * 60 * ${minutes}")
    add_test(${tier}.${name} sh -c "${line}")
    # A plain `ctest` leaves them out.
    set_tests_properties(${tier}.${name} PROPERTIES LABELS "nightly;minutes=${minutes};needs=${needs}"
                         TIMEOUT ${part_limit_s} DISABLED ON)
  endforeach()
endfunction()

# Sets `names` to the tests of a program that match a filter. It stays empty if the program is not built.
function(list_tests program filter)
  execute_process(COMMAND ${program} --gtest_list_tests --gtest_filter=${filter} OUTPUT_VARIABLE listed ERROR_QUIET)
  string(REGEX REPLACE " *#[^\n]*" "" listed "${listed}")
  string(REPLACE "\n" ";" lines "${listed}")
  set(names "")
  foreach(line IN LISTS lines)
    if(line MATCHES "^[^ ]+\\.$")
      set(fixture ${line})
    elseif(line MATCHES "^  ([^ ]+)$")
      list(APPEND names ${fixture}${CMAKE_MATCH_1})
    endif()
  endforeach()
  set(names "${names}" PARENT_SCOPE)
endfunction()

# Each test of real processes has a process of its own. Those of gate.txt are steady, and run side by side with
# patient members. The others bound a time, so the tier `all` runs each of them alone, with the default timeouts.
function(declare_cluster program)
  list_tests(${program} *)
  set(beyond_gate ${names})
  string(REGEX REPLACE "_test$" _gate_test gate_program ${program})
  list_tests(${gate_program} *)
  if(NOT names)
    declare(cluster gate LABEL gtest RUN ${gate_program})
    return()
  endif()
  set(others ${names})
  file(STRINGS ${source}/tests/cluster/gate.txt patterns REGEX "^[^#]")
  foreach(line IN LISTS patterns)
    string(REGEX REPLACE "^-" "" pattern ${line})
    string(REPLACE "." "\\." expression "^${pattern}$")
    string(REPLACE "*" ".*" expression "${expression}")
    set(matching ${others})
    list(FILTER matching INCLUDE REGEX "${expression}")
    if(NOT matching)
      declare(cluster.${pattern} gate LABEL gtest
              RUN echo "This line of gate.txt names no test. Correct it, or beyond_gate in the CMakeLists.txt there.")
    endif()
    list(REMOVE_ITEM others ${matching})
    if(line MATCHES "^-")
      continue()
    endif()
    list(REMOVE_ITEM beyond_gate ${matching})
    foreach(name IN LISTS matching)
      declare(cluster.${name} gate LABEL gtest
              RUN env HOLDFAST_TIME_SCALE=${patience} ${gate_program} --gtest_filter=${name})
    endforeach()
  endforeach()
  foreach(name IN LISTS beyond_gate)
    declare(cluster.${name} all ALONE LABEL gtest RUN ${program} --gtest_filter=${name})
  endforeach()
endfunction()

file(STRINGS ${build}/tests.list suites)
foreach(line IN LISTS suites)
  string(REGEX MATCH "^([^ ]+) ([^ ]+) (.+)$" line "${line}")
  set(suite ${CMAKE_MATCH_1})
  set(program ${CMAKE_MATCH_3})
  if(suite STREQUAL "cluster")
    declare_cluster(${program})
  elseif(CMAKE_MATCH_2 STREQUAL "computes")
    declare(${suite} gate COMPUTES COST 60 LABEL gtest RUN ${program})
  else()
    declare(${suite} gate COST 100 LABEL gtest RUN ${program})
  endif()
endforeach()
math(EXPR all_seeds_s "5 * ${limit_s}")
set_tests_properties(sim PROPERTIES TIMEOUT ${all_seeds_s})

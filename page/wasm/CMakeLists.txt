# The simulator as WebAssembly. A project of its own, since it has another compiler: scripts/page builds it.
cmake_minimum_required(VERSION 3.25)
project(holdfast_page LANGUAGES CXX)
cmake_path(GET CMAKE_CURRENT_SOURCE_DIR PARENT_PATH root)
cmake_path(GET root PARENT_PATH root)
set(HOLDFAST_CAPNP "" CACHE PATH "The folder src of Cap'n Proto's sources")

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
find_program(HOLDFAST_CCACHE ccache)
if(HOLDFAST_CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${HOLDFAST_CCACHE})
endif()

# The same program as `holdfast-sim`, without what needs a disk, a socket or a thread.
set(folders base health kv raft server/replica server/pipeline client/verdict sim)
foreach(folder ${folders})
  file(GLOB found CONFIGURE_DEPENDS ${root}/${folder}/*.cc)
  list(APPEND sources ${found})
endforeach()
list(FILTER sources EXCLUDE REGEX "_test\\.cc$|/base/(clock|core_dumps|open_files|partial_file|fault_switch|scheduler_times|system_random)\\.cc$")
list(FILTER sources EXCLUDE REGEX "/sim/(main|campaign|totals|shrink|scenario|scenario_table|diagnosis|diagnosis_table|verdict_check)\\.cc$")
foreach(file schema/read_data schema/write_data storage/append_plan storage/codec storage/log_guard storage/log_rows storage/log_tail
             storage/memory_engine storage/memory_log storage/reconcile storage/snapshot storage/state_verdict
             storage/format1/rows
             server/detector/observer server/detector/observer_codec server/detector/observer_self
             server/detector/own_conditions server/threads/snapshot_transfers server/offline/next_generation client/attempts
             client/lock_queue
             net/address net/revocations lab/acts lab/offer lab/order jepsen/check/search
             server/detector/observer_findings storage/snapshot_file server/detector/observer_pool
             server/detector/observer_transfer server/detector/write_meter server/detector/member_status
             server/detector/observer_space cli/conditions cli/playground/page_verdict)
  list(APPEND sources ${root}/${file}.cc)
endforeach()

# Cap'n Proto's serialization, and the code that it makes from our schemas.
foreach(schema data stored peer)
  set(made ${CMAKE_BINARY_DIR}/schema/${schema}.capnp.c++)
  add_custom_command(
    OUTPUT ${made} ${CMAKE_BINARY_DIR}/schema/${schema}.capnp.h
    COMMAND capnp compile -oc++:${CMAKE_BINARY_DIR} --src-prefix=${root} -I${root} ${root}/schema/${schema}.capnp
    DEPENDS ${root}/schema/${schema}.capnp)
  list(APPEND made_sources ${made})
endforeach()
foreach(file arena blob layout list any message serialize c++.capnp)
  list(APPEND capnp_sources ${HOLDFAST_CAPNP}/capnp/${file}.c++)
endforeach()
foreach(file array common memory string table units hash)
  list(APPEND capnp_sources ${HOLDFAST_CAPNP}/kj/${file}.c++)
endforeach()
set_source_files_properties(${made_sources} ${capnp_sources} PROPERTIES COMPILE_OPTIONS "-w"
                            SKIP_UNITY_BUILD_INCLUSION ON)

add_executable(simulator ${sources} simulator.cc kj.cc ${made_sources} ${capnp_sources})
set_target_properties(simulator PROPERTIES SUFFIX .wasm)
target_include_directories(simulator PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/instead ${root})
target_include_directories(simulator SYSTEM PRIVATE ${CMAKE_BINARY_DIR} ${HOLDFAST_CAPNP} ${CMAKE_BINARY_DIR}/headers)
target_compile_definitions(simulator PRIVATE CAPNP_LITE=1 KJ_USE_FUTEX=1 XXH_INLINE_ALL=1)
target_compile_options(simulator PRIVATE -fvisibility=hidden)
target_link_options(simulator PRIVATE -mexec-model=reactor -Wl,--strip-all -Wl,-z,stack-size=1048576)

# Compiler, linker and sanitizer settings that every target shares.
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release CACHE STRING "" FORCE)
endif()
option(HOLDFAST_QUICK "Optimize cold code, such as that of the command line, only lightly" OFF)
set(HOLDFAST_SANITIZE "" CACHE STRING "Sanitizers, comma separated: address,undefined or thread")

# Each compiler has warnings of its own. They are errors only with the one that CI uses.
set(werror "")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 13)
  set(werror -Werror)
endif()
# Not -Wnon-virtual-dtor: KJ's interfaces have none by design (-Wdelete-non-virtual-dtor stays on).
# Not -Wmaybe-uninitialized: GCC 12 reports it inside kj::Maybe and std::variant where nothing is.
add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Woverloaded-virtual -Wno-maybe-uninitialized
                    ${werror} -fno-omit-frame-pointer)
# Names files relative to this folder, in messages and for debuggers. So no object has a machine's path, and
# every checkout can take the objects that ccache has from another one.
add_compile_options(-ffile-prefix-map=${PROJECT_SOURCE_DIR}/=)
# CHECK is on in every build type, so NDEBUG changes only what libraries do. Symbols and frame pointers
# are enough for stacks and profiles. CXXFLAGS=-g adds line numbers, and changes no instruction.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG")
# The sanitizer presets bring their own: without any optimisation they would be ten times slower.
if(NOT HOLDFAST_SANITIZE)
  set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")
endif()

# Debian's hardening. Some compilers fortify by themselves, and the sanitizers do not see into fortified calls.
add_compile_options(-fstack-protector-strong -fstack-clash-protection -Wformat-security)
add_link_options(LINKER:-z,relro,-z,now)
if(NOT CMAKE_BUILD_TYPE STREQUAL "Debug" AND NOT HOLDFAST_SANITIZE AND NOT CMAKE_CXX_FLAGS MATCHES "_FORTIFY_SOURCE")
  add_compile_options(-U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=2)
endif()
# An index out of range, or `*` on an empty optional, aborts as a failed CHECK does.
add_compile_definitions(_GLIBCXX_ASSERTIONS)

# A fused multiply-add rounds differently, so a seed of the simulator could give another run than on x86-64.
if(NOT CMAKE_SYSTEM_PROCESSOR STREQUAL "x86_64")
  add_compile_options(-ffp-contract=off -Wno-psabi)
endif()

if(HOLDFAST_SANITIZE)
  add_compile_options(-fsanitize=${HOLDFAST_SANITIZE} -fno-sanitize-recover=all)
  add_link_options(-fsanitize=${HOLDFAST_SANITIZE})
  if(HOLDFAST_SANITIZE MATCHES "undefined")
    # These four guard each access to memory, which AddressSanitizer guards too. They take half of the
    # time that a build under both takes.
    add_compile_options(-fno-sanitize=null,alignment,object-size,vptr)
    # As shared libraries, GCC's two runtimes disagree on log_path, which tests/runner/sanitized needs.
    add_link_options("$<$<CXX_COMPILER_ID:GNU>:-static-libasan;-static-libubsan>")
  endif()
  if(HOLDFAST_SANITIZE MATCHES "thread")
    # GCC 12 warns about fences in Asio under TSan; the fences themselves are fine.
    add_compile_options(-Wno-tsan)
  endif()
endif()

# A file's own names stand beside those of its neighbours then; GCC takes them for a header's.
if(CMAKE_UNITY_BUILD)
  add_compile_options(-Wno-subobject-linkage)
endif()

# GCC spends a sixth of its time on collecting garbage, since it assumes 1 GiB of memory at most. Where each of Ninja's
# jobs can have 4 GiB, it may collect later. The code that it makes is the same.
cmake_host_system_information(RESULT memory_mib QUERY TOTAL_PHYSICAL_MEMORY)
cmake_host_system_information(RESULT cores QUERY NUMBER_OF_LOGICAL_CORES)
foreach(file /sys/fs/cgroup/memory.max /sys/fs/cgroup/memory/memory.limit_in_bytes)
  if(EXISTS ${file})
    file(STRINGS ${file} container_bytes REGEX "^[0-9]+$")
  endif()
endforeach()
math(EXPR memory_bytes "${memory_mib} << 20")
math(EXPR needed_bytes "(${cores} + 2) << 32")
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND memory_bytes GREATER needed_bytes AND NOT container_bytes LESS needed_bytes)
  add_compile_options(--param=ggc-min-heapsize=1048576)
endif()

# Ninja counts only the cores, but one compiler takes up to about 1.8 GiB.
if(container_bytes LESS memory_bytes)
  set(memory_bytes ${container_bytes})
endif()
math(EXPR jobs "${memory_bytes} / (1800 << 20)")
if(jobs LESS 1)
  set(jobs 1)
endif()
set_property(GLOBAL APPEND PROPERTY JOB_POOLS memory=${jobs})
set(CMAKE_JOB_POOL_COMPILE memory)
set(CMAKE_JOB_POOL_LINK memory)

find_program(HOLDFAST_CCACHE ccache)
if(HOLDFAST_CCACHE)
  set(CMAKE_CXX_COMPILER_LAUNCHER ${HOLDFAST_CCACHE})
endif()
# mold 2.40 cannot read the linker scripts of GCC 16.
include(CheckLinkerFlag)
check_linker_flag(CXX -fuse-ld=mold HOLDFAST_MOLD_LINKS)
if(HOLDFAST_MOLD_LINKS)
  add_link_options(-fuse-ld=mold)
endif()
set_property(GLOBAL PROPERTY USE_FOLDERS ON)

# CMake also looks for libraries beside each entry of PATH. It would mix conda's fmt with the system's spdlog.
set(CMAKE_FIND_USE_SYSTEM_ENVIRONMENT_PATH OFF)

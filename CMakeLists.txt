# Holdfast: one library a folder. The link lists are the arrows of docs/architecture.md, and tests/tidy
# holds both against the includes.
#
# Another project may add this folder with add_subdirectory() or FetchContent. It gets the C++ client alone, as
# the target Holdfast::client, and keeps its own settings.
cmake_minimum_required(VERSION 3.25)
# C is enabled because Debian's CapnProto package configuration needs it.
project(holdfast VERSION 0.11.0 LANGUAGES C CXX)

set(CMAKE_CXX_STANDARD 20)
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)

if(PROJECT_IS_TOP_LEVEL)
  set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
  # Every program in one place: `holdfast` looks for `holdfastd` beside itself.
  set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
  include(HoldfastOptions)
else()
  # The other project's warnings are meant for its own code.
  add_compile_options(-w)
endif()
include(HoldfastTargets)
include(HoldfastVersions)

# Found once, here: its imported targets must be seen by every folder, and it cannot be found twice.
if(NOT TARGET CapnProto::capnp-rpc)
  find_package(CapnProto REQUIRED)
endif()
holdfast_check_client_versions()

# The C++ client, and what it needs.
foreach(folder base kv schema net client holdfast)
  add_subdirectory(${folder})
endforeach()
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()

foreach(package RocksDB CLI11 spdlog nlohmann_json)
  find_package(${package} REQUIRED)
endforeach()
# Only the package's own file links Abseil, which newer versions need. Debian 12 has no such file.
find_package(Protobuf CONFIG QUIET)
if(NOT Protobuf_FOUND)
  find_package(Protobuf MODULE REQUIRED)
endif()
holdfast_check_server_versions()
include(HoldfastAllocator)
enable_testing()
foreach(folder schema/dump raft health storage etcd server lab cli jepsen sim tests)
  add_subdirectory(${folder})
endforeach()
include(HoldfastInstall)
include(HoldfastStatic)

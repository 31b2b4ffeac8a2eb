# Stops with a plain message if the compiler or a library has a version that the sources do not fit. The lowest
# versions are those of Debian 12.
#
# holdfast_check_version(NAME FOUND LOWEST [BELOW])
function(holdfast_check_version name found lowest)
  set(wanted "${lowest} or later")
  if(ARGN)
    string(APPEND wanted ", and below ${ARGN}")
  endif()
  if(found STREQUAL "")
    message(WARNING "Holdfast needs ${name} ${wanted}. The one here does not tell its version.")
  elseif(found VERSION_LESS lowest OR (ARGN AND NOT found VERSION_LESS "${ARGN}"))
    message(FATAL_ERROR "Holdfast needs ${name} ${wanted}. This is ${found}. docs/install.md lists what a build "
                        "needs; CMAKE_PREFIX_PATH points to libraries in other places.")
  endif()
endfunction()

function(holdfast_check_client_versions)
  if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
    holdfast_check_version(GCC "${CMAKE_CXX_COMPILER_VERSION}" 12)
  endif()
  holdfast_check_version("Cap'n Proto" "${CapnProto_VERSION}" 0.9.2 2)
  find_package(OpenSSL REQUIRED)
  holdfast_check_version(OpenSSL "${OPENSSL_VERSION}" 3.0)
  find_path(ASIO_INCLUDE asio.hpp REQUIRED)
  file(STRINGS ${ASIO_INCLUDE}/asio/version.hpp line REGEX "^#define ASIO_VERSION ")
  string(REGEX MATCH "[0-9]+" number "${line}")
  math(EXPR major "${number} / 100000")
  math(EXPR minor "${number} / 100 % 1000")
  holdfast_check_version(Asio ${major}.${minor} 1.22)
endfunction()

function(holdfast_check_server_versions)
  # RocksDB 11 opens databases through other functions.
  holdfast_check_version(RocksDB "${RocksDB_VERSION}" 7.8 11)
  if(RocksDB_VERSION VERSION_GREATER_EQUAL 8 AND RocksDB_VERSION VERSION_LESS 8.5.3)
    message(FATAL_ERROR "RocksDB ${RocksDB_VERSION} can lose rows in a compaction after a read error. Use 7.8 to 7.10, "
                        "or 8.5.3 or later.")
  endif()
  holdfast_check_version(CLI11 "${CLI11_VERSION}" 2.1)
  holdfast_check_version(spdlog "${spdlog_VERSION}" 1.10)
  holdfast_check_version(nlohmann-json "${nlohmann_json_VERSION}" 3.11)
  holdfast_check_version("Protocol Buffers" "${Protobuf_VERSION}" 3.21)
endfunction()

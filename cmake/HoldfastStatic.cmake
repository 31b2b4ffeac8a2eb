# The target holdfast_static_programs links the objects of each program once more, into static/ of the build
# folder. These programs load no shared library, so they run on any Linux. scripts/package ships them.

# Adds to `ours` the libraries of this tree that `target` links, and to `others` all else that they name.
function(holdfast_collect_links target)
  get_target_property(links ${target} LINK_LIBRARIES)
  foreach(link IN LISTS links)
    set(imported ON)
    if(TARGET ${link})
      get_target_property(imported ${link} IMPORTED)
    endif()
    if(imported)
      list(APPEND others ${link})
    elseif(NOT link IN_LIST ours)
      list(APPEND ours ${link})
      holdfast_collect_links(${link})
    endif()
  endforeach()
  return(PROPAGATE ours others)
endfunction()

function(holdfast_static_program program)
  set(ours "")
  set(others "")
  holdfast_collect_links(${program})
  set(static ${program}-static)
  add_executable(${static} EXCLUDE_FROM_ALL $<TARGET_OBJECTS:${program}> $<TARGET_OBJECTS:static_names>)
  # The file keeps the target's name. With the program's own, `ninja holdfastd` would build this one.
  set_target_properties(${static} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/static)
  add_dependencies(${static} ${ours})
  # By their files: as targets they would bring their shared libraries along.
  list(TRANSFORM ours REPLACE "(.+)" "$<TARGET_FILE:\\1>")
  set(rocksdb rocksdb)
  if(HOLDFAST_ROCKSDB_ARCHIVE)
    set(rocksdb ${HOLDFAST_ROCKSDB_ARCHIVE})
  endif()
  set(allocator "")
  if(HOLDFAST_ALLOCATOR IN_LIST others)
    set(allocator jemalloc_pic)
  endif()
  target_link_libraries(${static} PRIVATE -Wl,--start-group ${ours} static_spdlog ${allocator}
                        capnp-rpc capnp kj-http kj-async kj ${rocksdb} protobuf nghttp2 ssl crypto crypt xxhash
                        snappy lz4 zstd bz2 z -Wl,--end-group)
  target_link_options(${static} PRIVATE -static-pie -Wl,--gc-sections -Wl,-z,relro,-z,now)
  add_dependencies(holdfast_static_programs ${static})
endfunction()

# A static C library would load the host's modules for names and users, which are made for another version of it.
# The host's openssl.cnf may name such modules, too, and settings that our OpenSSL does not know.
file(CONFIGURE OUTPUT static_names.cc CONTENT [[
#include <nss.h>
#include <openssl/crypto.h>
__attribute__((constructor)) static void use_built_in_lookups() {
  __nss_configure_lookup("hosts", "files dns");
  __nss_configure_lookup("passwd", "files");
  __nss_configure_lookup("group", "files");
  __nss_configure_lookup("services", "files");
  OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, nullptr);
}
]])
add_library(static_names OBJECT EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/static_names.cc)

# Debian has no archive of spdlog or fmt, but their headers hold the code.
set(parts spdlog common async_logger logger pattern_formatter details/backtracer details/registry details/os
          details/log_msg details/log_msg_buffer details/periodic_worker details/thread_pool sinks/sink
          sinks/base_sink sinks/ansicolor_sink)
list(TRANSFORM parts REPLACE "(.+)" "#include <spdlog/\\1-inl.h>")
list(JOIN parts "\n" parts)
file(CONFIGURE OUTPUT static_spdlog.cc CONTENT [[
#include <spdlog/async.h>
#include <spdlog/spdlog.h>
@parts@
template class spdlog::sinks::base_sink<std::mutex>;
]] @ONLY)
add_library(static_spdlog STATIC EXCLUDE_FROM_ALL ${PROJECT_BINARY_DIR}/static_spdlog.cc)
target_compile_definitions(static_spdlog PRIVATE SPDLOG_COMPILED_LIB SPDLOG_FMT_EXTERNAL FMT_HEADER_ONLY)
target_compile_options(static_spdlog PRIVATE -w)

add_custom_target(holdfast_static_programs)
foreach(program holdfast holdfastd holdfast-jepsen holdfast-sim)
  holdfast_static_program(${program})
endforeach()

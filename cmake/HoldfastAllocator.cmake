# Sets HOLDFAST_ALLOCATOR. With jemalloc a member takes less CPU time than with the allocator of glibc.

# These two sanitizers bring their own.
if(HOLDFAST_SANITIZE MATCHES "address|thread")
  return()
endif()
find_library(HOLDFAST_ALLOCATOR jemalloc REQUIRED)

# The jemalloc of conda-forge has aligned_alloc() under another name. Asio would get memory from glibc, and jemalloc
# would crash on freeing it.
include(CheckLibraryExists)
check_library_exists(${HOLDFAST_ALLOCATOR} __aligned_alloc "" HOLDFAST_ALIGNED_ALLOC_IS_RENAMED)
if(HOLDFAST_ALIGNED_ALLOC_IS_RENAMED)
  file(CONFIGURE OUTPUT aligned_alloc.cc CONTENT [[
#include <malloc.h>
extern "C" void* aligned_alloc(size_t alignment, size_t size) noexcept { return memalign(alignment, size); }
]])
  add_library(whole_jemalloc STATIC ${PROJECT_BINARY_DIR}/aligned_alloc.cc)
  target_link_libraries(whole_jemalloc PUBLIC ${HOLDFAST_ALLOCATOR})
  target_link_options(whole_jemalloc INTERFACE LINKER:--undefined=aligned_alloc)
  set(HOLDFAST_ALLOCATOR whole_jemalloc)
endif()

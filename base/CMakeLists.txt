holdfast_library(base)
find_path(XXHASH_INCLUDE xxhash.h REQUIRED)
find_library(XXHASH_LIBRARY xxhash REQUIRED)
target_link_libraries(holdfast_base PUBLIC Threads::Threads PRIVATE ${XXHASH_LIBRARY})

# A file of its own, so that a new commit compiles nothing else.
include(HoldfastCommit)
holdfast_find_commit(commit)
set(commit_source ${CMAKE_CURRENT_BINARY_DIR}/commit.cc)
file(CONFIGURE OUTPUT ${commit_source}
     CONTENT "#include \"base/commit.h\"\nconst char* base::commit() { return \"@commit@\"; }\n" @ONLY)
target_sources(holdfast_base PRIVATE ${commit_source})
set_source_files_properties(${commit_source} PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

# The other tests of this folder are scripts: see tests/runner/checks.cmake.
add_executable(library-client library_client.cc)
target_link_libraries(library-client PRIVATE holdfast_api)

# Programs that the tests in Python call.
add_executable(library-client library_client.cc)
target_link_libraries(library-client PRIVATE holdfast_api)
add_executable(library-calls library_calls.cc)
target_link_libraries(library-calls PRIVATE holdfast_api)
add_executable(example-service ${PROJECT_SOURCE_DIR}/examples/cpp/service/main.cc)
target_link_libraries(example-service PRIVATE holdfast_api)

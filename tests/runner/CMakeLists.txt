# For `scripts/test --stalls`.
add_library(stalls MODULE stalls.cc)
target_link_libraries(stalls PRIVATE ${CMAKE_DL_LIBS})
# For tests/operations/aging_test.py.
add_library(clock_offset MODULE clock_offset.cc)
target_link_libraries(clock_offset PRIVATE ${CMAKE_DL_LIBS})
# For tests/operations/run_errors_test.py.
add_library(failing_call MODULE failing_call.cc)
target_link_libraries(failing_call PRIVATE ${CMAKE_DL_LIBS})
# For the tests that read files of the checkout, or start programs.
add_library(test_paths STATIC paths.cc)
target_include_directories(test_paths PUBLIC ${PROJECT_SOURCE_DIR})
target_compile_definitions(test_paths PRIVATE SOURCE_FOLDER="${PROJECT_SOURCE_DIR}"
                           PROGRAMS_FOLDER="${CMAKE_RUNTIME_OUTPUT_DIRECTORY}")

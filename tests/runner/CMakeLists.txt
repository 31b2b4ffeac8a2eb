# For `scripts/test --stalls`.
add_library(stalls MODULE stalls.cc)
target_link_libraries(stalls PRIVATE ${CMAKE_DL_LIBS})
# For tests/operations/aging_test.py.
add_library(clock_offset MODULE clock_offset.cc)
target_link_libraries(clock_offset PRIVATE ${CMAKE_DL_LIBS})

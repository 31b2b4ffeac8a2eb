# For `scripts/test --stalls`.
add_library(stalls MODULE stalls.cc)
target_link_libraries(stalls PRIVATE ${CMAKE_DL_LIBS})

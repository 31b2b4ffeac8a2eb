holdfast_test(storage DEPENDS holdfast_storage)

set(format1_data ${CMAKE_CURRENT_BINARY_DIR}/format-1)
file(ARCHIVE_EXTRACT INPUT ${PROJECT_SOURCE_DIR}/tests/released/format-1/a138d3f.tar.xz DESTINATION ${format1_data})
set_source_files_properties(format1_test.cc PROPERTIES COMPILE_DEFINITIONS FORMAT1_DATA="${format1_data}")

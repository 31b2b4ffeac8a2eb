holdfast_library(playground DEPENDS holdfast_ctl CapnProto::kj-http PARTS story)

# The page.
set(page ${PROJECT_SOURCE_DIR}/page)
set(files index.html page.css source.js faults.js log.js model.js verdict.js story.js
          chart.js strips.js figures.js key.js ring.js guide.js page.js)
set(made ${CMAKE_CURRENT_BINARY_DIR}/page_files.cc)
list(TRANSFORM files PREPEND ${page}/ OUTPUT_VARIABLE paths)
add_custom_command(
  OUTPUT ${made}
  COMMAND ${CMAKE_COMMAND} "-DPAGE=${page}" "-DFILES=${files}" "-DOUTPUT=${made}"
          -P ${CMAKE_CURRENT_SOURCE_DIR}/page_files.cmake
  DEPENDS ${paths} page_files.cmake
  VERBATIM)
# As a part of the library, the command would wait for all that the library links.
add_library(page_files STATIC ${made})
target_include_directories(page_files PRIVATE ${PROJECT_SOURCE_DIR})
target_link_libraries(holdfast_playground PRIVATE page_files)

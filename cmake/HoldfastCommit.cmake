# holdfast_find_commit(VARIABLE)  the commit of the sources, as base/commit.h describes it.
function(holdfast_find_commit variable)
  set(commit "$Format:%h$")  # `git archive` fills this in
  find_package(Git QUIET)
  # Without a .git of its own, this folder may lie in the repository of another project.
  if(GIT_FOUND AND EXISTS ${PROJECT_SOURCE_DIR}/.git)
    set(how WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
    execute_process(COMMAND ${GIT_EXECUTABLE} describe --always --dirty --abbrev=8 --exclude=*
                    OUTPUT_VARIABLE commit ${how})
    # This log grows with each commit and checkout, and CMake then runs again.
    execute_process(COMMAND ${GIT_EXECUTABLE} rev-parse --path-format=absolute --git-path logs/HEAD
                    OUTPUT_VARIABLE log ${how})
    if(EXISTS "${log}")
      set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${log})
    endif()
  endif()
  if(NOT commit MATCHES "^[0-9a-f]+(-dirty)?$")
    set(commit unknown)
  endif()
  set(${variable} ${commit} PARENT_SCOPE)
endfunction()

# The client library.
holdfast_library(client DEPENDS holdfast_base holdfast_kv holdfast_schema holdfast_net)
if(PROJECT_IS_TOP_LEVEL)
  add_subdirectory(guard)
  add_subdirectory(verdict)
endif()

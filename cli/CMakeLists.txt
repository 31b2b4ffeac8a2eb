# The command line as a library, for its tests, and the `holdfast` binary.
find_package(CLI11 REQUIRED)
find_package(nlohmann_json REQUIRED)
holdfast_library(ctl DEPENDS holdfast_lab holdfast_client holdfast_guard holdfast_verdict holdfast_etcd_source holdfast_dump
                 CLI11::CLI11 nlohmann_json::nlohmann_json
                 PARTS command diagnose history keys locks members backup access testing)
target_compile_definitions(holdfast_ctl PRIVATE HOLDFAST_VERSION="${PROJECT_VERSION}")
add_subdirectory(playground)
add_executable(holdfast main.cc)
# What bench, import and export run comes first, so that mold takes its copies of templates.
target_link_libraries(holdfast PRIVATE holdfast_client holdfast_net holdfast_schema holdfast_kv holdfast_dump
                      holdfast_playground holdfast_ctl)
# In the folder of `holdfastd`, because the playground looks for it there.
set_target_properties(holdfast PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
holdfast_cold(holdfast_ctl holdfast_playground holdfast)

holdfast_library(server_process DEPENDS holdfast_net holdfast_storage holdfast_base CLI11::CLI11 spdlog::spdlog)
target_compile_definitions(holdfast_server_process PUBLIC HOLDFAST_VERSION="${PROJECT_VERSION}")
holdfast_cold(holdfast_server_process)

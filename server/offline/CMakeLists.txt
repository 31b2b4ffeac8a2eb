holdfast_library(server_offline DEPENDS holdfast_server_process holdfast_server_replica holdfast_dump
                 CLI11::CLI11 nlohmann_json::nlohmann_json)

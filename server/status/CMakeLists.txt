holdfast_library(server_status DEPENDS holdfast_server_process holdfast_server_loop holdfast_net_peer
                 nlohmann_json::nlohmann_json)

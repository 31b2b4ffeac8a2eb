find_package(nlohmann_json REQUIRED)
holdfast_test(server DEPENDS holdfast_lab holdfast_server nlohmann_json::nlohmann_json SOURCES members.cc running_node.cc)

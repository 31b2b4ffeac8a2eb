find_package(nlohmann_json REQUIRED)
holdfast_library(dump DEPENDS holdfast_base CapnProto::kj nlohmann_json::nlohmann_json)

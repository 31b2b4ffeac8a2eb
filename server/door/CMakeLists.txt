holdfast_library(server_door DEPENDS holdfast_server_pipeline holdfast_etcd CapnProto::kj-http)

find_library(CRYPT_LIBRARY crypt REQUIRED)
holdfast_library(server_door DEPENDS holdfast_server_pipeline holdfast_server_threads holdfast_etcd
                 CapnProto::kj-http ${CRYPT_LIBRARY})

find_library(CRYPT_LIBRARY crypt REQUIRED)
holdfast_library(server_door DEPENDS holdfast_server_watch CapnProto::kj-http ${CRYPT_LIBRARY})

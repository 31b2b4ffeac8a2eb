holdfast_library(net_peer DEPENDS holdfast_net holdfast_raft)
# The kernel's <linux/tcp.h> clashes with the <netinet/tcp.h> of the other files.
set_source_files_properties(segments.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)

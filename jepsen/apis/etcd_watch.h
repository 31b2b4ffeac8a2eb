// A stream of watches at etcd's API. Loop thread; the stream is read by a thread of its own.
#pragma once

#include <memory>

#include "jepsen/api.h"
#include "jepsen/apis/etcd.h"

namespace jepsen {

/// `threads` must outlive the stream.
std::unique_ptr<WatchStream> open_etcd_stream(net::Loop& loop, const EtcdMembers& members,
                                              StreamOptions options, Threads& threads);

}  // namespace jepsen

// Keeps the connection of a client that is paused, by a debugger or a frozen container, or whose
// network is silent. Runs on the thread of the port.
#pragma once

#include <functional>

#include <kj/async.h>
#include <kj/timer.h>

#include "etcd/port_state.h"
#include "net/socket.h"

namespace etcd {

/// The kernel closes a net::Socket whose other side takes nothing for 30 s. That would end watches,
/// which some clients never start again. So until the promise is dropped, this lifts the timeout
/// whenever `waits()` holds and `memory` is not short. A silent network then has ten minutes. All
/// arguments must outlive the promise.
kj::Promise<void> allow_pauses(kj::Timer& timer, net::Socket& socket, const Memory& memory,
                               std::function<bool()> waits);

}  // namespace etcd

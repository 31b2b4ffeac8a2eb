// Tells systemd how this process is, by datagrams to the socket that NOTIFY_SOCKET names. Any
// thread.
#pragma once

#include <cstdint>
#include <string_view>

#include "base/status.h"

namespace server {

/// Sends a state such as "READY=1". Does nothing without NOTIFY_SOCKET. Waits for a second at most.
/// Errors: kInvalidArgument, kIo.
base::Status notify_systemd(std::string_view state);

/// After how long without "WATCHDOG=1" systemd kills this process. 0: it never does.
std::uint64_t systemd_watchdog_ms();

}  // namespace server

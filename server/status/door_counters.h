// What the doors and the pipeline count for the metrics. Door thread.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>

#include "base/status.h"
#include "health/overload.h"

namespace server {

/// The label `kind` of calls, in the order of Call::Body.
inline constexpr std::array<std::string_view, 11> kCallKinds = {
    "open-session", "close-session", "write",  "read",        "members",  "move-leader",
    "login",        "hash-password", "leases", "renew-token", "undecoded"};

/// What the door thread counts itself: calls, connections and watches of clients.
struct DoorCounters {
  std::uint64_t calls = 0;
  std::uint64_t refused_calls = 0;  // before they reached the loop
  std::uint64_t timed_out_calls = 0;
  std::uint64_t calls_let_in = 0;      // how many may be under way at once
  std::uint64_t connections = 0;       // open now
  std::uint64_t http_connections = 0;  // open now
  std::uint64_t refused_connections = 0, refused_http_connections = 0;
  std::uint64_t displaced_connections = 0;  // of clients: idle ones that made room for new ones
  std::uint64_t queued_bytes = 0;           // of answers that clients have not taken yet
  // Calls that are not answered yet, and snapshots that clients are reading.
  std::uint64_t submits = 0, lease_questions = 0, polls = 0, snapshots = 0;
  std::uint64_t http_requests = 0;
  std::uint64_t watches = 0;       // open now
  std::uint64_t watch_events = 0;  // changes sent to watches
  std::uint64_t failed_logins = 0;
  std::uint64_t served_calls = 0, written_bytes = 0;  // of calls that have succeeded
  std::optional<health::Overload> overload;
  /// By the kind of the call, and the code of its answer.
  std::array<std::array<std::uint64_t, static_cast<std::size_t>(base::kLastCode) + 1>,
             kCallKinds.size()>
      answers{};
};

}  // namespace server

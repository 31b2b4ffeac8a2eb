// How the pipeline reaches the other threads. None of these functions may block. Door thread.
#pragma once

#include <functional>
#include <vector>

#include "server/threads/apply_thread.h"
#include "server/threads/events.h"

namespace server {

/// Runs `work` on a background thread, and then `then` on the door thread.
using Background = std::function<void(std::function<void()> work, std::function<void()> then)>;

struct PipelinePorts {
  /// Queues all of these requests for the loop. Returns false, and queues none of them, if too much
  /// is queued already.
  using Send = std::function<bool(std::vector<ClientRequest>&& requests, std::size_t size_bytes)>;
  Send send;
  Send send_leases;  // questions about leases have a queue of their own
  ApplyThread& apply;
  Background passwords;
  Background reader;
  /// A call begins. Pipeline::tick() is due soon, even if the pipeline was idle.
  std::function<void()> wants_tick = [] {};
};

}  // namespace server

// Serves HTTP for monitoring: /livez, /readyz, /health, /metrics and /version. Keys and values
// cannot be read over HTTP. A new page is a branch in HttpDoor::Impl::make(). Door thread.
#pragma once

#include <kj/async-io.h>
#include <kj/timer.h>

#include <memory>
#include <string>

#include "server/status/node_metrics.h"
#include "server/status/shared.h"

namespace server {

class Pipeline;

struct Page {
  unsigned status = 200;
  const char* status_text = "OK";
  const char* type = "text/plain; charset=utf-8";
  std::string body;
};

/// Every page is made from values in memory. So a member answers even when it has no quorum or its
/// disk hangs.
class HttpDoor {
 public:
  HttpDoor(kj::Timer& timer, const Shared& shared, DoorCounters& counters,
           const Pipeline& pipeline);
  ~HttpDoor();

  /// Serves one connection. The promise resolves when the connection has ended. This object must
  /// live until then.
  kj::Promise<void> serve(kj::Own<kj::AsyncIoStream> stream);
  /// `url`: a path, and its query.
  Page page(const std::string& url) const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace server

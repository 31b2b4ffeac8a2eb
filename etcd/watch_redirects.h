// How often the watches of a client were sent to its next endpoint. Runs on the thread of the port.
#pragma once

#include <map>
#include <string>

#include <kj/time.h>

#include "etcd/grpc_status.h"

namespace etcd {

/// A leaderless member cannot tell whether it is cut off, or the majority is lost. So it first
/// sends the watches of a connection on to their next endpoint. A client that keeps coming back has
/// no better one.
class WatchRedirects {
 public:
  /// Calls that end within `round` count as one. After a pause of `memory` the count begins anew.
  explicit WatchRedirects(kj::Duration round = 100 * kj::MILLISECONDS,
                          kj::Duration memory = 5 * kj::SECONDS)
      : round_(round), memory_(memory) {}

  /// How to end a call of Watch.
  GrpcStatus next(kj::TimePoint now);
  bool has_forgotten(kj::TimePoint now) const { return now - round_began_ > memory_; }

 private:
  kj::Duration round_, memory_;
  int rounds_ = 0;
  kj::TimePoint round_began_ = kj::origin<kj::TimePoint>();
};

/// A client whose other calls are turned away has a new connection in each round. So the watches
/// that have waited for a late greeting are counted by their host.
class HostRedirects {
 public:
  /// `address`: HOST:PORT of the client.
  GrpcStatus next(const std::string& address, kj::TimePoint now);

 private:
  std::map<std::string, WatchRedirects> by_host_;
};

}  // namespace etcd

// How often the watches of a client were sent to its next endpoint. Runs on the thread of the port.
#pragma once

#include <deque>
#include <memory>
#include <string>

#include <kj/time.h>

#include "etcd/grpc_status.h"

namespace etcd {

/// A leaderless member cannot tell whether it is cut off, or the majority is lost. So it first
/// sends the watches of a connection on to their next endpoint. A client that keeps coming back has
/// no better one.
class WatchRedirects {
 public:
  /// How to end a call of Watch.
  GrpcStatus next(kj::TimePoint now);

 private:
  int rounds_ = 0;
  kj::TimePoint round_began_ = kj::origin<kj::TimePoint>();
};

/// A client that gets a GOAWAY connects again at once. Its count must go on there, or its watches
/// would never hear that there is no leader. Clients of one host return in the order in which they
/// have left.
class KeptRedirects {
 public:
  /// `address`: HOST:PORT of the client.
  void keep(const std::string& address, std::shared_ptr<WatchRedirects> redirects,
            kj::TimePoint now);
  /// For a new connection. Never null.
  std::shared_ptr<WatchRedirects> take(const std::string& address, kj::TimePoint now);

 private:
  struct Kept {
    std::string host;
    std::shared_ptr<WatchRedirects> redirects;
    kj::TimePoint until;
  };
  std::deque<Kept> kept_;
};

}  // namespace etcd

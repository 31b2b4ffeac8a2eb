// Debian's etcd as a process of a test, and a client for the JSON API that etcd and Holdfast share.
// Main thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <kj/compat/http.h>
#include <nlohmann/json.hpp>

#include "cli/command/child.h"
#include "net/loop.h"
#include "tests/cluster/command.h"

namespace cluster {

/// Runs Debian's etcdctl. It waits much longer than by default, which may be too short for an
/// election on a busy machine.
Ended etcdctl(const std::string& endpoints, std::vector<std::string> words,
              const std::string& input = "");

/// Calls the JSON gateway on a port of 127.0.0.1.
class JsonClient {
 public:
  JsonClient(net::Loop& loop, std::uint16_t port) : loop_(loop), port_(port) {}
  /// Returns the reply, also if it reports an error. Throws a kj::Exception if none comes.
  nlohmann::json post(const std::string& path, const nlohmann::json& body);
  /// Waits until the server answers. Returns false if it does not.
  bool ready();

 private:
  void connect();
  void disconnect();

  net::Loop& loop_;
  const std::uint16_t port_;
  kj::HttpHeaderTable table_;
  kj::Own<kj::AsyncIoStream> stream_;
  kj::Own<kj::HttpClient> http_;
};

/// A new etcd. Its store is empty, or is restored from `snapshot`.
class Etcd {
 public:
  /// `certs`: a folder that `holdfast cert member` has made. With it, etcd speaks only TLS, and
  /// only with clients that have a certificate of the same authority.
  explicit Etcd(const std::string& certs = "", const std::string& snapshot = "");
  std::uint16_t port() const { return port_; }
  const base::Status& started() const { return started_; }

 private:
  Scratch scratch_;
  client::ctl::Child child_;
  std::uint16_t port_ = 0;
  base::Status started_;
};

}  // namespace cluster

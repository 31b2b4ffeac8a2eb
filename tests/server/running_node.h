// A whole member in the test's process, and a small client for it. The member's threads belong to
// the test.
#pragma once

#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "net/connection.h"
#include "net/loop.h"
#include "schema/client.capnp.h"
#include "server/node.h"
#include "server/process/config.h"
#include "server/process/log_sink.h"

namespace server::testing {

/// A new directory, which is removed at the end.
class TemporaryDirectory {
 public:
  TemporaryDirectory();
  ~TemporaryDirectory();
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

/// A port of 127.0.0.1 that was free a moment ago, and that no earlier call has returned.
std::uint16_t free_port();
/// The configuration of one member of a cluster on loopback. `peer_ports` has one port for each
/// member, n1 first.
Config loopback_config(std::size_t self, const std::vector<std::uint16_t>& peer_ports,
                       const std::string& data_dir);

/// Starts the member in its constructor, and stops it in an orderly way in its destructor.
class RunningNode {
 public:
  /// `log_fd`: the file descriptor for its log lines.
  explicit RunningNode(Config config, int log_fd = 2);
  ~RunningNode() { stop(); }
  void stop();
  bool drain() { return node_->drain(20'000); }

  const Config& config() const { return config_; }
  std::uint16_t client_port() const { return node_->client_port(); }
  std::uint16_t http_port() const { return node_->http_port(); }

 private:
  Config config_;
  FaultPlane faults_;
  LogSink lines_;
  std::unique_ptr<Node> node_;
  std::vector<std::thread> threads_;
};

/// The outcome of one call, copied out of the RPC message.
struct Answer {
  base::Code code = base::Code::kOk;
  std::string detail;
  std::uint64_t session = 0;
  std::uint64_t leader = 0;
  std::uint64_t revision = 0;
  std::uint64_t applied = 0;
  bool repeated = false;
  std::vector<std::string> values;  // the values of the first result, if that is a range
};

/// A client connection on the test's event loop. No call waits for ever.
class Caller {
 public:
  Caller(net::Loop& loop, std::uint16_t port);

  /// Says who it is, with a token.
  base::Code identify(const std::string& token);
  schema::Holdfast::Client member() { return client_->bootstrap().castAs<schema::Holdfast>(); }

  using Fill = std::function<void(schema::Call::Builder)>;
  std::vector<Answer> submit(const std::vector<Fill>& calls, std::uint32_t deadline_ms = 5000);
  Answer open_session();
  Answer put(std::uint64_t session, std::uint64_t sequence, const std::string& key,
             const std::string& value, std::uint32_t deadline_ms = 5000);
  Answer get(const std::string& key, bool serializable = false, std::uint32_t deadline_ms = 5000);
  using Condition = std::function<bool(schema::MemberStatusMessage::Reader)>;
  bool status_is(const Condition& condition);
  /// Asks for the status until the condition is true for it, for at most a minute.
  bool wait_for_status(const Condition& condition);
  base::Code fault(const std::string& name, bool on, std::uint64_t for_ms = 0,
                   const std::vector<FaultParameter>& parameters = {});
  /// A call that runs while the test goes on. It ends when its connection ends.
  struct Sent {
    bool answered = false, broken = false;
    Answer answer;
    kj::Promise<void> task = nullptr;
  };
  std::shared_ptr<Sent> send(const Fill& call);

  static Fill put_call(std::uint64_t session, std::uint64_t sequence, const std::string& key,
                       const std::string& value);
  static Fill get_call(const std::string& key, bool serializable);

 private:
  net::Loop& loop_;
  std::unique_ptr<net::RpcClient> client_;
};

/// Sends these bytes to an HTTP server on 127.0.0.1. Returns all that it answers until it closes
/// the connection, or until 5 s have passed.
std::string http(std::uint16_t port, const std::string& request);
std::string http_get(std::uint16_t port, const std::string& path);

}  // namespace server::testing

// One request on an HTTP/2 connection, as grpc.cc sees it. It is a gRPC call (grpc_stream.h) or
// plain HTTP (http_stream.h). Runs on the thread of the port.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "etcd/port_state.h"
#include "etcd/require_leader.h"
#include "etcd/transport/standstill.h"
#include "etcd/transport/token_bucket.h"

namespace etcd {

/// What the streams of one connection share.
struct Peer {
  /// Two KiB of gzip can hold two MiB. So a connection is slowed to this rate of inflated bytes.
  static constexpr double kInflatedBytesPerSecond = 64 << 20;
  static constexpr double kInflatedBurstBytes = 8 << 20;

  explicit Peer(PortState& port, std::size_t max_bytes = PortState::kHeldBytesOfConnection)
      : state(port),
        memory(max_bytes, &port.memory),
        origin{.memory = memory},
        inflation(port.timer, kInflatedBurstBytes, kInflatedBytesPerSecond) {}

  PortState& state;
  Memory memory;
  Origin origin;
  TokenBucket inflation;
  bool throttled = false;  // a stream waits for `inflation`; the connection must come back to it
  std::string user;        // the name in the client's certificate, if it has one
  std::size_t large_request_bytes = 0;  // of those that streams may send now, or work on
  WatchRedirects redirects;
  /// After a late greeting: calls that arrive before this have waited for it.
  kj::TimePoint first_calls_until = kj::origin<kj::TimePoint>();
};

/// A stream has a function `changed`, which it calls whenever there is something new to send.
class Http2Stream {
 public:
  using Headers = std::vector<std::pair<std::string_view, std::string>>;
  /// What a request takes besides its body and its answer: this object, and what the service and
  /// nghttp2 keep for it.
  static constexpr std::size_t kCallBytes = 4 << 10;
  /// What a stream may send before its service has dealt with it. The larger one holds the longest
  /// message, and its frame.
  static constexpr std::uint32_t kWindowBytes = 65'535;
  static constexpr std::uint32_t kLargeWindowBytes = PortState::kRequestBytes + (64 << 10);

  virtual ~Http2Stream() noexcept(false) = default;

  // ---- From the client. data() may be called inside nghttp2, so it calls no service. ----

  /// From here on the request counts as kCallBytes of memory, until it is finished.
  virtual void begin() = 0;
  virtual void data(std::string_view bytes) = 0;
  void request_complete() { request_complete_ = true; }
  bool is_request_complete() const { return request_complete_; }
  /// Hands on what has arrived. Returns how many bytes of the request were used up.
  virtual std::size_t handle_request() = 0;
  /// Whether handle_request() must be called again, although nothing new may arrive.
  virtual bool is_blocked() const { return false; }
  virtual bool needs_large_window() const { return true; }

  // ---- To the client ----

  /// Requires: `changed` was called.
  virtual const Headers& head() const = 0;
  /// Requires: finished(). Empty: there are none.
  virtual const Headers& trailers() const { return trailers_; }
  virtual bool finished() const = 0;
  /// Whether the rest of the answer cannot be sent, so that the stream must be reset.
  virtual bool is_cut_short() const { return false; }
  /// Whether the call has ended without any effect, and its client should repeat it elsewhere.
  virtual bool is_turned_away() const { return false; }
  virtual std::size_t waiting_bytes() const = 0;
  /// Copies at most `size` bytes of the answer to `to`.
  virtual std::size_t take_answer(std::uint8_t* to, std::size_t size) = 0;

  // ---- Its end ----

  /// Whether more than one message may come back. Clients may safely repeat all such calls.
  virtual bool streams() const = 0;
  /// The port closes.
  virtual void stop() {}
  /// Frees what the service keeps for this call. Not to be called from inside the service.
  virtual void end_call() {}
  /// To be called every few seconds. Returns true if the client has taken nothing of a long answer,
  /// and sent nothing of a request that it has begun, since the third call before this one.
  bool is_abandoned() { return abandonment_.look(waits_for_client(), moved_bytes_) > 3; }
  /// The same for a long answer, while the port needs room.
  bool is_stalled() {
    return stall_.look(waiting_bytes() > kDrainedBytes, moved_bytes_) >= Standstill::kStalledLooks;
  }

  // Kept by the connection.
  bool response_submitted = false;  // nghttp2 has the head of the answer
  bool has_large_window = false;
  std::uint64_t body_bytes = 0;  // of the request, so far
  std::optional<std::uint64_t> content_length;

 protected:
  /// An answer of at most this size counts as taken.
  static constexpr std::size_t kDrainedBytes = 64 << 10;

  virtual bool waits_for_client() const = 0;
  void moved(std::size_t bytes) { moved_bytes_ += bytes; }

  Headers trailers_;

 private:
  bool request_complete_ = false;
  std::uint64_t moved_bytes_ = 0;  // that have come or gone
  Standstill abandonment_, stall_;
};

}  // namespace etcd

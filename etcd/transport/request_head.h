// The headers of one request, over HTTP/1.1 or HTTP/2. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace etcd {

/// The headers that the port acts on.
struct RequestHead {
  /// Requires: `name` is in lower case.
  void add(std::string_view name, std::string_view value);
  bool is_grpc() const;

  std::string method{};
  std::string url{};  // a path, and its query
  std::string content_type{};
  std::string grpc_encoding{};
  std::string token{};
  std::uint64_t timeout_ms = 0;  // from `grpc-timeout`; 0: none
  bool requires_leader = false;
  bool is_go_client = false;  // etcd's own, which tries its endpoints in turn
  bool has_origin = false;
  bool expects_continue = false;
};

/// Checks the header block of a request by RFC 9113, sections 8.2 and 8.3. nghttp2 could do that,
/// but it also refuses the `:authority` that etcd's Go client 3.5.0 sends:
/// `#initially=[HOST:PORT]`. The port does not use that header.
class HeaderCheck {
 public:
  static constexpr std::uint32_t kMaxBytes = 16 << 10;

  /// `trailers`: the block follows the body.
  explicit HeaderCheck(bool trailers = false) : past_pseudo_(trailers) {}
  /// Returns false if the header makes the request malformed.
  bool add(std::string_view name, std::string_view value);
  /// Whether all pseudo-headers that a request needs were added.
  bool is_complete() const;
  std::optional<std::uint64_t> content_length() const { return content_length_; }

 private:
  bool add_pseudo(std::string_view name, std::string_view value);
  bool add_length(std::string_view value);

  bool past_pseudo_;
  unsigned pseudo_ = 0;  // a bit for each pseudo-header that was added
  std::size_t bytes_ = 0;
  std::optional<std::uint64_t> content_length_;
};

}  // namespace etcd

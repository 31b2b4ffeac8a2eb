#include "etcd/transport/request_head.h"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <charconv>

namespace etcd {
namespace {

/// The first three are required.
constexpr std::array<std::string_view, 4> kPseudoHeaders = {":method", ":scheme", ":path",
                                                            ":authority"};
constexpr unsigned kRequiredPseudoHeaders = 0b111;
constexpr std::array<std::string_view, 5> kHeadersOfHttp1 = {
    "connection", "keep-alive", "proxy-connection", "transfer-encoding", "upgrade"};

const std::uint8_t* octets(std::string_view text) {
  return reinterpret_cast<const std::uint8_t*>(text.data());
}

/// A number and a unit, such as "1500m". 0 if it is malformed.
std::uint64_t grpc_timeout_ms(std::string_view text) {
  constexpr std::string_view kUnits = "HMSmun";
  constexpr std::uint64_t kTimes[] = {3'600'000, 60'000, 1000, 1, 1, 1};
  constexpr std::uint64_t kParts[] = {1, 1, 1, 1, 1000, 1'000'000};
  const std::size_t unit = text.empty() ? std::string_view::npos : kUnits.find(text.back());
  if (unit == std::string_view::npos) return 0;
  std::uint32_t count = 0;
  const auto [end, error] = std::from_chars(text.data(), &text.back(), count);
  if (error != std::errc() || end != &text.back()) return 0;
  return std::max<std::uint64_t>(1, count * kTimes[unit] / kParts[unit]);
}

}  // namespace

void RequestHead::add(std::string_view name, std::string_view value) {
  if (name == ":method") method = value;
  if (name == ":path") url = value;
  if (name == "content-type") content_type = value;
  if (name == "grpc-encoding") grpc_encoding = value;
  if (name == "grpc-timeout") timeout_ms = grpc_timeout_ms(value);
  // As in etcd, `token` counts if there are both.
  if (name == "token" || (name == "authorization" && token.empty())) token = value;
  if (name == "hasleader" || name == "grpc-metadata-hasleader") requires_leader = value == "true";
  if (name == "client-api-version") is_go_client = true;
  if (name == "origin") has_origin = true;
  if (name == "expect") expects_continue = value == "100-continue";
}

bool RequestHead::is_grpc() const {
  constexpr std::string_view kType = "application/grpc";
  if (!content_type.starts_with(kType)) return false;
  const std::string_view rest = std::string_view(content_type).substr(kType.size());
  return rest.empty() || rest.front() == '+' || rest.front() == ';';
}

bool HeaderCheck::add(std::string_view name, std::string_view value) {
  bytes_ += name.size() + value.size();
  if (bytes_ > kMaxBytes || nghttp2_check_header_name(octets(name), name.size()) == 0 ||
      nghttp2_check_header_value(octets(value), value.size()) == 0)
    return false;
  if (name.starts_with(':')) return add_pseudo(name, value);
  past_pseudo_ = true;
  if (name == "content-length") return add_length(value);
  if (name == "te") return value == "trailers";
  return std::ranges::find(kHeadersOfHttp1, name) == kHeadersOfHttp1.end();
}

bool HeaderCheck::add_pseudo(std::string_view name, std::string_view value) {
  const auto* at = std::ranges::find(kPseudoHeaders, name);
  const unsigned bit = 1U << (at - kPseudoHeaders.begin());
  if (past_pseudo_ || at == kPseudoHeaders.end() || (pseudo_ & bit) != 0) return false;
  pseudo_ |= bit;
  return !value.empty() || (bit & kRequiredPseudoHeaders) == 0;
}

bool HeaderCheck::add_length(std::string_view value) {
  if (content_length_) return false;
  const char* const last = value.data() + value.size();
  const auto [end, error] = std::from_chars(value.data(), last, content_length_.emplace());
  return error == std::errc() && end == last;
}

bool HeaderCheck::is_complete() const {
  return (pseudo_ & kRequiredPseudoHeaders) == kRequiredPseudoHeaders;
}

}  // namespace etcd

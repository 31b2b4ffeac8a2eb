// HTTP/2 and gRPC written by hand, for tests that decide what is sent and when it is read.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "etcd/rpc.pb.h"

namespace cluster::http2 {

inline std::string number(std::uint64_t value, int bytes) {
  std::string text;
  for (int shift = 8 * (bytes - 1); shift >= 0; shift -= 8)
    text += static_cast<char>(value >> shift);
  return text;
}

enum FrameType : char { kData = 0, kHeaders = 1, kReset = 3, kSettings = 4, kWindow = 8 };
inline constexpr char kEndStream = 1, kEndHeaders = 4;

inline std::string frame(FrameType type, char flags, std::uint32_t stream,
                         const std::string& payload) {
  return number(payload.size(), 3) + static_cast<char>(type) + flags + number(stream, 4) + payload;
}
/// A header in HPACK's plainest form.
inline std::string header(const std::string& name, const std::string& value) {
  return std::string(1, '\0') + static_cast<char>(name.size()) + name +
         static_cast<char>(value.size()) + value;
}
inline std::string call(std::uint32_t stream, const std::string& path) {
  return frame(kHeaders, kEndHeaders, stream,
               "\x83\x86" + header(":path", path) + header(":authority", "x") +
                   header("content-type", "application/grpc"));
}
inline std::string message(std::uint32_t stream, const google::protobuf::Message& from) {
  const std::string body = from.SerializeAsString();
  return frame(kData, 0, stream, std::string(1, '\0') + number(body.size(), 4) + body);
}
inline std::string greeting() {
  return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(kSettings, 0, 0, "");
}

/// The answers in `bytes`, which came from the server.
template <class Response = etcd::rpc::WatchResponse>
std::vector<Response> answers_in(const std::string& bytes) {
  std::string body;
  for (std::size_t at = 0; at + 9 <= bytes.size();) {
    std::size_t size = 0;
    for (int i = 0; i < 3; ++i) size = size << 8 | static_cast<unsigned char>(bytes[at + i]);
    if (bytes[at + 3] == kData && at + 9 + size <= bytes.size()) body += bytes.substr(at + 9, size);
    at += 9 + size;
  }
  std::vector<Response> answers;
  for (std::size_t at = 0; at + 5 <= body.size();) {
    std::size_t size = 0;
    for (int i = 1; i < 5; ++i) size = size << 8 | static_cast<unsigned char>(body[at + i]);
    if (at + 5 + size > body.size()) break;
    (void)answers.emplace_back().ParseFromString(body.substr(at + 5, size));
    at += 5 + size;
  }
  return answers;
}

}  // namespace cluster::http2

// A connection to etcd, with or without TLS, whose calls block. It does not use net/, because a
// process has one set of certificates there, and those are Holdfast's. One thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/status.h"

struct bio_st;

namespace etcd::source {

/// Where an etcd is, and what is needed to connect to it.
struct Endpoint {
  std::string host;  // an IPv6 address has no brackets here
  std::uint16_t port = 0;
  bool tls = false;
  std::string ca_file;              // empty: the authorities that this machine trusts
  std::string cert_file, key_file;  // empty: the client shows no certificate

  std::string address() const;
};

/// Each deadline is a time of base::boot_ms(). The detail of an error is meant for people. Errors:
/// kUnavailable if another attempt may succeed, kInvalidArgument if the certificates do not fit.
class Channel {
 public:
  static base::Result<Channel> open(const Endpoint& endpoint, std::uint64_t deadline_ms);

  base::Status send(std::string_view bytes, std::uint64_t deadline_ms);
  /// Returns at least one byte.
  base::Result<std::string> receive(std::uint64_t deadline_ms);
  /// Waits until something has arrived, be it the end of the connection. False: nothing has.
  bool await_input(std::uint64_t deadline_ms);

 private:
  using Bio = std::unique_ptr<bio_st, void (*)(bio_st*)>;
  explicit Channel(Bio bio) : bio_(std::move(bio)) {}
  base::Status begin_tls(const Endpoint& endpoint, std::uint64_t deadline_ms);
  /// After an operation has not succeeded: waits until it can be repeated, or says why it failed.
  base::Status await_retry(std::uint64_t deadline_ms);

  Bio bio_;
};

}  // namespace etcd::source

// Who makes a call, and over which connection. Door thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "kv/rights.h"
#include "kv/types.h"
#include "net/shown_certificate.h"

namespace server {

struct Call;

/// What the pipeline keeps of a client's connection. Connections get equal shares.
struct Connection {
  std::size_t calls = 0;          // that were admitted, and have no answer yet
  std::size_t range_reads = 0;    // among them
  std::uint64_t passwords = 0;    // how often it has asked for one to be checked or hashed
  std::uint64_t answered_ms = 0;  // when a call last succeeded
  std::uint64_t changes = 0;      // how many calls with an effect have succeeded
  std::size_t small_bytes = 0;    // of its small writes
  std::uint64_t late_ms = 0;      // when a write was last dropped as too late
  std::deque<std::weak_ptr<Call>> unadmitted;
};

struct Caller {
  kv::Author author{};
  bool is_member = false;  // it has shown the certificate of a member
  std::string address{};   // HOST:PORT
  std::string token{};     // that has proved who it is; empty: none has
  std::shared_ptr<Connection> connection = std::make_shared<Connection>();
  bool uncertified = false;  // the port has TLS, and it has shown no certificate
  net::ShownCertificate certificate{};
  bool is_follower = false;           // it forwards the calls of its own client
  net::ShownCertificate forwarded{};  // what that client has shown
};
using CallerPtr = std::shared_ptr<const Caller>;

/// Without a certificate only a user gets further than the login, and only while authentication is
/// on. The door decides this itself: the leader or the state machine may see authentication off a
/// moment later, and would then allow everything. Errors: kUnauthenticated.
inline base::Status check_uncertified(const kv::Rights& rights, const Caller& caller,
                                      bool logs_in = false) {
  if (!caller.uncertified) return base::Status::ok();
  if (!rights.enabled)
    return {base::Code::kUnauthenticated, "authentication is off, so a client needs a certificate"};
  return logs_in ? base::Status::ok() : kv::check(rights, caller.author);
}

/// HOST of HOST:PORT.
inline std::string host_of(const Caller& caller) {
  return caller.address.substr(0, caller.address.rfind(':'));
}

}  // namespace server

// Looks up host names, and keeps the addresses that they had last. With these, members find each
// other again while the name server fails or hangs. Runs on the thread of its net::Loop; any thread
// may switch the faults.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>

#include "net/name_faults.h"

namespace net {

/// Each net::Loop has one.
/// Invariant: a name has at most one list of addresses, from when it was last resolved
/// successfully.
class Names {
 public:
  /// How long a dial waits for the resolver if it knows an older answer.
  static constexpr std::uint32_t kPatienceMs = 200;

  using Endpoints = std::vector<asio::ip::tcp::endpoint>;
  struct Answer {
    asio::error_code error;
    Endpoints endpoints;
  };
  using Waiter = std::function<void(const Answer&)>;
  /// May block. Called on other threads, also after the loop has gone.
  using Resolver = std::function<Answer(const std::string& host, std::uint16_t port)>;

  /// Requires: `io` runs no handler after this is destroyed.
  explicit Names(asio::io_context& io);
  ~Names();
  Names(const Names&) = delete;
  Names& operator=(const Names&) = delete;

  /// Calls `waiter` on the loop, in a later turn, and remembers the answer. Each name is looked up
  /// on a thread of its own, so a name without an answer delays no other. Whoever asks for a name
  /// whose lookup is under way shares that one. A name that keeps failing is looked up ever more
  /// rarely, and in between gets its last error.
  void look_up(const std::string& host, std::uint16_t port, Waiter waiter);
  /// The host has shown that it is back, so the next lookup asks the resolver.
  void retry(const std::string& host, std::uint16_t port) {
    if (const auto at = failing_.find({host, port}); at != failing_.end()) at->second.until_ms = 0;
  }
  /// In place of the system's resolver.
  void resolve_with(Resolver resolver) { resolver_ = std::move(resolver); }

  void remember(const std::string& host, std::uint16_t port, Endpoints endpoints) {
    known_[{host, port}] = std::move(endpoints);
  }
  /// Null if the name was never resolved here.
  const Endpoints* find(const std::string& host, std::uint16_t port) const {
    const auto at = known_.find({host, port});
    return at == known_.end() ? nullptr : &at->second;
  }

  /// From now on, dials on this loop see these faults of the resolver; null: none. Requires:
  /// `faults` outlives the use of the loop.
  void meet(NameFaults* faults) { faults_ = faults; }
  NameFaults* faults() const { return faults_; }

 private:
  using Name = std::pair<std::string, std::uint16_t>;
  struct Owner;
  struct Failure {
    asio::error_code error;
    std::uint64_t since_ms = 0, until_ms = 0;
  };

  void answered(const Name& name, const Answer& answer);

  asio::io_context& io_;
  const std::shared_ptr<Owner> owner_;
  Resolver resolver_;
  std::map<Name, std::vector<Waiter>> waiting_;  // for the lookups that are under way
  std::map<Name, Endpoints> known_;
  std::map<Name, Failure> failing_;
  NameFaults* faults_ = nullptr;
};

}  // namespace net

// Who calls the port. Each user has clients of the cluster to itself, which say to the members who
// it is. So the members decide what it may do, and the port has no say in that. Runs on the thread
// of the port.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "etcd/backend.h"

namespace etcd {

/// The clients of one user, and the methods that use them.
class Caller final : private kj::TaskSet::ErrorHandler {
 public:
  /// `backend` makes the backend once the clients are there. `options.identity` says who it is.
  Caller(net::Loop& loop, const client::Options& options,
         const std::function<Backend(Caller&)>& backend);

  const std::unique_ptr<client::Client> client;
  client::Watcher watcher;
  client::LeaseCaller leases;
  Backend backend;
  kj::TaskSet background;  // after the backend, which its tasks use
  PortState::Methods methods;
  std::uint64_t used_ms = 0;
  std::uint64_t renewed_ms = 0;  // when the leader was last shown the token; 0: never
  bool known = true;             // false: the member has not found the token valid yet

 private:
  /// Work in the background ends only with the client of the cluster.
  void taskFailed(kj::Exception&&) override {}
};

/// Invariants:
/// - While the cluster checks no rights, everybody shares the same clients.
/// - After that, those who do not say who they are share clients with their own machine only. A
///   login is such a call. So a flood of logins from one machine does not hold up those of others:
///   the leader takes the connections in turns (server/door/password_turns.h).
/// - A user keeps its clients for as long as it has calls, and for kIdleMs after that.
class Callers final : private kj::TaskSet::ErrorHandler {
 public:
  static constexpr std::size_t kMost = 1000;
  /// Of these, so many may have tokens that the member does not know yet. Others could take all
  /// places with invented ones.
  static constexpr std::ptrdiff_t kMostUnknown = 32;
  /// So many machines get clients of their own. The others share those of everybody.
  static constexpr std::ptrdiff_t kMostMachines = 200;
  static constexpr std::uint64_t kIdleMs = 60'000;

  using KnowsToken = std::function<std::optional<bool>(const std::string& token)>;

  /// `checks_rights` and `knows_token`: as in PortOptions. `backend` makes one for a caller.
  Callers(net::Loop& loop, client::Options options, std::function<bool()> checks_rights,
          KnowsToken knows_token, std::function<Backend(Caller&)> backend);

  /// Of everybody of whom nothing is known.
  Caller& everybody() { return *everybody_; }
  /// The methods for whoever has the token, or else a certificate with the name `user`. `address`:
  /// of the client, HOST:PORT. Null: there are too many callers.
  std::shared_ptr<const PortState::Methods> methods_for(const std::string& token,
                                                        const std::string& user,
                                                        const std::string& address);

 private:
  std::optional<std::string> valid(const std::string& sent);
  std::shared_ptr<Caller> find(const std::string& token, const std::string& user,
                               const std::string& address);
  std::ptrdiff_t look_up_unknown();
  void forget_idle();
  void renew_tokens();
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  const client::Options options_;
  const std::function<bool()> checks_rights_;
  const KnowsToken knows_token_;
  const std::function<Backend(Caller&)> backend_;
  const std::shared_ptr<Caller> everybody_;
  std::map<std::string, std::shared_ptr<Caller>> callers_;  // by token, user or machine
  kj::TaskSet tasks_;
};

}  // namespace etcd

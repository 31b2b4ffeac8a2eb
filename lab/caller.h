// Calls a cluster as an operator does: one call after the other, and each waits for its answer.
// Loop thread; a call runs the loop.
#pragma once

#include <memory>
#include <utility>

#include "client/client.h"
#include "client/identity.h"
#include "lab/cluster.h"

namespace lab {

class Caller {
 public:
  static constexpr std::uint32_t kCallMs = 10'000;

  /// `call_ms` bounds one call with all its attempts. The cluster's time scale multiplies it.
  explicit Caller(Cluster& cluster, std::uint32_t call_ms = kCallMs)
      : loop_(cluster.loop()), call_ms_(call_ms * cluster.time_scale()) {
    client::Options options;
    options.endpoints = cluster.endpoints();
    options.identity = client::identity_of_environment();
    options.timeout_ms = call_ms_;
    options.silence_ms *= cluster.time_scale();
    options.leaderless_ms = call_ms_;  // after an act an election may be under way: wait for it
    client_ = client::Client::make(loop_, options).value();
  }
  client::Client& client() { return *client_; }
  client::Outcome wait(kj::Promise<client::Outcome> promise) {
    // The client ends the call after call_ms_. Twice that time passes only if it has a bug.
    return loop_.wait_for(kj::mv(promise), 2 * std::uint64_t{call_ms_},
                          client::failed_outcome({base::Code::kTimeout, "no answer"}));
  }

 private:
  net::Loop& loop_;
  const std::uint32_t call_ms_;
  std::unique_ptr<client::Client> client_;
};

}  // namespace lab

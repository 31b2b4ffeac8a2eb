// Makes one call at a time to the cluster, and tries it at one member after another until the
// outcome is known. Holders, Writers, Readers and Strangers use it. (Client in workload.h has
// retries of its own, since it records a history.) Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <functional>

#include "base/random.h"
#include "sim/clients/workload.h"

namespace sim {

/// Invariant: only the answer to the newest try counts. `send` is called again for each try, so a
/// request can differ from the one before. A Caller must live as long as the event queue runs,
/// because its events refer to it.
class Caller {
 public:
  using Send = std::function<void(Node& node, const Node::Answer& answer)>;
  using Done = std::function<void(const server::RequestOutcome& outcome)>;
  /// What to do when a member refuses a call for good: the error is not retryable, and surely
  /// nothing was applied. Such a refusal ends the call, or the call is tried at another member all
  /// the same.
  enum class Refusals : std::uint8_t { kTryAgain, kEnd };

  explicit Caller(Workload& workload, Refusals refusals = Refusals::kTryAgain);

  /// Requires: idle().
  void call(Send send, Done done);
  bool idle() const { return done_ == nullptr; }
  /// The next try goes to a member that is drawn at random.
  void go_elsewhere();

 private:
  void attempt();
  void on_answer(std::uint64_t attempt, const server::RequestOutcome& outcome);
  bool ends(const base::Status& status) const;

  Workload& workload_;
  const Refusals refusals_;
  base::Random random_;
  std::size_t target_ = 0;
  Send send_;
  Done done_;
  std::uint64_t attempt_ = 0;
};

}  // namespace sim

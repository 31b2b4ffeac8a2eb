// Stands for server::Forwarder: takes the calls of a pipeline over the simulated network to the
// pipeline of the leader. Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <map>

#include "server/pipeline/call.h"

namespace sim {

class PipelineHost;

/// Invariant: each attempt gets one answer, as server::LeaderPort demands. An attempt that was
/// given up may still arrive, and attempts may overtake each other.
class Forwarder final : public server::LeaderPort {
 public:
  explicit Forwarder(PipelineHost& host) : host_(host) {}

  void send(const server::CallPtr& call, base::MemberId leader) override;
  void flush() override {}
  void tick(std::uint64_t now_ms) override;
  bool has_failed() const override { return has_failed_; }
  std::uint64_t round_trip_ms() const override { return round_trip_ms_; }
  /// The connections to this member have closed.
  void link_down(base::MemberId peer);

 private:
  struct InFlight {
    base::MemberId leader;
    std::uint64_t closes_ms = UINT64_MAX;
    bool was_answered = false;  // by the leader; the answer may be lost
  };

  void follow(base::MemberId leader);
  /// A message of the attempt was lost, so its connection is silent until it is given up.
  void lose(std::uint64_t attempt);
  void answer(std::uint64_t attempt, server::Answer&& answer);

  PipelineHost& host_;
  base::MemberId leader_;
  std::map<std::uint64_t, InFlight> in_flight_;  // by attempt
  bool has_failed_ = false;
  std::uint64_t round_trip_ms_ = 0;
};

}  // namespace sim

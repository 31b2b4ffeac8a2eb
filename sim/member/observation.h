// Runs the server's own health observer (server/detector/observer.h) for one simulated process, and
// passes its decisions on, such as to hand over the leadership. Part of a Node (node.h). Runs on
// the thread of the simulation.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "server/detector/observer.h"
#include "server/replica/replica.h"
#include "sim/world/ids.h"

namespace sim {

struct ObservationPorts {
  server::Replica* replica = nullptr;
  std::function<void(base::MemberId to, const std::string& rows)> send_rows;
  std::function<void(const health::Condition& condition, bool stands)> condition_changed;
};

class Observation : private server::ObserverPort {
 public:
  Observation(server::ObserverOptions options, ObservationPorts ports)
      : ports_(std::move(ports)), observer_(options, *this) {}

  /// Call this at the beginning of each turn of the process.
  health::ClockVerdict begin(std::uint64_t now_us, std::uint64_t wall_ms) {
    due_ = observer_.advance(now_us, wall_ms);
    return observer_.clock();
  }
  /// Call this at the end of each turn. `read` is called if it is time to observe.
  template <class Read>
  void end(std::uint64_t now_us, Read read) {
    if (!std::exchange(due_, false) && !observer_.joins_heartbeat()) return;
    observer_.observe(now_us, ports_.replica->status(), read());
  }
  void receive(base::MemberId from, const std::string& rows, std::uint64_t now_us) {
    observer_.receive(from, rows, now_us);
  }
  /// An operator asks for a transfer. Returns how long the successor may take to catch up.
  std::uint32_t operator_chose() {
    observer_.operator_chose(ports_.replica->summary());
    return observer_.patience_ms();
  }
  server::WriteMeter& meter() { return observer_.meter(); }
  const server::Observer& observer() const { return observer_; }

 private:
  void send_rows(base::MemberId to, const std::string& rows) override {
    ports_.send_rows(to, rows);
  }
  void assess(raft::SelfAssessment assessment) override {
    ports_.replica->assess(std::move(assessment));
  }
  void yield_leadership(base::MemberId to, const std::string& reason, std::uint32_t patience_ms,
                        std::uint32_t catch_up_ms) override {
    ports_.replica->yield_leadership(to, reason, patience_ms, catch_up_ms);
  }
  std::string name_of(base::MemberId id) const override {
    return "n" + std::to_string(number_of(id));
  }
  void condition_changed(const health::Condition& condition, bool stands) override {
    ports_.condition_changed(condition, stands);
  }

  void diverged(const std::string&) override {}

  const ObservationPorts ports_;
  server::Observer observer_;
  bool due_ = false;
};

}  // namespace sim

// Virtual time, and the events that happen in it. Every part of the simulator schedules its work
// here, and nothing ever waits for real time. Runs on the thread of the simulation.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

namespace sim {

/// What a right wall clock shows when a run begins: a day in 2027.
inline constexpr std::uint64_t kWallAtStartMs = 1'800'000'000'000;

/// Microseconds since the start of the run.
using Time = std::uint64_t;
constexpr Time kMillisecond = 1000;
constexpr Time kSecond = 1'000'000;

/// Runs events in the order of their time. Invariants (CHECKed):
/// - Time never goes back.
/// - Events of the same time run in the order in which they were scheduled.
class EventQueue {
 public:
  using Event = std::function<void()>;
  explicit EventQueue(Time now = 0) : now_(now) {}

  Time now() const { return now_; }
  std::uint64_t executed() const { return executed_; }
  bool empty() const { return heap_.empty(); }
  /// When the next event happens. Requires: not empty.
  Time next_at() const { return heap_.front().at; }

  /// Requires: at >= now().
  void at(Time at, Event event);
  void after(Time delay, Event event) { at(now_ + delay, std::move(event)); }
  /// Moves time on to the next event and runs it. Requires: not empty.
  void run_next();

 private:
  /// The heap moves its elements often. So they are small, and the events stay in their places.
  struct Scheduled {
    Time at;
    std::uint64_t sequence;
    std::size_t place;  // of the event in events_
  };
  static bool later(const Scheduled& a, const Scheduled& b);

  std::vector<Scheduled> heap_;
  std::vector<Event> events_;
  std::vector<std::size_t> free_places_;  // in events_
  Time now_;
  std::uint64_t next_sequence_ = 0;
  std::uint64_t executed_ = 0;
};

}  // namespace sim

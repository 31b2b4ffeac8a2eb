// What a run leaves behind: a hash over everything that happened (the trace hash), lines for
// people, counts of what happened, and the first violation. All parts of the simulator write to it.
// Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <initializer_list>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "client/verdict/episodes.h"
#include "sim/world/event_queue.h"

namespace sim {

/// Invariant: lines do not influence the run. A run that prints them has the same hash as one that
/// does not.
class Journal {
 public:
  using Sink = std::function<void(const std::string& line)>;

  explicit Journal(const EventQueue& queue) : queue_(queue) {}

  /// From now on each line is passed to `sink`.
  void print_to(Sink sink) { sink_ = std::move(sink); }
  /// From now on the newest `lines` lines are kept for kept().
  void keep(std::size_t lines) { kept_lines_ = lines; }
  bool wants_lines() const { return sink_ || kept_lines_ > 0; }

  /// From now on `sink` gets the events that real members write into their journals.
  void send_events_to(std::function<void(client::JournalEvent)> sink) { events_ = std::move(sink); }
  bool wants_events() const { return events_ != nullptr; }
  /// Sets the time of the event. Requires: wants_events().
  void event(client::JournalEvent event) {
    event.at_ms = queue_.now() / kMillisecond;
    events_(std::move(event));
  }

  /// Adds these numbers and the present time to the trace hash.
  void mix(std::initializer_list<std::uint64_t> numbers);
  /// Requires: wants_lines(), or the line is cheap to make.
  void line(const std::string& text);
  void count(std::string_view what, std::uint64_t times = 1);
  /// The run goes on with another generation, which has the journal `next`. hand_lines_of() lets
  /// the lines of `next` appear here, too. take_over() adds its hash, its counts and its violation
  /// once it has ended.
  void hand_lines_of(Journal& next);
  void take_over(const Journal& next);
  /// Something is wrong. Only the first violation counts. The run ends after the event that found
  /// it.
  void violation(const std::string& text);

  std::uint64_t hash() const { return hash_; }
  const std::deque<std::string>& kept() const { return kept_; }
  const std::map<std::string, std::uint64_t, std::less<>>& counts() const { return counts_; }
  const std::optional<std::string>& violation() const { return violation_; }

 private:
  void add_line(std::string full);

  const EventQueue& queue_;
  Sink sink_;
  std::function<void(client::JournalEvent)> events_;
  std::size_t kept_lines_ = 0;
  std::deque<std::string> kept_;
  std::uint64_t hash_ = 0;
  std::map<std::string, std::uint64_t, std::less<>> counts_;
  std::optional<std::string> violation_;
};

/// The time in seconds, such as "12.345678 ".
std::string show_time(Time time);

}  // namespace sim

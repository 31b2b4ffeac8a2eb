#include "server/status/journal.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "base/wire_names.h"

namespace server {

void Journal::add(JournalEvent event, std::uint64_t now_ms) {
  std::lock_guard lock(mutex_);
  event.ran_ms = now_ms + ahead_ms_;
  added_.push_back(event);
  if (added_.size() > kMost) added_.pop_front();
  events_.push_back(std::move(event));
  drop_old(now_ms + ahead_ms_);
}

void Journal::drop_old(std::uint64_t ran_ms) {
  while (!events_.empty() && events_.front().ran_ms + kKeptMs < ran_ms) events_.pop_front();
  while (events_.size() > kMost) events_.erase(least_needed());
}

/// A condition or an overload that comes and goes causes hundreds of events. They must push out
/// neither the events that say who led, nor other conditions.
std::deque<JournalEvent>::const_iterator Journal::least_needed() const {
  std::map<health::ConditionKey, std::size_t> times;
  std::size_t most = 0;
  for (const JournalEvent& each : events_) {
    if (!each.condition.kind.empty()) most = std::max(most, ++times[each.condition]);
  }
  const auto is_of_load = [](const JournalEvent& each) {
    return each.what == base::event::kOverloaded || each.what == base::event::kOverloadEnded;
  };
  if (static_cast<std::size_t>(std::ranges::count_if(events_, is_of_load)) > most)
    return std::ranges::find_if(events_, is_of_load);
  const auto found = std::find_if(events_.begin(), events_.end(), [&](const JournalEvent& each) {
    return !each.condition.kind.empty() && times[each.condition] == most;
  });
  return found == events_.end() ? events_.begin() : found;
}

std::vector<JournalEvent> Journal::read() const {
  std::lock_guard lock(mutex_);
  return {events_.begin(), events_.end()};
}

void Journal::restore(std::vector<JournalEvent> events, std::uint64_t now_ms) {
  if (events.empty()) return;
  std::lock_guard lock(mutex_);
  const std::uint64_t ran_ms = events.back().ran_ms;
  // May wrap around, as the machine may have been booted since. The sums are right all the same.
  ahead_ms_ = ran_ms - now_ms;
  events_.assign(std::make_move_iterator(events.begin()), std::make_move_iterator(events.end()));
  drop_old(ran_ms);
}

std::vector<JournalEvent> Journal::take_new() {
  std::lock_guard lock(mutex_);
  std::vector<JournalEvent> taken(std::make_move_iterator(added_.begin()),
                                  std::make_move_iterator(added_.end()));
  added_.clear();
  return taken;
}

}  // namespace server

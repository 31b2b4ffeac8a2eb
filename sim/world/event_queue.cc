#include "sim/world/event_queue.h"

#include <algorithm>
#include <utility>

#include "base/check.h"

namespace sim {

bool EventQueue::later(const Scheduled& a, const Scheduled& b) {
  return a.at != b.at ? a.at > b.at : a.sequence > b.sequence;
}

void EventQueue::at(Time at, Event event) {
  CHECK(at >= now_, "nothing happens in the past");
  if (free_places_.empty()) {
    free_places_.push_back(events_.size());
    events_.emplace_back();
  }
  const std::size_t place = free_places_.back();
  free_places_.pop_back();
  events_[place] = std::move(event);
  heap_.push_back({at, next_sequence_++, place});
  std::push_heap(heap_.begin(), heap_.end(), later);
}

void EventQueue::run_next() {
  CHECK(!heap_.empty());
  std::pop_heap(heap_.begin(), heap_.end(), later);
  const Scheduled next = heap_.back();
  heap_.pop_back();
  CHECK(next.at >= now_, "time never goes back");
  now_ = next.at;
  ++executed_;
  // The event may schedule others, so its place is free before it runs.
  const Event event = std::move(events_[next.place]);
  free_places_.push_back(next.place);
  event();
}

}  // namespace sim

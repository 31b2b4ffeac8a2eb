#include "cli/playground/story/pauses.h"

#include <algorithm>
#include <utility>

namespace client::ctl::playground {

void Pauses::see(std::uint64_t at_ms, const State& state) {
  state_ = state;
  waited(at_ms);
  if (state.has_clients) return;
  awaits_write_ = false;
  last_beside_ms_ = 0;
}

/// Without clients, only the verdict tells of a pause.
void Pauses::waited(std::uint64_t at_ms) {
  if (last_ms_ == 0 || (!state_.has_clients && state_.writes_go_on)) last_ms_ = at_ms;
  const std::uint64_t pause_ms = at_ms - std::min(at_ms, last_ms_);
  if (state_.is_troubled) longest_ms_ = std::max(longest_ms_, pause_ms);
  gap_ms_ = std::max(gap_ms_, pause_ms);
}

void Pauses::broke(std::uint64_t at_ms, bool is_first) {
  if (is_first) longest_ms_ = longest_beside_ms_ = told_at_ms_ = 0;
  state_.is_troubled = true;
  gap_ms_ = 0;
  waited(at_ms);
}

void Pauses::elected(std::uint64_t took_ms) {
  awaits_write_ = state_.has_clients;
  if (!state_.has_clients) longest_ms_ = std::max(longest_ms_, took_ms);
}

std::optional<Entry> Pauses::answered(std::uint64_t at_ms) {
  constexpr std::uint64_t kSettlesMs = 2000;  // a new leader may pause once more
  waited(at_ms);
  last_ms_ = at_ms;
  const bool is_longer = at_ms < told_at_ms_ + kSettlesMs && 2 * gap_ms_ > 3 * told_gap_ms_;
  const bool is_first = std::exchange(awaits_write_, false);
  if (!is_first && !is_longer) return std::nullopt;
  told_at_ms_ = at_ms;
  told_gap_ms_ = gap_ms_;
  return Entry{at_ms, Entry::Kind::kGood,
               is_first ? "Writes go on" : "Writes go on after another pause",
               "The longest pause was " + in_words(gap_ms_) + "."};
}

std::optional<Entry> Pauses::answered_beside(std::uint64_t at_ms, std::uint64_t long_ms) {
  const std::uint64_t before_ms = std::exchange(last_beside_ms_, at_ms);
  const std::uint64_t pause_ms = before_ms == 0 ? 0 : at_ms - std::min(at_ms, before_ms);
  if (!state_.is_troubled) return std::nullopt;
  longest_beside_ms_ = std::max(longest_beside_ms_, pause_ms);
  if (pause_ms < long_ms) return std::nullopt;
  return Entry{at_ms, Entry::Kind::kStep, "etcd goes on, too",
               "Its longest pause was " + in_words(pause_ms) + "."};
}

}  // namespace client::ctl::playground

#include "health/delay.h"

#include <algorithm>

namespace health {
namespace {

constexpr std::size_t kRounds = 20;
constexpr std::size_t kIdleRounds = 3;
constexpr std::size_t kMaxPending = 4096;
/// Large values and a member that catches up take time anywhere. So each byte that is pending may
/// take what it takes at 25 MB/s.
constexpr std::uint64_t kBytesPerUs = 25;

double ms_since(std::uint64_t then_us, std::uint64_t now_us) {
  return now_us > then_us ? static_cast<double>(now_us - then_us) / 1000 : 0;
}

void keep_last(std::vector<double>& rounds, double ms) {
  if (rounds.size() == kRounds) rounds.erase(rounds.begin());
  rounds.push_back(ms);
}

double middle(std::vector<double> rounds) {
  std::sort(rounds.begin(), rounds.end());
  return rounds.empty() ? 0 : rounds[rounds.size() / 2];
}

/// A crest is where the figures stop rising. Zero unless there are two.
double second_crest(const std::vector<double>& rounds) {
  std::vector<double> crests;
  for (std::size_t i = 0; i < rounds.size(); ++i) {
    const bool rose = i == 0 || rounds[i] > rounds[i - 1];
    if (rose && (i + 1 == rounds.size() || rounds[i] >= rounds[i + 1])) crests.push_back(rounds[i]);
  }
  std::sort(crests.rbegin(), crests.rend());
  return crests.size() < 2 ? 0 : crests[1];
}

}  // namespace

void DelayMeter::begin(std::uint64_t key, std::uint64_t bytes, std::uint64_t now_us) {
  if (pending_.size() == kMaxPending || (!pending_.empty() && key <= pending_.back().key)) return;
  pending_bytes_ += bytes;
  pending_.push_back({key, bytes, now_us + pending_bytes_ / kBytesPerUs});
}

void DelayMeter::end(std::uint64_t key, std::uint64_t now_us) {
  for (; !pending_.empty() && pending_.front().key <= key; pending_.pop_front()) {
    add(ms_since(pending_.front().late_from_us, now_us));
    pending_bytes_ -= pending_.front().bytes;
  }
}

void DelayMeter::add(double ms) {
  sum_ms_ += ms;
  ++count_;
}

void DelayMeter::abandon() {
  pending_.clear();
  pending_bytes_ = 0;
}

void DelayMeter::forget() {
  means_ms_.clear();
  nows_ms_.clear();
  sum_ms_ = 0;
  count_ = 0;
  delay_ = {};
}

void DelayMeter::end_round(std::uint64_t now_us) {
  double now_ms = 0;
  if (count_ > 0) {
    now_ms = sum_ms_ / static_cast<double>(count_);
    keep_last(means_ms_, now_ms);
  } else if (means_ms_.size() >= kIdleRounds) {
    now_ms = *std::min_element(means_ms_.end() - kIdleRounds, means_ms_.end());
  }
  const double age_ms = pending_.empty() ? 0 : ms_since(pending_.front().late_from_us, now_us);
  if (count_ > 0 || age_ms > now_ms) keep_last(nows_ms_, std::max(now_ms, age_ms));
  now_ms = std::max(now_ms, age_ms);
  const double usual_ms = std::max(now_ms, middle(nows_ms_));
  delay_ = {now_ms, usual_ms, std::max(usual_ms, second_crest(nows_ms_))};
  sum_ms_ = 0;
  count_ = 0;
}

std::optional<double> DelayMeter::median_ms() const {
  if (means_ms_.empty()) return std::nullopt;
  return middle(means_ms_);
}

}  // namespace health

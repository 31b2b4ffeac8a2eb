#include "health/delay.h"

#include <algorithm>
#include <utility>

namespace health {
namespace {

constexpr std::size_t kRounds = 20;
constexpr std::size_t kIdleRounds = 3;
/// A figure expires after so many rounds, unless it is one of the last kIdleRounds.
constexpr std::uint64_t kLocalLife = 60, kRemoteLife = kRounds;
/// A link needs so many rounds for a median and a peak. With fewer, one lost packet would set both.
constexpr std::size_t kMinRemoteRounds = 8;
/// Waiting behind earlier work counts only up to this time. A longer wait comes from a backlog,
/// which a member has after any fault, and does not show that this stage is slow.
constexpr std::uint64_t kMaxQueueUs = 50'000;
/// Work that took so long is the peak until other work has ended. All disks may have become slow at
/// once, and a member that needs two fsyncs in a row would be blamed before the second spike ends.
constexpr double kLongWorkMs = 500;
constexpr std::size_t kMaxPending = 4096;
/// Large values and a member that catches up take time anywhere. So each byte that is pending may
/// take what it takes at 25 MB/s.
constexpr std::uint64_t kBytesPerUs = 25;

double ms_since(std::uint64_t then_us, std::uint64_t now_us) {
  return now_us > then_us ? static_cast<double>(now_us - then_us) / 1000 : 0;
}

double middle(std::vector<double> rounds) {
  std::sort(rounds.begin(), rounds.end());
  return rounds.empty() ? 0 : rounds[rounds.size() / 2];
}

/// The second highest local maximum of the figures. Zero unless there are two.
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

void DelayMeter::Window::push(std::uint64_t round, double figure_ms) {
  ms.push_back(figure_ms);
  rounds.push_back(round);
}

void DelayMeter::Window::expire(std::uint64_t before_round) {
  while (ms.size() > kRounds || (ms.size() > kIdleRounds && rounds.front() < before_round)) {
    ms.erase(ms.begin());
    rounds.pop_front();
  }
}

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
  for (Pending& next : pending_) {
    if (next.late_from_us + kMaxQueueUs >= now_us) break;
    next.late_from_us = now_us - kMaxQueueUs;
  }
}

void DelayMeter::acknowledged(std::uint64_t key, std::uint64_t now_us, std::uint64_t held_us) {
  for (; !pending_.empty() && pending_.front().key <= key; pending_.pop_front()) {
    const Pending& work = pending_.front();
    if (work.key == key) add(held_us == 0 ? 0 : ms_since(work.late_from_us + held_us, now_us));
    pending_bytes_ -= work.bytes;
  }
}

void DelayMeter::missing_above(std::uint64_t key, std::uint64_t now_us) {
  const auto first = std::ranges::upper_bound(pending_, key, {}, &Pending::key);
  if (first != pending_.end())
    missing_ms_ = std::max(missing_ms_, ms_since(first->late_from_us, now_us));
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
  means_ = nows_ = {};
  sum_ms_ = missing_ms_ = 0;
  count_ = 0;
  delay_ = {};
}

void DelayMeter::end_round(std::uint64_t now_us) {
  double now_ms = 0;
  if (count_ > 0) {
    now_ms = sum_ms_ / static_cast<double>(count_);
    means_.push(round_, now_ms);
  } else if (means_.ms.size() >= kIdleRounds) {
    now_ms = *std::min_element(means_.ms.end() - kIdleRounds, means_.ms.end());
  }
  if (place_ == Place::kLocal && !pending_.empty())
    missing_ms_ = ms_since(pending_.front().late_from_us, now_us);
  const double age_ms = std::exchange(missing_ms_, 0);
  if (count_ > 0 || age_ms > now_ms) nows_.push(round_, std::max(now_ms, age_ms));
  const std::uint64_t life = place_ == Place::kLocal ? kLocalLife : kRemoteLife;
  ++round_;
  for (Window* window : {&means_, &nows_}) window->expire(round_ - std::min(round_, life));
  now_ms = std::max(now_ms, age_ms);
  const bool is_too_few = place_ == Place::kRemote && nows_.ms.size() < kMinRemoteRounds;
  // `nows_` has the ages of pending work, which understate how long it takes. So the median of
  // completed work counts, too.
  const double usual_ms =
      is_too_few ? now_ms : std::max({now_ms, middle(nows_.ms), middle(means_.ms)});
  delay_ = {now_ms, usual_ms, std::max(usual_ms, is_too_few ? 0 : second_crest(nows_.ms))};
  if (place_ == Place::kLocal && !means_.ms.empty() && means_.ms.back() >= kLongWorkMs)
    delay_.peak_ms = std::max(delay_.peak_ms, means_.ms.back());
  sum_ms_ = 0;
  count_ = 0;
}

std::optional<double> DelayMeter::median_ms() const {
  if (means_.ms.empty()) return std::nullopt;
  return middle(means_.ms);
}

}  // namespace health

// What has become of the newest open load (lab/offer.h) that the page shows. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>
#include <vector>

#include "cli/playground/story/words.h"
#include "lab/offer.h"
#include "lab/scenario.h"

namespace client::ctl::playground {

class Burst {
 public:
  /// The times of `expected` count from the load's beginning.
  explicit Burst(std::vector<lab::Goodput> expected) : expected_(std::move(expected)) {}

  /// Returns what there is to tell after this second, without times.
  std::vector<Entry> add(const lab::OfferSecond& second, bool is_last);
  /// It ends before its time, and is not judged.
  void stop() { goes_on_ = false; }
  bool goes_on() const { return goes_on_; }

  /// seconds: the newest, each with second, offered and goodput; refused: the attempts of all
  /// seconds; goes_on; is_met: whether it did what was expected, or null.
  nlohmann::ordered_json json() const;

 private:
  /// Of the seconds after the first `skipped`.
  lab::OfferSecond sum(std::uint32_t skipped) const;
  Entry judge(const lab::Goodput& expected);

  std::vector<lab::Goodput> expected_;
  std::vector<lab::OfferSecond> seconds_;
  std::uint64_t refused_ = 0;
  bool goes_on_ = true;
  std::optional<bool> is_met_;
};

}  // namespace client::ctl::playground

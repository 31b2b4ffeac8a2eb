// Plays the step `load` of a scenario. It has a thread of its own, since other steps may take
// seconds.
#pragma once

#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "lab/expectations.h"

namespace client::ctl::playground {

class OfferStep {
 public:
  /// The load begins at once, and ends early if this object does.
  OfferStep(const lab::Step& step, std::vector<std::string> endpoints);

  /// Waits for its last second, and returns two lines for people.
  std::string end(lab::Observed& observed);

 private:
  const std::uint32_t at_ms_;
  std::vector<lab::OfferSecond> seconds_;  // the thread's, until it has ended
  std::jthread thread_;
};

}  // namespace client::ctl::playground

// Plays a lesson, or a scenario file that was opened on the page: says which step is due. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "lab/scenario.h"

namespace client::ctl::playground {

/// Of a file that the page plays.
inline constexpr std::size_t kMostScenarioBytes = 4 << 20;

/// An order, and where it comes from.
struct Wish {
  enum class From : std::uint8_t { kCommand, kClick, kFirstStep, kLaterStep };
  lab::Order order;
  From from = From::kCommand;
  /// What a scenario expects of this open load. The times count from the load's beginning.
  std::vector<lab::Goodput> goodput = {};
};

class Player {
 public:
  /// The first step is due at once. What is left of an earlier scenario is dropped.
  void play(lab::Scenario scenario, std::uint64_t now_ms);
  void stop() { next_ = scenario_.steps.size(); }
  bool plays() const { return next_ < scenario_.steps.size(); }
  std::optional<Wish> take(std::uint64_t now_ms);

 private:
  lab::Scenario scenario_;
  std::size_t next_ = 0;
  std::uint64_t began_ms_ = 0;
};

}  // namespace client::ctl::playground

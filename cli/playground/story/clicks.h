// What was done to a playground, by clicks or by commands, as a scenario file (lab/scenario.h)
// that repeats it. Pure.
#pragma once

#include <cstdint>
#include <string>

#include "cli/playground/story/recent.h"
#include "lab/act.h"

namespace client::ctl::playground {

class Clicks {
 public:
  static constexpr std::size_t kMost = 100'000;

  /// `order` names members, and not roles: who wins an election differs each time, and after some
  /// faults nobody leads. Requires: `at_ms` is not before that of the last call.
  void add(std::uint64_t at_ms, const lab::Order& order, bool hit_leader);
  /// The newest open load has ended before its time.
  void end_load(std::uint64_t at_ms);

  bool empty() const { return steps_.begin() == steps_.end(); }
  std::string scenario(std::size_t members) const;

 private:
  struct Click {
    std::uint64_t at_ms = 0;
    std::string line;
    bool hit_leader = false;
  };
  Recent<Click> steps_{kMost};
  std::uint64_t load_ = 0;  // the number of the newest open load
};

}  // namespace client::ctl::playground

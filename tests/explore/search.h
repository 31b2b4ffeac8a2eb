// Looks for a violation among the states of a model.
//
// Bugs need up to 35 steps, and a breadth-first search reaches about 10. So this one is guided. It
// expands first the states with a new outline, then those with a new sketch, and then a few more of
// each sketch (facts.cc). It drops all others. The network is part of neither, so **a search that
// finds nothing is no proof**, even if no state is left.
//
// The same bounds give the same result on each machine, because only counts end a search.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tests/explore/model.h"

namespace explore {

struct Result {
  enum class End : std::uint8_t { kViolation, kNoStateLeft, kAllStatesUsed, kAllMemoryUsed };
  End end = End::kNoStateLeft;
  std::size_t states = 0;
  std::string violation{};
  std::vector<Action> trace{};  // from Model::start() to the violation
};

Result search(Model& model);

}  // namespace explore

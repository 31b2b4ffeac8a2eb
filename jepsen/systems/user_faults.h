// Carries out the commands of --fault and --heal. Main thread.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/harness.h"
#include "jepsen/nemesis.h"

namespace jepsen {

struct UserVictim {
  std::size_t member = 0;
  std::string name;
  std::vector<std::string> variables{};  // besides JEPSEN_MEMBER
  std::optional<std::size_t> turn{};  // among the user's faults, from 0, if there are others, too
  std::function<void()> after_fault = [] {}, before_healing = [] {}, after_healing = [] {};
};

/// `number` counts from 1, and decides which of the user's faults it is.
void carry_out_user_fault(Harness& harness, const Strike& strike, std::uint64_t number,
                          const UserVictim& victim, const Meanwhile& meanwhile);

}  // namespace jepsen

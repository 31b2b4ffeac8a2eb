// What is wrong with members and links. Several members may have found the same condition: it is
// listed once, with the names of those members. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json_fwd.hpp>
#include <string>
#include <vector>

#include "client/outcome.h"

namespace client::ctl {

struct FoundCondition {
  Condition condition;  // as the first member has said it
  std::vector<std::string> found_by;
};

/// Adds what the member `by` has found. If another member has found the same, only the name is
/// added.
void add_condition(std::vector<FoundCondition>& all, const std::string& by, Condition condition);

/// How the disk is of a member before 0.3.0, which has no field `disk`. `speed`: how fast its syncs
/// are, by its own word. A disk that hangs, fails or is full may have been fast until then.
/// `conditions`: the kinds of what the member finds of itself.
std::string disk_of(const std::string& speed, const std::vector<std::string>& conditions);

/// "n2: stalled for 700 ms: no log write has completed for 600 ms". For a link it begins
/// with both names: "n1 and n2: …".
std::string describe(const Condition& condition);
nlohmann::ordered_json json_of(const FoundCondition& found);

}  // namespace client::ctl

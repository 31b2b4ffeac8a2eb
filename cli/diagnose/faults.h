// Shows the faults of a member as JSON, for `holdfast fault` and `holdfast status`.
#pragma once

#include <nlohmann/json.hpp>
#include <vector>

#include "client/outcome.h"

namespace client::ctl {

nlohmann::ordered_json json_of(const std::vector<Fault>& faults);

}  // namespace client::ctl

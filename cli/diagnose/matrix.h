// `holdfast matrix`: says who hears whom. Pure.
#pragma once

#include <string>
#include <vector>

#include "cli/diagnose/answers.h"

namespace client::ctl {

/// A row for each observer and a column for each member. A cell has the round-trip time, or for how
/// long the member has been silent. If an observer did not answer, its row is what it last told
/// another member.
std::string simple_matrix(const std::vector<HealthAnswer>& answers, const ClusterStatus& cluster);

}  // namespace client::ctl

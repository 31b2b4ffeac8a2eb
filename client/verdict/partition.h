// Finds the sides of a partition from the links that members report. Pure.
#pragma once

#include <string>
#include <vector>

#include "client/verdict/verdict.h"

namespace client {

/// See ClusterStatus::sides.
std::vector<std::vector<std::string>> partition_of(const std::vector<MemberRow>& rows);
/// "partitioned into n1,n2 / n3,n4,n5".
std::string describe_partition(const std::vector<std::vector<std::string>>& sides);
/// Whether a partition explains this condition.
bool follows_from_partition(const Condition& condition);

}  // namespace client

// Sums up the links that `holdfast status` finds broken. Pure.
#pragma once

#include <string>
#include <vector>

#include "cli/cluster_status.h"

namespace client::ctl {

/// The members that answer, grouped by the sides of a partition. Empty: there is none.
std::vector<std::vector<std::string>> partition_of(const ClusterStatus& cluster);
/// "partitioned into n1,n2 / n3,n4,n5".
std::string describe_partition(const std::vector<std::vector<std::string>>& sides);
/// Whether a partition explains this condition.
bool follows_from_partition(const Condition& condition);

/// A text for each kind of these conditions of links. Many of a kind are only listed: "3 links are
/// partial: n1-n3, n1-n4, n2-n4".
std::vector<std::string> describe_links(const std::vector<Condition>& links);

}  // namespace client::ctl

// Chooses what an operator reads of a verdict, ranks it, and puts it into words. Pure.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/verdict/verdict.h"

namespace client {

/// A partition, the leader, the other members, their links, and last the standing conditions. No
/// condition hides another, except a consequence (health::Urgency). A kind that only a newer
/// release knows is acute.
std::vector<Problem> problems_of(const ClusterStatus& cluster);
/// The worst that is wrong with a member that answers. Empty: nothing.
std::string reason_of(const ClusterStatus& cluster, const MemberRow& row);
bool is_standing(const Condition& condition);
/// Its peers cannot tell a member that they do not hear from a dead one. A client can.
Condition of_one_that_answers(Condition condition);

/// "n2: full for 12 s: 0 MiB are free". For a link it begins with both names: "n1 and n2: …".
std::string describe_condition(const Condition& condition);
/// "healthy, tolerates 1 more failure, led by n2". Scripts read its first word.
std::string headline_of(const ClusterStatus& cluster);
/// The problems, and then the processes that answer but are no members. These do not make the
/// cluster unhealthy.
std::vector<std::string> details_of(const ClusterStatus& cluster);
/// The members that lack each protection, by its name.
std::map<std::string, std::vector<std::string>> protections_off(const ClusterStatus& cluster);
/// "protections off: shedding at n1, n2 and n3". Empty: all are on.
std::string describe_protections(const ClusterStatus& cluster);
/// What stands below the headline: the details, whether writes have stopped, and the protections
/// that are off.
std::vector<std::string> lines_below_headline(const ClusterStatus& cluster);
/// The headline and the details on one line.
std::string summary_of(const ClusterStatus& cluster);

}  // namespace client

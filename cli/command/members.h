// Finds members by their names and shows them, for the commands that name one.
#pragma once

#include <string>
#include <vector>

#include "cli/command/blocking_client.h"
#include "client/outcome.h"

namespace client::ctl {

/// `name` is a name or an id. Null if there is no such member.
const Member* find_member(const std::vector<Member>& members, const std::string& name);
/// Ok if `name` is the name or the id of one of the members. Otherwise the error is that of
/// no_member().
base::Status check_name(const std::vector<Member>& members, const std::string& name);
/// The error kInvalidArgument, which says that there is no member `name`, and lists the `names`
/// that exist.
base::Status no_member(const std::string& name, std::vector<std::string> names);
/// Asks the cluster for its members, and checks the name. This comes before a change is sent. The
/// cluster cannot do that. When it is asked to remove a member that does not exist, it must answer
/// "ok", since the request may be a retry whose first answer was lost.
base::Status check_member(BlockingClient& client, const std::string& name);

/// One line for each member: id, name, role, addresses.
std::string simple_members(const std::vector<Member>& members);
/// `note` is for people, and `open_change` is as in Outcome. Each is left out if it is empty.
std::string json_members(const std::vector<Member>& members, const std::string& note = "",
                         const std::string& open_change = "");
/// What the member may do, for people, such as "voter" or "learner, to be promoted".
std::string role_of(const Member& member);

}  // namespace client::ctl

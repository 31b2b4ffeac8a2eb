// What `holdfast user`, `role` and `auth` have in common: they change or show users and roles.
#pragma once

#include <string>
#include <vector>

#include "cli/command/blocking_client.h"
#include "cli/command/global.h"
#include "kv/types.h"

namespace client::ctl {

/// Makes these changes, all or none, and prints `done`. Returns the exit code. `what`: the command.
int change_rights(const Global& global, const std::string& what,
                  const std::vector<kv::RightsOperation>& changes, const std::string& done);

/// The users or roles that the caller may see. There may be more than `asked` asks for.
base::Result<kv::UsersResult> read_users(const Global& global, kv::UsersOperation asked);

/// What stands on a line for each permission and each right of a role.
std::vector<std::string> describe(const kv::Role& role, bool hex);

/// The word for a right, such as "faults".
struct NamedRight {
  const char* name;
  kv::Right right;
};
inline constexpr NamedRight kNamedRights[] = {{"administration", kv::kAdministration},
                                              {"faults", kv::kFaults},
                                              {"snapshots", kv::kSnapshots}};

}  // namespace client::ctl

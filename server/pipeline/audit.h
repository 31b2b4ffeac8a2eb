// Which calls the audit records (server/door/audit_log.h), and in what words. Pure.
#pragma once

#include <string>
#include <vector>

#include "kv/types.h"
#include "schema/members.h"

namespace server {

/// What is worth a line: such as "user add alice". Empty: nothing. Never holds a secret.
std::vector<std::string> audited(const kv::Transaction& transaction);
std::string audited(const schema::MemberChange& change);
inline constexpr const char* kAuditedSnapshot = "snapshot save";

}  // namespace server

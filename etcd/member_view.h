// What the etcd port knows of its own member without asking it. Plain data.
#pragma once

#include <cstdint>
#include <string>

#include "base/ids.h"

namespace etcd {

/// As the member has last published it: at each change of its role, and ten times a second.
struct MemberView {
  bool has_leader = true;
  base::Term term{};
  base::Revision revision{};
  std::uint64_t db_bytes = 0;        // of the state; never 0
  std::uint64_t db_quota_bytes = 0;  // the size at which writes are refused
};

/// A member that the flag --initial-cluster names.
struct InitialMember {
  base::MemberId id;
  std::string name;
  std::string peer_address;
  std::string client_address;  // may be empty
};

}  // namespace etcd

// Acts that swap the members' programs. They need a cluster that has begun with the old one
// (Node::is_old). So they are none of acts(), and only Jepsen runs do them. Loop thread.
#pragma once

#include <vector>

#include "lab/act.h"

namespace lab {

/// `upgrade` and `swap`.
const std::vector<Act>& upgrade_acts();
/// Upgrades all members, and finalizes. None of the others can follow it.
const Act& finalize_act();

}  // namespace lab

// Tells who holds a lock or leads an election, for `lock --listen` and `elect --listen`.
#pragma once

#include "cli/command/global.h"
#include "cli/locks/holding.h"

namespace client::ctl {

/// Prints a line for the holder of the lock `holding.name`, and for each one after that, until a
/// signal comes. While nobody holds the lock, it says so on stderr. Returns the exit code.
int print_holders(const Global& global, const Holding& holding);

}  // namespace client::ctl

// The list of all commands, except for `playground`, which is in a folder of its own.
#pragma once

#include "cli/command/verb.h"

namespace client::ctl {

/// Adds every command, in the order in which `holdfast --help` shows them.
void add_verbs(Verbs& to);

}  // namespace client::ctl

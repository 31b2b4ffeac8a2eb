// Logs in as the user of --user.
#pragma once

#include "cli/command/global.h"

namespace client::ctl {

/// Gets a token, which all calls with `global` then show. It may ask for the password.
base::Status log_in_user(Global& global);

}  // namespace client::ctl

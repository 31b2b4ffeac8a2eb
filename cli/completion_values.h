// Completes the arguments that only a cluster or the installation knows.
#pragma once

#include <string>
#include <vector>

#include "cli/command/global.h"
#include "cli/completion.h"

namespace client::ctl {

/// The values that begin with `typed`. It never prompts. If the cluster fails or is slow, it soon
/// returns without the cluster's values.
std::vector<std::string> complete_values(Completions::Values kind, const std::string& typed,
                                         Global global);

}  // namespace client::ctl

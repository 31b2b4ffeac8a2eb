// The scenarios that come with the programs: in the installation, or in the checkout of this build.
#pragma once

#include <map>
#include <string>

namespace client::ctl {

/// The path of each, by its name.
std::map<std::string, std::string> shipped_scenarios();

}  // namespace client::ctl

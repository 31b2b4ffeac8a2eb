// Finds environment variables that are meant for Holdfast, and that nothing reads. Any thread.
#pragma once

#include <string>
#include <vector>

namespace base {

struct UnknownVariable {
  std::string name;
  std::string meant;  // a known name that is nearly the same; empty: there is none
};

/// The variables HOLDFAST_… that are neither of the command line nor in `known`. Those that
/// Kubernetes sets for a service are left out. `environment` has NAME=VALUE, and ends with null.
std::vector<UnknownVariable> unknown_variables(const char* const* environment,
                                               std::vector<std::string> known = {});

}  // namespace base

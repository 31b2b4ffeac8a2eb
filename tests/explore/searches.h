// The searches that the tests run. Each is a line of bounds.
#pragma once

#include <string>
#include <vector>

namespace explore {

/// One for each part of the protocol. The gate runs them with few states, and tests/mutants/run
/// with about a minute of CPU time for all.
std::vector<std::string> basic_searches();
/// Each two kinds of fault, with three and with four members. The nightly runs them.
std::vector<std::string> paired_searches();

}  // namespace explore

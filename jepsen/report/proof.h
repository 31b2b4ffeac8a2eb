// Draws the few calls that prove an anomaly, as wide as the screen. Any thread.
#pragma once

#include <string>

#include "jepsen/check/finding.h"

namespace jepsen {

/// HTML with a row for each call of the witness, and the arrows of a cycle. Empty without a
/// witness.
std::string draw_proof(const History& history, const Finding& finding);

}  // namespace jepsen

// Judges registers whose store promises less than strict serializability. A register shows only its
// last write, so its history cannot decide all that one of lists can. Pure; any thread.
#pragma once

#include "jepsen/check/check.h"

namespace jepsen {

/// Takes what check_linearizable() has found, and returns what holds under the promise. A lost
/// write always stays. Without real time, the calls are judged as if they all overlapped. What
/// might be permitted as well as forbidden becomes kUnknown.
Findings under_promise(const History& history, const CheckOptions& options, Findings strict);

}  // namespace jepsen

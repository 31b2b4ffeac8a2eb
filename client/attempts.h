// What the attempts of a call say about its outcome. Pure.
#pragma once

#include "base/status.h"

namespace client {

/// Refusals that come only from applying the write's log entry. The session records such a refusal
/// as the outcome of the sequence. So no other attempt of this write has ended differently, or ever
/// will.
bool is_recorded_outcome(base::Code code);

}  // namespace client

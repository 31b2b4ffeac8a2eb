// Whether a leader can have given an answer. The code behind the forwarder relies on the form of
// results, and on a refusal meaning that nothing was applied. Pure.
#pragma once

#include "server/pipeline/answer.h"
#include "server/pipeline/call.h"

namespace server {

/// False if the answer contradicts itself or the call.
bool is_possible_answer(const Call::Body& call, const Answer& answer);

}  // namespace server

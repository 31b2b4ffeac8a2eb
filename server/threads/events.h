// The messages between the threads of a member: what the log, apply and disk thread report to the
// loop, and what loop and door tell each other (server/replica/requests.h). They are plain values,
// and travel in mailboxes. Work for the log, apply and disk thread is queued through their own
// methods.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "kv/history_sampler.h"
#include "kv/scrub.h"
#include "kv/state_machine.h"
#include "kv/types.h"
#include "raft/core.h"
#include "server/loop/member_loop.h"
#include "server/replica/membership.h"
#include "server/replica/ports.h"
#include "server/replica/replica.h"
#include "server/replica/requests.h"

namespace server {

// ---- To the loop, from log, apply and disk ----

using LoopEvent = std::variant<Completion, ScrubbedEvent, kv::HistoryUsage, DrainEvent>;
/// Sends events to the loop thread, and wakes it once for all of them. Any thread.
using PostToLoop = std::function<void(std::vector<LoopEvent>)>;
/// Reports that the member cannot go on, and why. The watchdog then ends the process within a
/// moment. Any thread.
using Fatal = std::function<void(const base::Status&)>;

}  // namespace server

// Makes the text of /metrics, with all metrics of this member. Door thread.
//
// A new metric is a line in one of the functions of the .cc file. Its value comes from Shared,
// which has what the other threads publish, or from DoorCounters, if the door thread counts it.
#pragma once

#include <string>

#include "server/status/door_counters.h"
#include "server/status/shared.h"

namespace server {

std::string node_metrics(const Shared& shared, const DoorCounters& door);

}  // namespace server

// Faults of the name resolver that can be injected. Any thread.
#pragma once

#include "base/fault_switch.h"

namespace net {

struct NameFaults {
  base::FaultSwitch fail;  // every name is unknown
  base::FaultSwitch hang;  // no answer comes
  base::FaultSwitch slow;  // the resolver is asked `strength` milliseconds late
};

}  // namespace net

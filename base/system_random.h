// Random numbers of the operating system, which nobody can guess or repeat: for new ids of data
// directories, openings and sessions. What the simulator repeats from a seed uses random.h instead.
// Any thread.
#pragma once

#include <cstdint>

#include "base/ids.h"
#include "base/status.h"

namespace base {

/// A random number that is not zero. Errors: kIo.
Result<std::uint64_t> system_random();

/// The id for a new lease. Ids that a cluster chooses come again if it begins empty, and an old
/// holder would then renew the lease of another. Zero, so that the cluster chooses, if the system
/// has no random number.
LeaseId random_lease_id();

}  // namespace base

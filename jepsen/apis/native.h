// Holdfast's own client, with its sessions and retries. Loop thread.
#pragma once

#include "jepsen/api.h"
#include "jepsen/arguments.h"
#include "lab/cluster.h"

namespace jepsen {

/// Asks the members for their ids, so they must run. The arguments outlive the result.
std::unique_ptr<Api> make_native_api(lab::Cluster& cluster, const RunArguments& how);

}  // namespace jepsen

// Founds a cluster, for `holdfast init`, the playground and the tester. The member that is asked
// makes sure that all of its --initial-cluster are empty (raft/founding.cc). This adds the same for
// the endpoints, which may name more members than that list. Loop thread; it runs the loop.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "net/loop.h"

namespace client {

struct FoundingRequest {
  std::vector<std::string> endpoints;
  std::uint64_t timeout_ms = 0;
  std::uint32_t time_scale = 1;
  base::ClusterId pinned = {};  // not zero: it only checks that this cluster exists
  /// Whether it leaves members with data, which the endpoints do not name, time to call the empty
  /// ones before it founds.
  bool listens = false;
  /// Hears what is still missing, after each attempt. Returns whether to go on.
  std::function<bool(const std::string& missing)> waits = [](const std::string&) { return true; };
};

struct Founding {
  bool is_new = false;             // false: the cluster existed, and nothing was changed
  std::string leader;              // of a new cluster
  std::string detail;              // of one that existed: who has shown that
  base::ClusterId cluster;         // zero: no endpoint knows it
  std::vector<std::string> empty;  // the endpoints that have no data, and receive none
  bool is_being_restored = false;  // the member with the data has never had a leader
};

/// Waits until all members answer, founds their cluster, and waits until its leader serves.
/// Errors: kUnavailable if a member did not answer in time, and nothing was founded; kTimeout if
/// the cluster may have been founded; kInvalidArgument or kWrongCluster if the members' settings do
/// not fit together; kUnauthenticated.
base::Result<Founding> found_cluster(net::Loop& loop, const FoundingRequest& request);

}  // namespace client

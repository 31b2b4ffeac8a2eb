// All faults that `holdfast fault` can inject into this member, if it runs with --allow-faults:
// whether they are on. Each fault is a switch that the affected
// code looks at. Any thread.
//
// A new fault needs a switch (in ProcessFaults, in storage::StorageFaults, or as a net::LinkFault),
// a row in base/fault_kinds.cc and one in the .cc file, and a look at the switch in the code
// that is to fail. docs/failures.md lists the faults for users, and lab/acts.cc has the acts of
// `holdfast playground` that use them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/fault_kinds.h"
#include "base/fault_switch.h"
#include "base/ids.h"
#include "base/status.h"
#include "net/link_faults.h"
#include "schema/members.h"
#include "server/process/process_faults.h"
#include "storage/volume/faults.h"

namespace server {

using base::FaultParameter;

/// The names that a fault of a link may be set for: the other members, and net::kClients for all
/// clients.
using FaultPeers = std::vector<std::pair<std::string, base::MemberId>>;

/// Invariant: set() and clear() know exactly the faults that list() names.
class FaultPlane {
 public:
  FaultPlane();
  FaultPlane(const FaultPlane&) = delete;
  FaultPlane& operator=(const FaultPlane&) = delete;

  /// Switches a fault on for `for_ms`, or with FaultSwitch::kForever until it is cleared.
  /// Errors: those of base::parse_fault().
  base::Status set(std::string_view name, const std::vector<FaultParameter>& parameters,
                   std::uint64_t for_ms, const FaultPeers& peers);
  /// Switches a fault off; an empty name means all of them. Errors: kInvalidArgument (no such
  /// fault).
  base::Status clear(std::string_view name);
  /// All faults, with their present state.
  std::vector<schema::Fault> list(const FaultPeers& peers) const;

  storage::StorageFaults& storage() { return storage_; }
  net::LinkFaults& links() { return links_; }
  ProcessFaults& process() { return process_; }

 private:
  void list_links(const base::FaultKind& kind, const FaultPeers& peers,
                  std::vector<schema::Fault>& to) const;

  storage::StorageFaults storage_;
  net::LinkFaults links_;
  ProcessFaults process_;
  const std::map<std::string_view, base::FaultSwitch*> switches_;  // of all but the links
};

}  // namespace server

// Makes the JSON document that /health and the call Holdfast.health return. It reads only published
// values (status_board.h, journal.h), so it never waits for the loop or a disk. Door thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "server/status/shared.h"

namespace server {

struct HealthQuery {
  bool verbose = false;               // with rows and events
  std::vector<std::string> excluded;  // kinds of conditions that do not count and are not shown
  bool needs_quorum = true;           // false: etcd's serializable=true
};
/// Parses a query such as "verbose&exclude=no-quorum&exclude=no-leader". Unknown parts are ignored,
/// as Kubernetes does.
HealthQuery parse_health_query(std::string_view query);

/// One line of JSON, with its line end:
/// - healthy: nothing hinders this member in serving writes;
/// - member, role, leader, term, wall_ms, speed, score, step_down_reason;
/// - probe: how long the last calls of this member to its own client port took;
/// - conditions: condition, member, other, for_ms, reason;
/// - verbose: rows (what each member sees of each other, and how old that is), names (by id) and
///   events.
std::string health_page(const Shared& shared, const HealthQuery& query);

}  // namespace server

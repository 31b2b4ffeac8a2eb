// The parts of a frame (page_feed.h) that any cluster has: its verdict, and the events of its
// journals. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <vector>

#include "cli/diagnose/conditions.h"
#include "client/verdict/problems.h"

namespace client::ctl::playground {

/// What `holdfast status` says: summary, the same as a headline and details, healthy,
/// writes, to_heal, tolerates (null: not known), out (null: nobody answers), and conditions. A
/// member that does not answer has the condition "unreachable".
nlohmann::ordered_json verdict_json(const ClusterStatus& cluster);

/// What a member tells of its log: last, commit, and terms as in `status -w json`.
nlohmann::ordered_json log_json(const MemberStatus& status);

/// A member's wall clock, and the timestamp of the newest entry that it has applied: wall_ms,
/// hlc_ms and hlc_counter.
nlohmann::ordered_json clocks_json(std::uint64_t wall_ms, base::HybridTime newest);

std::uint64_t at_ms_of(const nlohmann::ordered_json& event);

/// Finds the events of one journal that were not there the last time.
class NewEvents {
 public:
  /// `events`: the whole journal, oldest first. The first time, only events from `from_ms` on are
  /// new.
  std::vector<nlohmann::ordered_json> take(const nlohmann::ordered_json& events,
                                           std::uint64_t from_ms);

 private:
  nlohmann::ordered_json last_;
};

}  // namespace client::ctl::playground

// The parts of a frame (page_feed.h) that any cluster has: its verdict, and its members' logs.
// Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "cli/diagnose/conditions.h"
#include "client/verdict/problems.h"

namespace client::ctl::playground {

/// What `holdfast status` says: summary, the same as a headline and details, healthy,
/// writes, to_heal, tolerates (null: not known), out (null: nobody answers), and conditions. A
/// member that does not answer has the condition "unreachable". Each condition has its
/// `finding` in words.
nlohmann::ordered_json verdict_json(const ClusterStatus& cluster);

/// What a member tells of its log: last, commit, and terms as in `status -w json`.
nlohmann::ordered_json log_json(const MemberStatus& status);

/// A member's wall clock, and the timestamp of the newest entry that it has applied: wall_ms,
/// hlc_ms and hlc_counter.
nlohmann::ordered_json clocks_json(std::uint64_t wall_ms, base::HybridTime newest);

/// From which index on the entries of the log `before` are gone in the same member's log `now`.
/// After a snapshot, `now` no longer has that place. Then the `others` tell what it holds.
std::optional<std::uint64_t> first_replaced(const MemberStatus& before, const MemberStatus& now,
                                            const std::vector<const MemberStatus*>& others);

}  // namespace client::ctl::playground

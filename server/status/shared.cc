#include "server/status/shared.h"

#include <utility>

#include "base/clock.h"
#include "server/status/divergence.h"

namespace server {
namespace {

ProbeOptions probe_options(const Config& config) {
  ProbeOptions options;
  options.every_ms = config.probe_ms;
  options.timeout_ms *= config.time_scale;
  return options;
}

}  // namespace

Shared::Shared(const Config& its_config, LogSink& its_lines, FaultPlane& its_faults,
               storage::LogStore& its_log, NodeStatus at_opening, std::string its_directory)
    : config(its_config),
      lines(its_lines),
      faults(its_faults),
      log(its_log),
      member_directory(std::move(its_directory)),
      limits(condition_limits(its_config)),
      probe(probe_options(its_config)),
      diverged(read_divergence(member_directory)),
      board(std::move(at_opening)),
      space(member_directory, its_faults.process(), its_config.quota_bytes) {}

KnownMember known_member(const Shared& shared, base::MemberId id) {
  if (!id) return {};
  const auto status = shared.board.read();
  const MemberConfig* flags = shared.config.find(id);
  const raft::Member* member = status->replica.core.configuration.find(id);
  const bool follows_flags = flags != nullptr && moved_to(*status, id) == flags->peer;
  if (member != nullptr && !member->name.empty() && !follows_flags)
    return {member->name, status->is_copy ? "" : member->client_address};
  if (flags != nullptr) return {flags->name, status->is_copy ? "" : flags->client_address};
  return {base::to_hex(id.value), ""};
}

std::optional<net::Address> moved_to(const NodeStatus& status, base::MemberId id) {
  const auto reach = status.reach.find(id);
  return reach == status.reach.end() ? std::nullopt : reach->second.moved_to;
}

std::vector<health::Condition> conditions_of(const Shared& shared) {
  std::vector<health::Condition> all = shared.board.read()->observer.conditions;
  std::uint64_t loop_ms = shared.activities.loop.at_ms.load(std::memory_order_relaxed);
  // No start takes so long.
  if (loop_ms == 0 && base::boot_ms() > shared.opened_ms + shared.limits.dead_ms)
    loop_ms = shared.opened_ms;
  if (auto own = stuck(shared.config.self, loop_ms, base::boot_ms(), shared.limits.stuck_ms)) {
    all.insert(all.begin(), std::move(*own));
  }
  drop_outdated(all, shared.config.self);
  return all;
}

std::vector<health::Condition> hindering(const Shared& shared, health::Purpose purpose) {
  return health::hindering(conditions_of(shared), shared.config.self, purpose);
}

ConditionLimits condition_limits(const Config& config) {
  ConditionLimits limits;
  limits.tick_ms = config.tick_ms();
  limits.election_ticks = config.election_ms / 10;
  limits.stuck_ms = config.election_ms * config.time_scale;
  limits.dead_ms *= config.time_scale;
  return limits;
}

}  // namespace server

// Computes the configuration that an operator's request leads to (`holdfast member add`, `remove`,
// `replace` and so on). replica_requests.cc then proposes it. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/status.h"
#include "raft/configuration.h"
#include "raft/core.h"
#include "schema/members.h"

namespace server {

using schema::MemberChange;

/// Finds a member by its name, or by its id in hex digits. Null if there is none.
const raft::Member* find_member(const raft::Configuration& configuration, const std::string& name);

/// Returns the configuration that `change` asks for. If nothing is left to do, that is `now`
/// itself, because clients may repeat a request whose answer was lost. Requires: `now` is not
/// joint. Errors: kInvalidArgument, naming the member and what is wrong.
base::Result<raft::Configuration> apply_change(const raft::Configuration& now,
                                               const MemberChange& change);

/// Refuses `next` if the members that work would be no majority of its voters. A member works if it
/// has synced the entry `proof`, and is neither in quarantine nor stalled. A voter that gets
/// another peer address does not count, since the address may be wrong. A learner that `next`
/// promotes is taken for a voter. `leader` is the status of the leader. Errors: kInvalidArgument,
/// naming the members that do not count, and why.
base::Status check_quorum(const raft::CoreStatus& leader, const raft::Configuration& next,
                          base::Index proof);

/// Refuses a claim that would replace a directory, if that is the leader's, or was heard in the
/// `waited_ticks` since the claim came in. Even a member that lags or is in quarantine has more
/// than an empty one. Errors: kInvalidArgument.
base::Status check_vacancy(const raft::CoreStatus& leader, const MemberChange& claim,
                           std::uint64_t waited_ticks);

/// The newest configuration that the leader knows to be committed. A new cluster has none, and then
/// this is its first one.
const raft::Configuration& committed_members(const raft::CoreStatus& leader);
/// The change that has begun and is not committed to its end, such as "the removal of n3". Empty:
/// there is none.
std::string describe_open_change(const raft::CoreStatus& leader);

/// After a restart, a member refuses the certificate of a voter whose removal is in its log. But
/// its quarantine needs that voter's term while the leader has not committed the removal. Returns
/// the certificates to refuse in that case, and otherwise nothing.
std::optional<std::string> revocations_in_quarantine(const raft::CoreStatus& member);

enum class Repetition : std::uint8_t { kNo, kYes, kUnproven };
/// Whether `change` repeats a `member replace` whose new directory works. Carrying it out would bar
/// that directory. kUnproven: it has not been heard working in the `waited_ticks` since the request
/// came in, so it may be lost, too. After a silence of `lost_ticks` it is.
Repetition judge_repetition(const raft::CoreStatus& leader, const MemberChange& change,
                            std::uint64_t waited_ticks, std::uint64_t lost_ticks);

/// Refuses `version` unless every member can apply it, and works, as in check_quorum(). A member
/// that has synced `proof` has told its version since then. `leaders_max`: the newest version that
/// the leader can apply. Errors: kInvalidArgument, naming the members that cannot follow, and why.
base::Status check_upgrade(const raft::CoreStatus& leader, kv::ClusterVersion leaders_max,
                           kv::ClusterVersion version, base::Index proof);

}  // namespace server

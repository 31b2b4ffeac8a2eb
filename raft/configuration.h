// A cluster configuration: voters, learners, and, during a change, the two sets of voters of joint
// consensus. It decides what a majority is, and says how a configuration is stored in a log entry.
// How a change proceeds is in membership.cc. Plain data and pure functions; any thread.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace raft {

using base::Incarnation;
using base::Index;
using base::MemberId;

/// One member. A member is *bound* once its incarnation is known: from then on it counts only while
/// it speaks from that data directory. Raft does not use names and addresses; it only stores them.
struct Member {
  MemberId id;
  Incarnation incarnation = {};  // zero: not bound yet
  std::string name = {};
  std::string peer_address = {};
  std::string client_address = {};
  bool promote = false;  // this learner becomes a voter as soon as it has caught up
  /// The old data directory that was replaced: never bound again. It stays once the new one is
  /// bound, so that a repeated request can be told from a first one.
  Incarnation replaced = {};
  bool operator==(const Member&) const = default;
};

/// Invariants (held by decode_configuration() and check_next()):
/// - Ids within each list are distinct and sorted, and no member is in both `voters` and
/// `learners`.
/// - Only the first configuration of a cluster has voters that are not bound. The first election
///   then needs the vote of every one of them, and the first entry binds them.
struct Configuration {
  std::vector<Member> voters;
  /// The old voters while a change is under way (a joint configuration); otherwise empty. Every
  /// decision then needs a majority of `outgoing` and a majority of `voters`.
  std::vector<Member> outgoing = {};
  std::vector<Member> learners = {};  // receive the log and have no vote
  /// The certificates that the members refuse (net/revocations.h). Raft only stores this text. It
  /// stands here because removing a member and refusing its certificate must be one step.
  std::string revoked = {};

  /// The member with this id, or null. If it is in several lists: `voters`, `outgoing`, `learners`
  /// is the order of preference.
  const Member* find(MemberId id) const;
  const Member* find_voter(MemberId id) const;  // in `voters` or `outgoing`
  bool joint() const { return !outgoing.empty(); }
  /// True until the first entry of the cluster has bound every voter.
  bool unbound() const;
  /// Whether the voters for which `counts` returns true are a majority: in a joint configuration,
  /// of each set.
  bool decides(const std::function<bool(const Member&)>& counts) const;
  /// The highest index that a majority has reached, where `match` says how far each voter is. In a
  /// joint configuration, a majority of each set.
  Index decided(const std::function<Index(const Member&)>& match) const;
  /// The ids of all members, learners included. Each stands there once, and they are sorted.
  std::vector<MemberId> ids() const;
  /// The size of a majority of `voters`, for texts. Elections and commits use decides().
  std::size_t quorum() const { return voters.size() / 2 + 1; }
  bool operator==(const Configuration&) const = default;
};

/// The configuration that a leader appends first when it changes `from` to `to`. It is a joint one
/// if the voters differ in ids or incarnations, and `to` itself otherwise.
Configuration step_towards(const Configuration& from, const Configuration& to);
/// Why nobody may ask for the configuration `next`, as a text for people; empty if it is valid.
std::string check_next(const Configuration& next);

/// The payload of a configuration entry. Little-endian: u8 version = 2, then the three lists.
/// Version 3 has also `revoked`, and is written only if that is not empty. Version 1, which has
/// only voters and no names, can still be decoded. A list has at most 128 members, a text of a
/// member at most 1,024 bytes, and `revoked` at most 16 KiB.
std::string encode(const Configuration& configuration);
/// std::nullopt if encode() cannot have made these bytes.
std::optional<Configuration> decode_configuration(std::string_view bytes);

}  // namespace raft

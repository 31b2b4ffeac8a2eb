#include "storage/state/state_verdict.h"

#include <algorithm>

namespace storage {
namespace {

using base::Code;
using base::Status;

}  // namespace

bool may_be_the_states_fault(const Status& failure) {
  return failure.code() == Code::kCorrupt || failure.code() == Code::kIo;
}

std::optional<std::string> why_impossible(const kv::Position& position) {
  const auto number = [](std::uint64_t value) { return std::to_string(value); };
  const std::string at = "index " + number(position.applied.value);
  if (kv::generation_of(position.applied) != position.generation) {
    return at + " is not of generation " + number(position.generation);
  }
  if (!position.applied) {
    if (position == kv::Position()) return std::nullopt;
    return "it says something of a history, but nothing was applied";
  }
  const std::uint64_t begin = position.generation * kv::kGenerationSpan;
  if (!position.term || position.term.value < begin) {
    return at + " of term " + number(position.term.value);
  }
  if (!position.configuration.empty() && !raft::decode_configuration(position.configuration)) {
    return "its configuration of the cluster cannot be decoded";
  }
  return std::nullopt;
}

bool holds_only_copy(const raft::Configuration& configuration, base::MemberId member) {
  const auto is_member = [&](const raft::Member& each) { return each.id == member; };
  return !configuration.voters.empty() &&
         std::all_of(configuration.voters.begin(), configuration.voters.end(), is_member) &&
         std::all_of(configuration.outgoing.begin(), configuration.outgoing.end(), is_member);
}

bool holds_only_usable_copy(const raft::CoreStatus& core) {
  if (core.role != raft::Role::kLeader) return false;
  // A voter that lacks a little more than what is on its way right now gets it from the others.
  constexpr std::uint64_t kLackedEntries = 1000;
  constexpr std::uint32_t kSilentTicks = 100;
  return std::none_of(core.peers.begin(), core.peers.end(), [&](const raft::PeerStatus& peer) {
    return core.configuration.find_voter(peer.id) != nullptr && peer.silent_ticks < kSilentTicks &&
           !peer.progress.needs_snapshot && !peer.progress.quarantined &&
           peer.match + kLackedEntries >= core.commit;
  });
}

Status verdict_on_only_copy(const Status& failure) {
  if (!may_be_the_states_fault(failure)) return failure;
  return {failure.code(),
          failure.detail() +
              "; the state stays, because no other voter has a copy: what is not damaged can be "
              "read after the next start, unless a write needs a damaged row; `holdfast snapshot "
              "restore` brings back a backup"};
}

Status verdict_on_state(const Status& failure, const Status& disk) {
  if (!may_be_the_states_fault(failure)) return failure;
  if (disk.is_ok()) return {Code::kCorrupt, failure.detail() + std::string(kSetAsideNext)};
  return {Code::kIo, failure.detail() + "; a new state cannot be kept on this disk either (" +
                         disk.detail() +
                         "), so the state stays: check the disk, or give this member another one"};
}

}  // namespace storage

// What members are asked, and what their answers say about the cluster (cluster.h).
#include <unistd.h>

#include <algorithm>

#include <kj/vector.h>

#include "base/clock.h"
#include "client/founding.h"
#include "lab/caller.h"
#include "lab/cluster.h"

namespace lab {
namespace {

constexpr std::uint32_t kAskMs = 1500;
/// A busy machine may need seconds to answer. Only a member that does not answer costs this time.
constexpr std::uint32_t kFaultMs = 15'000;
/// A member that lacks more entries than this is far behind, so another one must not fail yet. A
/// Jepsen run writes about so many a second.
constexpr std::uint64_t kBehindMost = 300;

/// Why a member that answered keeps the cluster from being as well as `wanted`. Empty: it does not.
std::string not_whole(const client::MemberStatus& one, const client::MemberStatus& leader,
                      Well wanted) {
  if (one.quarantined) return " is in quarantine: " + one.reason;
  const std::uint64_t applied = one.header.applied.value;
  if (applied + kBehindMost < leader.commit.value)
    return " is " + std::to_string(leader.commit.value - applied) + " entries behind";
  if (wanted == Well::kCaughtUp && one.header.applied != leader.header.applied)
    return " has applied " + std::to_string(applied) + " of " +
           std::to_string(leader.header.applied.value);
  return "";
}

}  // namespace

std::optional<std::size_t> leader_of(const Statuses& statuses) {
  std::optional<std::size_t> leader;
  for (std::size_t i = 0; i < statuses.size(); ++i) {
    if (!statuses[i] || !statuses[i]->leads()) continue;
    if (!leader || statuses[i]->header.term > statuses[*leader]->header.term) leader = i;
  }
  return leader;
}

std::string missing(const std::vector<Node>& nodes, const Statuses& statuses, Well wanted) {
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const bool runs = static_cast<bool>(nodes[i].process);
    if (!runs && wanted != Well::kLed)
      return nodes[i].name + " does not run: " + nodes[i].last_end();
    if (runs && !statuses[i]) return nodes[i].name + " does not answer";
  }
  const auto leading = leader_of(statuses);
  if (!leading) return "nobody leads";
  const client::MemberStatus& leader = *statuses[*leading];
  if (!leader.ready) return nodes[*leading].name + " leads and is not ready: " + leader.reason;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (!statuses[i]) continue;
    if (statuses[i]->leader != leader.header.member)
      return nodes[i].name + " does not follow " + nodes[*leading].name;
    const std::string why = wanted == Well::kLed ? "" : not_whole(*statuses[i], leader, wanted);
    if (!why.empty()) return nodes[i].name + why;
  }
  return "";
}

Statuses Cluster::ask(const std::vector<std::size_t>& members, std::uint32_t timeout_ms) {
  constexpr std::uint32_t kMoreMs = 1000;  // each question ends by itself before this is over
  const auto answers = std::make_shared<Statuses>(size());
  const std::uint32_t each_ms = timeout_ms * options_.time_scale;
  kj::Vector<kj::Promise<void>> questions;
  for (const std::size_t i : members) {
    if (!runs(i)) continue;
    questions.add(client::status(loop(), nodes_[i].endpoint(), each_ms)
                      .then([answers, i](base::Result<client::MemberStatus>&& status) {
                        if (status.is_ok()) (*answers)[i] = std::move(status).value();
                      }));
  }
  (void)loop().wait(kj::joinPromises(questions.releaseAsArray()), each_ms + kMoreMs);
  return *answers;
}

Statuses Cluster::statuses(std::uint32_t timeout_ms) {
  return ask(all(), timeout_ms);
}
std::optional<client::MemberStatus> Cluster::status(std::size_t i, std::uint32_t timeout_ms) {
  return ask({i}, timeout_ms)[i];
}

base::Result<std::vector<client::Fault>> Cluster::fault(std::size_t i, client::FaultChange change) {
  const std::uint32_t ms = kFaultMs * options_.time_scale;
  return loop().wait_for(client::fault(loop(), nodes_[i].endpoint(), std::move(change), ms,
                                       client::identity_of_environment()),
                         2 * std::uint64_t{ms}, base::Status(base::Code::kTimeout, "no answer"));
}

base::Status Cluster::heal(std::size_t i) {
  if (!runs(i)) return start(i);  // the new process has no faults
  (void)resume(i);
  client::FaultChange clear;
  clear.kind = client::FaultChange::Kind::kClear;
  base::Status status = await_listening(i);
  if (status.is_ok()) status = fault(i, clear).status();
  return !status.is_ok() && !runs(i) ? start(i) : status;  // it may have just ended
}

base::Status Cluster::await_listening(std::size_t i) {
  constexpr std::uint64_t kUntilItListensMs = 10'000, kBetweenMs = 50;
  while (now_ms() - cares_[i].started_ms < kUntilItListensMs * options_.time_scale) {
    const base::Status status = fault(i, {}).status();
    if (status.code() != base::Code::kUnavailable || !runs(i)) return status;
    sleep_ms(kBetweenMs);
  }
  return {};
}

base::Status Cluster::found(std::uint64_t timeout_ms) {
  client::FoundingRequest request{.endpoints = {},
                                  .timeout_ms = timeout_ms * options_.time_scale,
                                  .time_scale = options_.time_scale};
  for (const Node& node : nodes_)
    if (!node.joins) request.endpoints.push_back(node.endpoint());
  request.waits = [this](const std::string&) {
    return std::ranges::all_of(all(), [this](std::size_t i) { return runs(i); });
  };
  if (request.endpoints.empty()) return base::Status::ok();
  return client::found_cluster(loop(), request).status();
}

/// What must still happen before all members vote that are to vote. Empty: nothing. A member that
/// does not vote yet is as good as down, and a cluster of three does not survive it if a second one
/// fails.
std::string Cluster::unsettled() {
  Caller caller(*this, kAskMs);
  const auto outcome = caller.wait(caller.client().members());
  if (!outcome.status.is_ok()) return "members: " + outcome.status.detail();
  for (const client::Member& member : outcome.members) {
    if (member.outgoing) return "the membership is changing";
    if (!member.voter && member.promote) return member.name + " does not vote yet";
  }
  if (outcome.members.size() == size()) return "";
  return std::to_string(outcome.members.size()) + " of " + std::to_string(size()) + " are members";
}

base::Status Cluster::wait_until(Well wanted, std::uint64_t timeout_ms) {
  constexpr std::uint64_t kBetweenMs = 50;
  const std::uint64_t end_ms = now_ms() + timeout_ms * options_.time_scale;
  for (;;) {
    std::string why = missing(nodes_, statuses(), wanted);
    if (why.empty() && wanted != Well::kLed) why = unsettled();
    if (why.empty()) return base::Status::ok();
    const bool all_run = std::all_of(nodes_.begin(), nodes_.end(),
                                     [](const Node& node) { return bool{node.process}; });
    // Without `restarts`, a member that is down stays down while this waits.
    const bool is_hopeless = !all_run && wanted != Well::kLed && !options_.restarts;
    if (is_hopeless || now_ms() >= end_ms) return {base::Code::kUnavailable, why};
    sleep_ms(kBetweenMs);
  }
}

void Cluster::sleep_ms(std::uint64_t ms) {
  if (loop_ == nullptr)
    usleep(static_cast<useconds_t>(ms * 1000));
  else
    loop_->sleep(ms);
}

std::uint64_t Cluster::now_ms() {
  return base::boot_ms();
}

}  // namespace lab

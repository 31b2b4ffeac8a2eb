#include "sim/scenarios/steps.h"

#include <algorithm>
#include <array>

#include "base/check.h"
#include "base/fault_kinds.h"

namespace sim {
namespace {

/// A killed node stays down until the scenario says `restart`.
constexpr Time kForEver = 3600 * kSecond;

/// What is simulated: acts that inject nothing, faults of links, and faults of nodes.
constexpr std::array kActs = {"kill",    "stop",   "pause",   "starve", "heal",
                              "restart", "resume", "clients", "load"};
constexpr std::array kLinkFaults = {"cut-link",    "reset-link",   "slow-link", "lossy-link",
                                    "narrow-link", "corrupt-link", "drop-large"};
constexpr std::array kNodeFaults = {
    "hang-log-sync", "slow-log-sync", "fail-log-sync",   "fill-disk",      "stall-loop",
    "stall-log",     "stall-apply",   "slow-apply",      "clock-ahead",    "clock-behind",
    "hang-volume",   "slow-volume",   "slow-state-sync", "hang-state-sync"};

template <class Names>
bool is_one_of(const std::string& name, const Names& names) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

}  // namespace

std::string not_simulated(const lab::Order& order) {
  // Whom it reaches makes no difference to what is injected.
  const auto injections = lab::injections(order, {{"n1", "n2"}, {0}, "all", {0, 1}});
  if (injections.empty() && !is_one_of(order.act->name, kActs)) return order.act->name;
  for (const auto& [member, change] : injections) {
    const bool is_known =
        is_one_of(change.name, kLinkFaults) || is_one_of(change.name, kNodeFaults);
    const bool hits_clients =
        std::ranges::count(change.parameters, base::FaultParameter("peer", "clients")) > 0;
    if ((!is_known || hits_clients) && base::find_fault_kind(change.name).is_ok())
      return change.name;
  }
  return "";
}

Steps::Steps(Simulation& simulation) : simulation_(simulation) {
  for (std::size_t i = 0; i < cluster().size(); ++i) names_.push_back("n" + std::to_string(i + 1));
}

base::Status Steps::take(const lab::Order& said) {
  if (said.sets_clients()) {
    simulation_.set_clients(said.clients());
    return base::Status::ok();
  }
  if (said.act == &lab::offer_act()) return offered_.begin(lab::offer_of(said).value());
  const auto leading = cluster().leader();
  const std::string leader = leading ? names_[*leading] : "";
  const lab::Order order = lab::with_broken(said, names_, leader, broken_);
  const auto aim = lab::aim(order, names_, leader);
  if (!aim.is_ok()) return aim.status();
  const std::vector<std::size_t>& victims = aim.value().victims;
  if (order.act->is("starve") && !order.cpu_share().is_ok()) return order.cpu_share().status();
  const auto injections = lab::injections(order, aim.value());
  if (base::Status status = inject(injections); !status.is_ok()) return status;
  note(order, victims);
  if (injections.empty() && order.act->is("heal") && victims.size() == names_.size()) {
    heal_all();
  } else if (injections.empty()) {
    for (const std::size_t i : victims) act(order, i);
  }
  if (order.act->reach == lab::Reach::kGroups) partitions_.emplace_back(order, aim.value());
  if (!order.act->is("heal")) return base::Status::ok();
  std::erase_if(partitions_,
                [&](const auto& each) { return ends_partition(each.second, victims); });
  for (const auto& [partition, sides] : partitions_)
    (void)inject(lab::injections(partition, sides));
  return base::Status::ok();
}

/// `heal broken` means the first one of those that are still broken.
void Steps::note(const lab::Order& order, const std::vector<std::size_t>& victims) {
  for (const std::size_t i : victims) {
    const auto at = std::find(broken_.begin(), broken_.end(), names_[i]);
    if (order.act->ends_others()) {
      if (at != broken_.end()) broken_.erase(at);
    } else if (at == broken_.end()) {
      broken_.push_back(names_[i]);
    }
  }
}

void Steps::heal_all() {
  starved_.clear();
  partitions_.clear();
  cluster().heal();
}

base::Status Steps::inject(const std::vector<lab::Injection>& injections) {
  std::vector<std::pair<std::size_t, base::ParsedFault>> faults;
  for (const auto& [member, change] : injections) {
    std::vector<base::FaultPeer> peers;
    for (const std::string& name : names_)
      if (name != names_[member]) peers.push_back({name});
    auto fault = base::parse_fault(change.name, change.parameters, peers);
    if (!fault.is_ok()) return fault.status();
    faults.emplace_back(member, std::move(fault).value());
  }
  for (const auto& [member, fault] : faults) {
    if (!fault.kind->is_of_links) at_node(cluster().node(member), fault.kind->name, fault.strength);
    for (const std::size_t peer : fault.peers) {
      const std::size_t other = peer < member ? peer : peer + 1;
      if (fault.out) at_link(member, other, fault.kind->name, fault.strength);
      if (fault.in) at_link(other, member, fault.kind->name, fault.strength);
    }
  }
  return base::Status::ok();
}

void Steps::at_node(Node& node, std::string_view fault, std::uint64_t strength) {
  if (fault == "hang-log-sync" || fault == "stall-log") {
    node.disk().hangs = true;
  } else if (fault == "slow-log-sync") {
    const Time delay = strength * kMillisecond;
    node.disk().sync_delay.low += delay;
    node.disk().sync_delay.high += delay;
  } else if (fault == "hang-volume") {
    for (const char* part : {"hang-log-sync", "stall-apply"}) at_node(node, part, strength);
  } else if (fault == "slow-volume") {
    // A log write is three calls.
    for (const char* part : {"slow-log-sync", "slow-log-sync", "slow-log-sync", "slow-apply"})
      at_node(node, part, strength);
  } else if (fault == "slow-state-sync" || fault == "hang-state-sync") {
    node.engine().state_sync = strength == 0 ? kForEver : strength * kMillisecond;
    node.engine().state_syncs_from = simulation_.now();
  } else if (fault == "fail-log-sync") {
    node.disk().fails = true;
  } else if (fault == "fill-disk") {
    node.set_free_bytes(std::min<std::uint64_t>(strength, Node::kReserveBytes - 1));
  } else if (fault == "stall-loop") {
    node.pause();
  } else if (fault == "stall-apply") {
    node.engine().hangs = true;
  } else if (fault == "slow-apply") {
    const Time delay = strength * kMillisecond;
    node.engine().delay = {delay, delay};
  } else {
    const auto by = static_cast<std::int64_t>(strength);
    CHECK(fault == "clock-ahead" || fault == "clock-behind", std::string(fault));
    node.set_clock_offset(fault == "clock-ahead" ? by : -by);
  }
}

void Steps::at_link(std::size_t from, std::size_t to, std::string_view fault,
                    std::uint64_t strength) {
  Network& network = cluster().network();
  if (fault == "cut-link") {
    network.cut(from, to, true);
  } else if (fault == "slow-link") {
    network.delay(from, to, strength * kMillisecond);
  } else if (fault == "lossy-link") {
    network.lose_packets(from, to, strength);
  } else if (fault == "narrow-link") {
    network.narrow(from, to, strength);
  } else if (fault == "drop-large") {
    network.drop_large(from, to);
  } else if (fault == "corrupt-link") {
    network.corrupt(from, to);
  } else {
    CHECK(fault == "reset-link", std::string(fault));
    network.reset(from, to);
  }
}

void Steps::act(const lab::Order& order, std::size_t i) {
  Node& node = cluster().node(i);
  if (order.act->is("heal")) {
    for (std::size_t other = 0; other < names_.size(); ++other) {
      cluster().network().heal(i, other);
      cluster().network().heal(other, i);
    }
    starved_.erase(i);
    cluster().start(i);
    return cluster().heal(i);
  }
  if (order.act->is("starve")) {
    starved_.insert_or_assign(i, order.cpu_share().value());
    return starve(i);
  }
  if (order.act->is("kill")) return cluster().crash(i, Crash::kKill, kForEver);
  // Whoever ends in order is started again here.
  if (order.act->is("stop")) return node.running() ? node.shut_down() : void();
  if (order.act->is("restart")) return node.running() ? node.shut_down() : cluster().start(i);
  if (order.act->is("pause")) return node.pause();
  CHECK(order.act->is("resume"), order.text());
  starved_.erase(i);
  return node.resume();
}

/// As under a CPU quota, the process runs for its share of each 100 ms.
void Steps::starve(std::size_t i) {
  if (!starved_.contains(i)) return;
  const Time runs = starved_.at(i) * kMillisecond;
  cluster().node(i).pause();
  simulation_.queue().after(100 * kMillisecond - runs, [this, i] {
    if (starved_.contains(i)) cluster().node(i).resume();
  });
  simulation_.queue().after(100 * kMillisecond, [this, i] { starve(i); });
}

}  // namespace sim

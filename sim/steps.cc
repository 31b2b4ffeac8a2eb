#include "sim/steps.h"

#include <algorithm>
#include <array>
#include <cstdlib>

#include "base/check.h"
#include "base/duration.h"
#include "base/size.h"

namespace sim {
namespace {

using Parameters = std::vector<std::pair<std::string, std::string>>;

/// A killed node stays down until the scenario says `restart`.
constexpr Time kForEver = 3600 * kSecond;

/// What is simulated: acts that inject nothing, faults of links, and faults of nodes.
constexpr std::array kActs = {"kill", "stop",    "pause",  "starve",
                              "heal", "restart", "resume", "clients"};
constexpr std::array kLinkFaults = {"cut-link",    "reset-link",   "slow-link", "lossy-link",
                                    "narrow-link", "corrupt-link", "drop-large"};
constexpr std::array kNodeFaults = {"hang-log-sync", "slow-log-sync", "fail-log-sync",
                                    "fill-disk",     "stall-loop",    "stall-log",
                                    "stall-apply",   "slow-apply",    "clock-ahead",
                                    "clock-behind",  "hang-volume",   "slow-volume"};

template <class Names>
bool is_one_of(const std::string& name, const Names& names) {
  return std::find(names.begin(), names.end(), name) != names.end();
}

/// The time that a parameter of a fault sets. `otherwise` is the default, the same as in the server
/// (FaultPlane).
Time time_in(const Parameters& parameters, const std::string& name, Time otherwise) {
  for (const auto& [key, value] : parameters) {
    if (key != name) continue;
    const auto ms = base::parse_duration_ms(value);
    CHECK(ms.is_ok(), ms.status().to_string());
    return ms.value() * kMillisecond;
  }
  return otherwise;
}
/// The bytes a second in "10kB/s" or "1MB"; 0: it is no rate.
std::uint64_t rate_in(std::string_view value) {
  if (value.ends_with("/s")) value.remove_suffix(2);
  const auto bytes = base::parse_size(value);
  return bytes.is_ok() && !value.ends_with('b') ? bytes.value() : 0;
}
/// The number in a parameter such as "30%" or "10kB/s".
std::uint64_t number_in(const Parameters& parameters, const std::string& name,
                        std::uint64_t otherwise) {
  for (const auto& [key, value] : parameters) {
    if (key != name) continue;
    return name == "rate" ? rate_in(value) : std::strtoull(value.c_str(), nullptr, 10);
  }
  return otherwise;
}
std::string word_in(const Parameters& parameters, const std::string& name) {
  for (const auto& [key, value] : parameters) {
    if (key == name) return value;
  }
  return "";
}

/// A value that makes no sense here, such as "delay=soon"; empty: all of them do.
std::string senseless(const Parameters& parameters) {
  for (const auto& [name, value] : parameters) {
    const std::uint64_t number = std::strtoull(value.c_str(), nullptr, 10);
    const bool is_time = name == "delay" || name == "by";
    const bool is_percent = name == "loss" || name == "share";
    const bool is_wrong = is_time ? !base::parse_duration_ms(value).is_ok()
                                  : is_percent && (number < 1 || number > 99);
    if (is_wrong || (name == "rate" && rate_in(value) == 0)) return name + "=" + value;
  }
  return "";
}

}  // namespace

std::string not_simulated(const lab::Order& order) {
  if (order.act->is("starve")) return senseless({{"share", order.value("--share")}});
  // Whom it reaches makes no difference to what is injected.
  const auto injections = lab::injections(order, {{"n1", "n2"}, {0}, "all", {0, 1}});
  if (injections.empty() && !is_one_of(order.act->name, kActs)) return order.act->name;
  for (const auto& [member, change] : injections) {
    const bool is_known =
        is_one_of(change.name, kLinkFaults) || is_one_of(change.name, kNodeFaults);
    if (!is_known || word_in(change.parameters, "peer") == "clients") return change.name;
    if (std::string value = senseless(change.parameters); !value.empty()) return value;
  }
  return "";
}

Steps::Steps(Simulation& simulation) : simulation_(simulation) {
  for (std::size_t i = 0; i < cluster().size(); ++i) names_.push_back("n" + std::to_string(i + 1));
}

base::Status Steps::take(const lab::Order& said) {
  if (said.clients() != 0) {
    simulation_.set_clients(said.clients());
    return base::Status::ok();
  }
  const auto leading = cluster().leader();
  const std::string leader = leading ? names_[*leading] : "";
  const lab::Order order = lab::with_broken(said, names_, leader, broken_);
  const auto aim = lab::aim(order, names_, leader);
  if (!aim.is_ok()) return aim.status();
  const std::vector<std::size_t>& victims = aim.value().victims;
  note(order, victims);
  const auto injections = lab::injections(order, aim.value());
  for (const lab::Injection& each : injections) inject(each);
  if (injections.empty() && order.act->is("heal") && victims.size() == names_.size()) {
    heal_all();
  } else if (injections.empty()) {
    for (const std::size_t i : victims) act(order, i);
  }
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
  cluster().heal();
}

void Steps::inject(const lab::Injection& injection) {
  const auto& [kind, fault, parameters, for_ms] = injection.change;
  if (is_one_of(fault, kLinkFaults)) {
    at_links(injection.member, fault, parameters);
  } else {
    at_node(cluster().node(injection.member), fault, parameters);
  }
}

void Steps::at_node(Node& node, const std::string& fault, const Parameters& parameters) {
  if (fault == "hang-log-sync" || fault == "stall-log") {
    node.disk().hangs = true;
  } else if (fault == "slow-log-sync") {
    const Time delay = time_in(parameters, "delay", 100 * kMillisecond);
    node.disk().sync_delay.low += delay;
    node.disk().sync_delay.high += delay;
  } else if (fault == "hang-volume") {
    for (const char* part : {"hang-log-sync", "stall-apply"}) at_node(node, part, parameters);
  } else if (fault == "slow-volume") {
    // A log write is three calls.
    for (const char* part : {"slow-log-sync", "slow-log-sync", "slow-log-sync", "slow-apply"})
      at_node(node, part, parameters);
  } else if (fault == "fail-log-sync") {
    node.disk().fails = true;
  } else if (fault == "fill-disk") {
    node.set_full(true);
  } else if (fault == "stall-loop") {
    node.pause();
  } else if (fault == "stall-apply") {
    node.engine().hangs = true;
  } else if (fault == "slow-apply") {
    const Time delay = time_in(parameters, "delay", 100 * kMillisecond);
    node.engine().delay = {delay, delay};
  } else {
    const auto by = static_cast<std::int64_t>(time_in(parameters, "by", 5 * kSecond));
    CHECK(fault == "clock-ahead" || fault == "clock-behind", fault);
    node.set_clock_offset((fault == "clock-ahead" ? by : -by) /
                          static_cast<std::int64_t>(kMillisecond));
  }
}

void Steps::at_links(std::size_t i, const std::string& fault, const Parameters& parameters) {
  const std::string peer = word_in(parameters, "peer");
  const std::string direction = word_in(parameters, "direction");
  for (std::size_t other = 0; other < names_.size(); ++other) {
    if (other == i || (peer != "all" && peer != names_[other])) continue;
    if (direction != "in") at_link(i, other, fault, parameters);
    if (direction != "out") at_link(other, i, fault, parameters);
  }
}

void Steps::at_link(std::size_t from, std::size_t to, const std::string& fault,
                    const Parameters& parameters) {
  Network& network = cluster().network();
  if (fault == "cut-link") {
    network.cut(from, to, true);
  } else if (fault == "slow-link") {
    network.delay(from, to, time_in(parameters, "delay", 100 * kMillisecond));
  } else if (fault == "lossy-link") {
    network.lose_packets(from, to, number_in(parameters, "loss", 30));
  } else if (fault == "narrow-link") {
    network.narrow(from, to, number_in(parameters, "rate", 100'000));
  } else if (fault == "drop-large") {
    network.drop_large(from, to);
  } else if (fault == "corrupt-link") {
    network.corrupt(from, to);
  } else {
    CHECK(fault == "reset-link", fault);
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
    starved_.insert_or_assign(i, std::strtoull(order.value("--share").c_str(), nullptr, 10));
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

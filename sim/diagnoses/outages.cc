#include "sim/diagnoses/outages.h"

#include <array>
#include <cstdio>
#include <set>

#include "base/check.h"
#include "client/verdict/problems.h"
#include "client/verdict/writes.h"
#include "sim/scenarios/steps.h"

namespace sim {
namespace {

Options options_of_outage(std::size_t nodes) {
  Options options;
  options.nodes = nodes;
  options.clients = 8;
  options.holders = options.watchers = options.writers = options.readers = 0;
  options.look_into_disks = false;
  return options;
}

class OutageRun {
 public:
  OutageRun(std::uint64_t seed, std::size_t nodes, bool trace)
      : random_(seed ^ 0x6f7574616765u),
        nodes_(nodes),
        simulation_(seed, options_of_outage(nodes)) {
    if (trace)
      simulation_.journal().print_to([](const std::string& line) { std::puts(line.c_str()); });
    result_.run.members = nodes;
    result_.about = std::to_string(nodes) + " members";
  }

  DiagnosisSeed run() {
    simulation_.start();
    probe();
    wait(4 * kSecond);
    inject_faults();
    const client::ClusterStatus verdict = compare();
    result_.kind = name_of(verdict.writes);
    if (verdict.writes == client::Writes::kGoOn && verdict.tolerates() > 0U) {
      for (const std::string& name : draw(*verdict.tolerates(), [&](const std::string& each) {
             return std::ranges::count(verdict.out, each) == 0;
           }))
        take("kill " + name);
      if (compare().writes != verdict.writes) complain("tolerated too much", verdict);
    } else if (verdict.writes == client::Writes::kStopped && verdict.to_heal > 1) {
      heal(verdict.to_heal - 1);
      if (compare().writes != verdict.writes) complain("asked for too much healing", verdict);
    }
    if (const auto& other = simulation_.journal().violation()) result_.violations = {*other};
    return std::move(result_);
  }

 private:
  static std::string name(std::size_t number) { return member_name(first_id_of(number)); }
  void wait(Time time) { simulation_.run_until(simulation_.now() + time); }

  /// As in the server, a leader writes once a second.
  void probe() {
    if (const auto leader = simulation_.cluster().leader())
      simulation_.cluster().node(*leader).call(kv::CloseSession{}, [](const auto&) {});
    simulation_.queue().after(kSecond, [this] { probe(); });
  }

  void take(const std::string& order) {
    const base::Status taken = steps_.take(lab::parse_order(order).value());
    CHECK(taken.is_ok(), taken.to_string());
    result_.about += "; " + order + " at " + std::to_string(simulation_.now() / kMillisecond);
  }

  /// Half of the runs have one kind only, since members excuse each other for what they share.
  void inject_faults() {
    constexpr std::array kOrders = {"kill @", "pause @", "stall @ --thread apply", "isolate @",
                                    "hang-disk @"};
    const bool is_alike = random_.chance(2);
    const Time gap = random_.chance(2) ? kMillisecond : 2 * kSecond;
    std::string order = kOrders[random_.below(kOrders.size())];
    for (std::uint64_t left = random_.between(2, 5); left > 0; --left) {
      wait(random_.below(gap));
      const auto leader = simulation_.cluster().leader();
      const std::string victim =
          name(leader && random_.chance(4) ? *leader : random_.below(nodes_));
      if (!is_alike) order = kOrders[random_.below(kOrders.size())];
      take(std::string(order).replace(order.find('@'), 1, victim));
      broken_.insert(victim);
      if (order.starts_with("isolate")) isolated_.insert(victim);
    }
  }

  std::vector<std::string> draw(std::size_t count,
                                const std::function<bool(const std::string&)>& suits) {
    std::vector<std::string> all;
    for (std::size_t i = 0; i < nodes_; ++i)
      if (suits(name(i))) all.push_back(name(i));
    while (all.size() > count)
      all.erase(all.begin() + static_cast<std::ptrdiff_t>(random_.below(all.size())));
    return all;
  }

  void heal(std::size_t count) {
    for (const std::string& each : draw(count, [this](auto& it) { return broken_.contains(it); })) {
      take("heal " + each);
      isolated_.erase(each);
    }
    // That has also mended their links to the members that are to stay cut off.
    for (const std::string& each : isolated_) take("isolate " + each);
  }

  /// Returns the last verdict.
  client::ClusterStatus compare() {
    constexpr int kSamples = 12;
    wait(10 * kSecond);
    const Time from = simulation_.now();
    std::vector<client::ClusterStatus> verdicts;
    for (int i = 0; i < kSamples; ++i, wait(250 * kMillisecond))
      verdicts.push_back(client::combine(simulation_.cluster().ask_members()));
    const bool go_on = simulation_.first_write_after(from) != kOpen;
    for (const client::ClusterStatus& each : verdicts) {
      if (each.writes != (go_on ? client::Writes::kGoOn : client::Writes::kStopped))
        complain(go_on ? "missed that writes go on" : "missed that writes have stopped", each);
    }
    return verdicts.back();
  }

  void complain(const std::string& what, const client::ClusterStatus& verdict) {
    if (!result_.violations.empty()) return;
    result_.violations.push_back("the verdict has " + what + ": " + summary_of(verdict) + "; " +
                                 describe_writes(verdict));
  }

  base::Random random_;
  const std::size_t nodes_;
  Simulation simulation_;
  Steps steps_{simulation_};
  DiagnosisSeed result_;
  std::set<std::string> broken_, isolated_;
};

}  // namespace

DiagnosisSeed run_outage(std::uint64_t seed, std::size_t nodes, bool trace) {
  return OutageRun(seed, nodes, trace).run();
}

}  // namespace sim

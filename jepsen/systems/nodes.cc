// Nodes of the user's own store, which the run starts with --node, and breaks from outside.
#include "jepsen/nodes/cuts.h"
#include "jepsen/system.h"
#include "jepsen/systems/disk_faults.h"
#include "jepsen/systems/lasting.h"
#include "jepsen/systems/node_set.h"
#include "jepsen/systems/user_faults.h"
#include "jepsen/systems/victims.h"

namespace jepsen {
namespace {

std::string processes(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " process" : " processes");
}

class NodeSystem final : public System {
 public:
  explicit NodeSystem(Harness& harness)
      : harness_(harness), how_(harness.how), nodes_(harness), victims_(how_.nodes, how_.seed) {}
  ~NodeSystem() noexcept override = default;

  base::Status start() override {
    const auto acts = acts_of(how_.nemesis).value();
    const bool traps = std::ranges::any_of(acts, [](auto act) { return is_disk_fault(*act); });
    if (base::Status started = nodes_.start(traps); !started.is_ok()) return started;
    if (nodes_.await_sockets() && !how_.setup.empty()) set_up();
    return {};
  }

  std::vector<std::string> variables() const override {
    return {nodes_.variable_of_hosts(), "JEPSEN_PREFIX=jepsen/"};
  }
  std::vector<std::string> variables_of(std::size_t node) const override {
    return nodes_.variables_of(node);
  }
  std::vector<std::string> addresses() const override { return nodes_.addresses(); }

  bool await_members() override { return nodes_.await_sockets(); }

  void strike(const Strike& planned, std::uint64_t number, std::optional<std::size_t> spared,
              const Meanwhile& meanwhile) override {
    const lab::Act& act = *planned.order.act;
    if (&act == &users_fault()) return let_user_strike(planned, number, spared, meanwhile);
    const Strike strike = is_power_loss(act) ? with_held_syncs(planned) : planned;
    const std::vector<std::size_t> victims =
        strike.target == Target::kAll ? nodes_.all() : std::vector{victims_.draw(spared)};
    std::string names;
    for (const std::size_t i : victims) {
      names += (names.empty() ? "" : ",") + name_of_node(i);
      if (nodes_[i].may_exit > 0) (void)nodes_.revive(i);
    }
    if (!harness_.goes_on()) return;
    harness_.say(std::string(act.name) + " of " + names + ", " + harness_.progress());
    FaultNotes notes(harness_.recorder, number);
    notes.begin(strike, act.name, names);
    const auto last = [&] {
      const bool is_down = is_signal(act) || is_power_loss(act);
      const auto running = is_down ? std::nullopt : std::optional(victims.front());
      if (let_fault_last(harness_, strike, {number, strike.for_ms, running}) && meanwhile)
        meanwhile(victims.front());
    };
    if (act.is("pause")) {
      pause(victims, notes, last);
    } else if (is_signal(act) || is_power_loss(act)) {
      is_signal(act) ? end(victims, /*asks=*/act.is("stop"), notes)
                     : DiskFault(harness_, nodes_, notes, victims).cut_power();
      last();
      for (const std::size_t i : victims) nodes_.launch(i);
    } else if (is_disk_fault(act)) {
      DiskFault(harness_, nodes_, notes, victims).make_gray(strike.order, last);
    } else {
      cut(links_cut_by(act, how_.nodes, victims), notes, last);
    }
    // A fault that had nothing to hit says nothing about the store.
    if (harness_.goes_on()) notes.end();
  }

  void recover() override { (void)await_members(); }
  void close() override { nodes_.close(); }

 private:
  void need(const base::Status& status) {
    if (!status.is_ok()) harness_.abandon(status.detail());
  }

  std::vector<std::string> variables_of_commands(std::size_t node) const {
    std::vector<std::string> all = variables();
    for (std::string& each : variables_of(node)) all.push_back(std::move(each));
    return all;
  }

  void set_up() {
    // A store that speaks only UDP never listens.
    constexpr std::uint64_t kListensMs = 10'000;
    const auto listens = [this](std::size_t i) { return nodes_[i].tree->listens(); };
    (void)harness_.wait_until(
        [&] { return !harness_.goes_on() || std::ranges::all_of(nodes_.all(), listens); },
        kListensMs);
    if (!harness_.goes_on()) return;
    harness_.say("running --setup");
    UserCommand command({"sh", "-c", how_.setup}, variables_of_commands(0),
                        how_.out + "/logs/setup.log", /*is_bound=*/true);
    (void)harness_.wait_until([&] { return command.has_exited() || !harness_.goes_on(); },
                              kPatienceMs);
    if (const std::string why = command.failure(); !why.empty() && harness_.goes_on())
      harness_.abandon("the command of --setup " + why);
  }

  /// The store may not notice a power loss before the kill, and cannot fail over until then.
  Strike with_held_syncs(Strike strike) const {
    if (strike.bound_ms != 0) strike.bound_ms += kHoldsSyncsMs;
    if (strike.failover_ms != 0) strike.failover_ms += kHoldsSyncsMs * how_.time_scale;
    return strike;
  }

  /// The command may end any node.
  void let_user_strike(const Strike& strike, std::uint64_t number,
                       std::optional<std::size_t> spared, const Meanwhile& meanwhile) {
    const std::size_t node = victims_.draw(spared);
    UserVictim victim{node, name_of_node(node), variables_of_commands(node)};
    victim.turn = users_turns_++;
    for (const std::size_t i : nodes_.all()) ++nodes_[i].may_exit;
    carry_out_user_fault(harness_, strike, number, victim, meanwhile);
    for (const std::size_t i : nodes_.all()) {
      if (--nodes_[i].may_exit == 0 && nodes_.revive(i) && harness_.goes_on())
        harness_.say(name_of_node(i) + " has exited, and starts again");
    }
  }

  void pause(const std::vector<std::size_t>& victims, FaultNotes& notes,
             const std::function<void()>& last) {
    std::vector<std::size_t> counts(how_.nodes);
    for (const std::size_t i : victims) counts[i] = nodes_[i].tree->pause();
    last();
    for (const std::size_t i : victims) {
      if (nodes_[i].tree->is_paused())
        notes.proof(processes(counts[i]) + " of " + name_of_node(i) + " stood still to the end");
      nodes_[i].tree->resume();
    }
  }

  void end(const std::vector<std::size_t>& victims, bool asks, FaultNotes& notes) {
    std::vector<std::unique_ptr<ProcessTree>> trees(how_.nodes);
    std::vector<std::size_t> counts(how_.nodes);
    for (const std::size_t i : victims) {
      trees[i] = std::move(nodes_[i].tree);
      if (asks) trees[i]->ask_to_end();
    }
    const auto has_ended = [&](std::size_t i) { return trees[i]->has_ended(); };
    if (asks)
      (void)harness_.wait_until([&] { return std::ranges::all_of(victims, has_ended); }, kExitsMs);
    // All stand still before the first one dies.
    for (const std::size_t i : victims) counts[i] = trees[i]->pause();
    for (const std::size_t i : victims) {
      if (counts[i] > 0) {
        notes.proof("SIGKILL ended " + processes(counts[i]) + " of " + name_of_node(i) +
                    (asks ? ", since SIGTERM had not" : ""));
      } else if (asks) {
        notes.proof("all processes of " + name_of_node(i) + " exited after SIGTERM");
      } else {
        harness_.abandon(name_of_node(i) + " has ended by itself; read " + nodes_.log_of(i));
      }
    }
  }

  void cut(const std::set<Link>& links, FaultNotes& notes, const std::function<void()>& last) {
    for (const Link& link : links) need(nodes_.network().cut(link));
    last();
    std::string dropped;
    for (const Link& link : links) {
      const std::string way = name_of_node(link.first) + " to " + name_of_node(link.second);
      const auto passes = nodes_.network().passes(link);
      need(passes.status());
      if (passes && passes.value()) harness_.abandon("the cut lets packets pass from " + way);
      dropped += (dropped.empty() ? "" : ", ") + way;
    }
    if (harness_.goes_on()) notes.proof("a test packet did not get from " + dropped);
    for (const Link& link : links) need(nodes_.network().mend(link));
  }

  Harness& harness_;
  const RunArguments& how_;
  NodeSet nodes_;
  Victims victims_;
  std::size_t users_turns_ = 0;
};

}  // namespace

std::unique_ptr<System> make_node_system(Harness& harness) {
  return std::make_unique<NodeSystem>(harness);
}

base::Status check_node_acts(const std::vector<const lab::Act*>& acts, std::size_t nodes) {
  const auto bad = [](const std::string& why) {
    return base::Status(base::Code::kInvalidArgument, why);
  };
  for (const lab::Act* act : acts) {
    if (is_signal(*act)) continue;
    const std::string nemesis = "the nemesis `" + std::string(act->name) + "` needs ";
    if (is_disk_fault(*act)) {
      if (Disk::obstacle().empty()) continue;
      return bad(nemesis + "to trap the nodes' syncs with seccomp, but " + Disk::obstacle());
    }
    if (!suits_nodes(*act))
      return bad(nemesis + "Holdfast's members; `holdfast-jepsen list` names those for --node");
    if (links_cut_by(*act, nodes, {0}).empty()) return bad(nemesis + "more --nodes");
    if (!Network::obstacle().empty())
      return bad(nemesis + "network namespaces, but " + Network::obstacle() +
                 ". All but partitions work without them");
  }
  return {};
}

}  // namespace jepsen

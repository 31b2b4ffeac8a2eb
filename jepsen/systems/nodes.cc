// Nodes of the user's own store, which the run starts with --node, and breaks from outside.
#include <filesystem>
#include <numeric>

#include "jepsen/nodes/cuts.h"
#include "jepsen/nodes/network.h"
#include "jepsen/nodes/process_tree.h"
#include "jepsen/system.h"
#include "jepsen/systems/lasting.h"
#include "jepsen/systems/victims.h"

namespace jepsen {
namespace {

/// How long a node may take to exit after SIGTERM.
constexpr std::uint64_t kExitsMs = 5000;

std::string processes(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " process" : " processes");
}

class NodeSystem final : public System {
 public:
  explicit NodeSystem(Harness& harness)
      : harness_(harness), how_(harness.how), nodes_(how_.nodes), victims_(how_.nodes, how_.seed) {}
  ~NodeSystem() noexcept override = default;

  base::Status start() override {
    if (base::Status opened = network_.open(nodes_.size()); !opened.is_ok()) return opened;
    harness_.say("starting " + std::to_string(nodes_.size()) + " nodes at " + hosts());
    if (!Network::obstacle().empty())
      harness_.say("they share this machine's network, so each must listen only at $JEPSEN_HOST");
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      std::error_code error;
      std::filesystem::create_directories(folder_of(i), error);
      if (error) return {base::Code::kIo, folder_of(i) + ": " + error.message()};
      launch(i);
    }
    watching_ = watch().eagerlyEvaluate(nullptr);
    (void)await_members();
    return {};
  }

  std::vector<std::string> variables() const override {
    return {"JEPSEN_HOSTS=" + hosts(), "JEPSEN_PREFIX=jepsen/"};
  }
  std::vector<std::string> variables_of(std::size_t node) const override {
    return {"JEPSEN_MEMBER=" + std::to_string(node + 1), "JEPSEN_HOST=" + network_.address_of(node),
            "JEPSEN_DIR=" + folder_of(node)};
  }

  /// Only the clients can tell whether a node serves. But one without a socket surely does not.
  bool await_members() override {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      Node& node = nodes_[i];
      const auto is_up = [&] { return !harness_.goes_on() || node.tree->has_socket(); };
      if (!node.has_come_up && !harness_.wait_until(is_up, kStartsMs))
        harness_.abandon(name_of_node(i) + " has opened no socket since its start; read " +
                         log_of(i) + ", or raise --time-scale if it needs longer");
      node.has_come_up = true;
    }
    return harness_.goes_on();
  }

  void strike(const Strike& strike, std::uint64_t number, std::optional<std::size_t> spared,
              const Meanwhile& meanwhile) override {
    const lab::Act& act = *strike.order.act;
    std::vector<std::size_t> victims(nodes_.size());
    std::iota(victims.begin(), victims.end(), 0);
    if (strike.target != Target::kAll) victims = {victims_.draw(spared)};
    std::string names;
    for (const std::size_t i : victims) names += (names.empty() ? "" : ",") + name_of_node(i);
    harness_.say(std::string(act.name) + " of " + names + ", " + harness_.progress());
    FaultNotes notes(harness_.recorder, number);
    notes.begin(strike, act.name, names);
    const auto last = [&] {
      const auto running = is_signal(act) ? std::nullopt : std::optional(victims.front());
      if (let_fault_last(harness_, strike, {number, strike.for_ms, running}) && meanwhile)
        meanwhile(victims.front());
    };
    if (act.is("pause")) {
      pause(victims, notes, last);
    } else if (is_signal(act)) {
      end(victims, /*asks=*/act.is("stop"), notes);
      last();
      for (const std::size_t i : victims) launch(i);
    } else {
      cut(links_cut_by(act, nodes_.size(), victims), notes, last);
    }
    // A fault that had nothing to hit says nothing about the store.
    if (harness_.goes_on()) notes.end();
  }

  void recover() override { (void)await_members(); }

  /// A node that may exit in order leaves no files in /tmp or /dev/shm.
  void close() override {
    watching_ = nullptr;
    for (Node& node : nodes_)
      if (node.tree) node.tree->ask_to_end();
    const auto have_ended = [this] {
      return std::ranges::all_of(nodes_,
                                 [](Node& each) { return !each.tree || each.tree->has_ended(); });
    };
    constexpr std::uint64_t kLastMs = 1000;
    (void)harness_.wait_until(have_ended, kLastMs);
    nodes_.clear();
  }

 private:
  struct Node {
    std::unique_ptr<ProcessTree> tree;  // null while a fault keeps it down
    bool has_come_up = false;
  };

  std::string folder_of(std::size_t node) const { return how_.out + "/data/" + name_of_node(node); }
  std::string log_of(std::size_t node) const {
    return how_.out + "/logs/" + name_of_node(node) + ".log";
  }
  std::string hosts() const {
    std::string all;
    for (std::size_t i = 0; i < how_.nodes; ++i)
      all += (i == 0 ? "" : ",") + network_.address_of(i);
    return all;
  }
  void need(const base::Status& status) {
    if (!status.is_ok()) harness_.abandon(status.detail());
  }

  void launch(std::size_t i) {
    if (!harness_.goes_on()) return;
    std::vector<std::string> all = variables_of(i);
    all.push_back("JEPSEN_HOSTS=" + hosts());
    need(network_.inside(
        i, [&] { nodes_[i] = {std::make_unique<ProcessTree>(how_.node, all, log_of(i))}; }));
  }

  kj::Promise<void> watch() {
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      if (!nodes_[i].tree || !nodes_[i].tree->has_ended()) continue;
      harness_.abandon(name_of_node(i) + " has ended by itself: it " + nodes_[i].tree->ending());
      return kj::READY_NOW;
    }
    return harness_.loop.timer().afterDelay(50 * kj::MILLISECONDS).then([this] { return watch(); });
  }

  void pause(const std::vector<std::size_t>& victims, FaultNotes& notes,
             const std::function<void()>& last) {
    std::vector<std::size_t> counts(nodes_.size());
    for (const std::size_t i : victims) counts[i] = nodes_[i].tree->pause();
    last();
    for (const std::size_t i : victims) {
      if (nodes_[i].tree->is_paused())
        notes.proof(processes(counts[i]) + " of " + name_of_node(i) + " stood still to the end");
      nodes_[i].tree->resume();
    }
  }

  void end(const std::vector<std::size_t>& victims, bool asks, FaultNotes& notes) {
    std::vector<std::unique_ptr<ProcessTree>> trees(nodes_.size());
    std::vector<std::size_t> counts(nodes_.size());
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
        harness_.abandon(name_of_node(i) + " has ended by itself; read " + log_of(i));
      }
    }
  }

  void cut(const std::set<Link>& links, FaultNotes& notes, const std::function<void()>& last) {
    for (const Link& link : links) need(network_.cut(link));
    last();
    std::string dropped;
    for (const Link& link : links) {
      const std::string way = name_of_node(link.first) + " to " + name_of_node(link.second);
      const auto passes = network_.passes(link);
      need(passes.status());
      if (passes && passes.value()) harness_.abandon("the cut lets packets pass from " + way);
      dropped += (dropped.empty() ? "" : ", ") + way;
    }
    if (harness_.goes_on()) notes.proof("a test packet did not get from " + dropped);
    for (const Link& link : links) need(network_.mend(link));
  }

  Harness& harness_;
  const RunArguments& how_;
  Network network_;
  std::vector<Node> nodes_;
  Victims victims_;
  kj::Promise<void> watching_ = nullptr;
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
    if (!suits_nodes(*act))
      return bad(nemesis + "Holdfast's members; `holdfast-jepsen list` names those for --node");
    if (links_cut_by(*act, nodes, {0}).empty()) return bad(nemesis + "more --nodes");
    if (!Network::obstacle().empty())
      return bad(nemesis + "network namespaces, but " + Network::obstacle() +
                 ". kill, kill-all, pause and stop work without them");
  }
  return {};
}

}  // namespace jepsen

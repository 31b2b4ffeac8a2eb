#include "jepsen/systems/node_set.h"

#include <algorithm>
#include <filesystem>
#include <numeric>

#include "base/clock.h"
#include "jepsen/nodes/cuts.h"

namespace jepsen {
namespace {

std::string joined_by_commas(const std::vector<std::string>& words) {
  std::string all;
  for (const std::string& each : words) all += (all.empty() ? "" : ",") + each;
  return all;
}

}  // namespace

base::Status NodeSet::start(bool traps_syncs) {
  if (base::Status opened = network_.open(nodes_.size()); !opened.is_ok()) return opened;
  harness_.say("starting " + std::to_string(nodes_.size()) + " nodes at " +
               joined_by_commas(addresses()));
  if (!Network::obstacle().empty()) {
    harness_.say(
        "they share this machine's network and name, so each must listen only at $JEPSEN_HOST");
  } else if (const auto named = names_.open(harness_.how.out + "/hosts", addresses());
             !named.is_ok()) {
    harness_.say("they get no host names, since " + named.detail());
  }
  for (const std::size_t i : all()) {
    std::error_code error;
    std::filesystem::create_directories(folder_of(i), error);
    if (error) return {base::Code::kIo, folder_of(i) + ": " + error.message()};
    if (traps_syncs) nodes_[i].disk.emplace();
    launch(i);
  }
  watching_ = watch().eagerlyEvaluate(nullptr);
  return {};
}

void NodeSet::launch(std::size_t node) {
  if (!harness_.goes_on()) return;
  Node& it = nodes_[node];
  std::vector<std::string> variables = variables_of(node);
  variables.push_back(variable_of_hosts());
  const Wiring wiring{.disk = it.disk ? it.disk->descriptor() : -1,
                      .began_us = base::boot_us() - harness_.recorder.now_ns() / 1000};
  it.has_come_up = false;
  const base::Status entered = network_.inside(node, [&] {
    names_.as(node, [&] {
      it.tree = std::make_unique<ProcessTree>(harness_.how.node, variables, log_of(node), wiring);
    });
  });
  if (!entered.is_ok()) harness_.abandon(entered.detail());
}

bool NodeSet::revive(std::size_t node) {
  if (!nodes_[node].tree || !nodes_[node].tree->has_ended()) return false;
  nodes_[node].tree = nullptr;
  launch(node);
  return true;
}

bool NodeSet::await_sockets() {
  for (const std::size_t i : all()) {
    Node& node = nodes_[i];
    const auto is_up = [&] { return !harness_.goes_on() || node.tree->has_socket(); };
    if (!node.has_come_up && !harness_.wait_until(is_up, kStartsMs))
      harness_.abandon(name_of_node(i) + " has opened no socket since its start; read " +
                       log_of(i) + ", or raise --time-scale if it needs longer");
    node.has_come_up = true;
  }
  return harness_.goes_on();
}

void NodeSet::close() {
  watching_ = nullptr;
  for (Node& node : nodes_)
    if (node.tree) node.tree->ask_to_end();
  const auto have_ended = [this] {
    return std::ranges::all_of(nodes_,
                               [](Node& each) { return !each.tree || each.tree->has_ended(); });
  };
  constexpr std::uint64_t kLastMs = 1000;
  (void)harness_.wait_until(have_ended, kLastMs);
  if (std::ranges::any_of(nodes_,
                          [](Node& each) { return each.disk && (*each.disk)->has_tried_async_io; }))
    harness_.recorder.note("harness", "no-async-io", Value::nil());
  nodes_.clear();
}

kj::Promise<void> NodeSet::watch() {
  for (const std::size_t i : all()) {
    Node& node = nodes_[i];
    if (!node.tree || node.may_exit > 0 || !node.tree->has_ended()) continue;
    const bool was_refused = node.disk && (*node.disk)->has_tried_async_io;
    harness_.abandon(
        name_of_node(i) + " has ended by itself: it " + node.tree->ending() +
        (was_refused ? ". It got no io_uring or AIO, since the run has faults of the disk" : ""));
    return kj::READY_NOW;
  }
  return harness_.loop.timer().afterDelay(50 * kj::MILLISECONDS).then([this] { return watch(); });
}

std::vector<std::size_t> NodeSet::all() const {
  std::vector<std::size_t> numbers(nodes_.size());
  std::iota(numbers.begin(), numbers.end(), 0);
  return numbers;
}

std::vector<std::string> NodeSet::addresses() const {
  std::vector<std::string> found;
  for (const std::size_t i : all()) found.push_back(network_.address_of(i));
  return found;
}

std::string NodeSet::folder_of(std::size_t node) const {
  return harness_.how.out + "/data/" + name_of_node(node);
}

std::string NodeSet::log_of(std::size_t node) const {
  return harness_.how.out + "/logs/" + name_of_node(node) + ".log";
}

std::string NodeSet::variable_of_hosts() const {
  return "JEPSEN_HOSTS=" + joined_by_commas(addresses());
}

std::vector<std::string> NodeSet::variables_of(std::size_t node) const {
  return {"JEPSEN_MEMBER=" + std::to_string(node + 1), "JEPSEN_HOST=" + network_.address_of(node),
          "JEPSEN_DIR=" + folder_of(node)};
}

}  // namespace jepsen

#include "cli/playground/plan.h"

#include <algorithm>
#include <filesystem>
#include <random>

#include "base/text.h"
#include "cli/command/bad_argument.h"
#include "cli/playground/etcd_beside.h"
#include "net/password.h"

namespace client::ctl::playground {
namespace {

std::uint64_t random_number() {
  std::random_device device;
  return static_cast<std::uint64_t>(device()) << 32 | device();
}

/// Takes over the token and the ports of the cluster that the data belongs to.
base::Status reuse_cluster(State& state, const State& before, const Wanted& wanted) {
  const std::vector<lab::Node>& nodes = before.nodes;
  const auto learners = static_cast<std::size_t>(
      std::count_if(nodes.begin(), nodes.end(), [](const lab::Node& node) { return node.joins; }));
  const bool fits = (wanted.nodes == 0 || wanted.nodes == nodes.size() - learners) &&
                    (wanted.learners == 0 || wanted.learners == learners);
  if (!fits)
    return bad(state.data + " holds a cluster of " + std::to_string(nodes.size() - learners) +
               " nodes and " + std::to_string(learners) +
               " learners; leave out --nodes and --learners, or " +
               (state.is_users_folder ? "give another --data"
                                      : "remove it: " + command_for("down --delete", state.tag)));
  state.token = before.token;
  for (const auto& known : before.nodes) {
    lab::Node node;
    node.name = known.name;
    node.client_port = known.client_port;
    node.peer_port = known.peer_port;
    node.http_port = known.http_port;
    node.etcd_port = known.etcd_port;
    node.joins = known.joins;
    node.knows = known.knows;
    state.nodes.push_back(node);
  }
  return {};
}

base::Status assign_ports(State& state, std::uint16_t port_base) {
  std::vector<std::uint16_t> ports;
  for (const auto& node : state.nodes)
    for (const std::uint16_t port : {node.client_port, node.peer_port, node.http_port})
      ports.push_back(port);
  for (const auto& node : state.nodes) ports.push_back(node.etcd_port);
  if (port_base != 0) {
    if (port_base + ports.size() > 65535) return bad("--port-base is too high");
    for (std::size_t i = 0; i < ports.size(); ++i)
      ports[i] = static_cast<std::uint16_t>(port_base + i);
    auto status = lab::ports_are_free(ports);
    if (!status.is_ok()) return status;
  } else {
    // Twice as many, since some may be those that stay.
    auto spare = lab::free_ports(2 * ports.size(), random_number());
    if (!spare.is_ok()) return spare.status();
    for (const std::uint16_t port : ports) std::erase(spare.value(), port);
    auto next = spare->begin();
    for (std::uint16_t& port : ports)
      if (port == 0 || !lab::ports_are_free({port}).is_ok()) port = *next++;
  }
  for (std::size_t i = 0; i < state.nodes.size(); ++i) {
    state.nodes[i].client_port = ports[3 * i];
    state.nodes[i].peer_port = ports[3 * i + 1];
    state.nodes[i].http_port = ports[3 * i + 2];
    state.nodes[i].etcd_port = ports[3 * state.nodes.size() + i];
  }
  return {};
}

/// The voters make the cluster. The learners wait until the supervisor adds them.
std::vector<lab::Node> new_nodes(const Wanted& wanted) {
  const std::size_t voters = wanted.nodes == 0 ? 3 : wanted.nodes;
  std::vector<lab::Node> nodes(voters + wanted.learners);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    nodes[i].name = "n" + std::to_string(i + 1);
    nodes[i].joins = i >= voters;
    if (i < voters) nodes[i].knows = voters;
  }
  return nodes;
}

/// The state of a playground is kept as JSON, which holds no other text.
base::Result<State> if_utf8(State state) {
  std::vector<std::string> texts = state.server_flags;
  texts.insert(texts.end(), {state.directory, state.data, state.server, state.etcd});
  for (const std::string& text : texts) {
    if (!base::is_utf8(text))
      return bad("\"" + text + "\" is not UTF-8; a playground needs paths and flags that are");
  }
  return state;
}

base::Status find_programs(State& state) {
  const auto server = lab::find_server_program();
  if (!server.is_ok()) return server.status();
  state.server = server.value();
  if (state.etcd.empty()) return {};
  const auto etcd = find_program(state.etcd);
  if (!etcd.is_ok()) return etcd.status();
  state.etcd = etcd.value();
  const auto strace = find_program("strace");  // hangs the disk of an etcd member
  return strace.is_ok() ? may_hang_disks() : strace.status();
}

}  // namespace

std::vector<std::string> merged_flags(const std::vector<std::string>& kept,
                                      const std::vector<std::string>& given) {
  const auto name_of = [](const std::string& word) { return word.substr(0, word.find('=')); };
  std::vector<std::string> all;
  bool stays = true;  // also holds for a value that follows as a word of its own
  for (const std::string& word : kept) {
    if (word.starts_with("--")) stays = std::ranges::count(given, name_of(word), name_of) == 0;
    if (stays) all.push_back(word);
  }
  all.insert(all.end(), given.begin(), given.end());
  return all;
}

base::Result<State> plan(const Wanted& wanted, const std::string& tag,
                         const std::string& directory) {
  State state;
  state.tag = tag;
  state.directory = directory;
  const bool is_named = !wanted.data.empty();
  state.data = is_named ? std::filesystem::absolute(wanted.data).string() : data_of(directory);
  const auto loaded = load_kept(state.data);
  if (!loaded.is_ok()) return loaded.status();
  const std::optional<State>& before = loaded.value();
  // With --data alone, a flag that is left out is off, which scripts rely on.
  const State kept = before && (!is_named || wanted.keep) ? *before : State();
  state.is_users_folder = is_named || kept.is_users_folder;
  state.keep_data = wanted.keep || is_named || kept.keep_data;
  state.serves_page = wanted.page.value_or(kept.serves_page);
  state.is_shared = wanted.shared.value_or(kept.is_shared);
  state.server_flags = merged_flags(kept.server_flags, wanted.server_flags);
  constexpr std::uint32_t kSlowMotion = 10;
  if (wanted.slow_motion) {
    // It also replaces a kept --time-scale, but only this time.
    if (merged_flags(wanted.server_flags, {"--time-scale"}).size() <= wanted.server_flags.size())
      return bad("--slow-motion and --server-flag=--time-scale exclude each other");
    state.time_scale = kSlowMotion;
  }
  state.etcd = wanted.etcd.value_or(kept.etcd);
  if (wanted.secure.value_or(!kept.certs.empty())) state.certs = state.data + "/certs";
  state.root_token = net::draw_token();
  base::Status status = find_programs(state);
  if (!status.is_ok()) return status;
  if (before) {
    status = reuse_cluster(state, *before, wanted);
  } else {
    state.token = base::to_hex(random_number()) + base::to_hex(random_number());
    state.nodes = new_nodes(wanted);
  }
  if (status.is_ok()) status = assign_ports(state, wanted.port_base);
  if (!status.is_ok()) return status;
  return if_utf8(std::move(state));
}

}  // namespace client::ctl::playground

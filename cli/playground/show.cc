// Shows a playground to people (as text) and to programs (as JSON); see playground.h.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/playground/playground.h"

namespace client::ctl::playground {
namespace {

const MemberRow* row_of(const ClusterStatus& cluster, const lab::Node& node) {
  for (const auto& row : cluster.members)
    if (row.endpoint == node.endpoint()) return &row;
  return nullptr;
}

std::string role_of(const MemberRow* row) {
  return row != nullptr && row->reachable ? row->status.role : "-";
}

std::string condition_of(const lab::Node& node, const MemberRow* row) {
  if (node.state == "running" && row != nullptr)
    return !row->reachable ? "does not answer" : row->reason.empty() ? "ok" : row->reason;
  return node.last_exit.empty() ? "-" : "ended with " + node.last_exit;
}

std::string http_of(const State& state, const lab::Node& node) {
  return (state.certs.empty() ? "http://" : "https://") + node.http_endpoint();
}

std::string pad(std::string text, std::size_t width) {
  if (text.size() < width) text.append(width - text.size(), ' ');
  return text + "  ";
}

}  // namespace

std::string json_of(const State& state, const ClusterStatus& cluster, const std::string& page) {
  nlohmann::ordered_json nodes = nlohmann::ordered_json::array();
  for (const auto& node : state.nodes) {
    const MemberRow* row = row_of(cluster, node);
    nodes.push_back({{"name", node.name},
                     {"state", node.state},
                     {"pid", node.process.pid},
                     {"leader", row != nullptr && row->leader},
                     {"role", role_of(row)},
                     {"condition", condition_of(node, row)},
                     {"endpoint", node.endpoint()},
                     {"peer", "127.0.0.1:" + std::to_string(node.peer_port)},
                     {"http", http_of(state, node)},
                     {"etcd", node.etcd_endpoint()},
                     {"restarts", node.restarts},
                     {"last_exit", node.last_exit},
                     {"data", state.data + "/" + node.name},
                     {"log", state.log_path(node.name)}});
  }
  nlohmann::ordered_json json = {
      {"tag", state.tag},         {"supervisor_pid", state.supervisor.pid},
      {"data", state.data},       {"keep_data", state.keep_data},
      {"leader", cluster.leader}, {"nodes", nodes}};
  json["faults"] = state.faults;
  if (!page.empty()) json["page"] = page;
  return json.dump() + "\n";
}

std::string simple_of(const State& state, const ClusterStatus& cluster) {
  std::string text = "playground \"" + state.tag + "\": " + std::to_string(state.nodes.size()) +
                     " nodes, " +
                     (cluster.leader.empty() ? "no leader" : cluster.leader + " leads") + "\n";
  const std::size_t http_width = state.certs.empty() ? 22 : 23;
  std::size_t role_width = 9;
  for (const MemberRow& row : cluster.members)
    role_width = std::max(role_width, role_of(&row).size());
  text += pad("NAME", 4) + pad("PID", 7) + pad("STATE", 8) + pad("ROLE", role_width) +
          pad("ENDPOINT", 15) + pad("HTTP", http_width) + "CONDITION\n";
  for (const auto& node : state.nodes) {
    const MemberRow* row = row_of(cluster, node);
    text += pad(node.name, 4) + pad(node.process ? std::to_string(node.process.pid) : "-", 7) +
            pad(node.state, 8) + pad(role_of(row), role_width) + pad(node.endpoint(), 15) +
            pad(http_of(state, node), http_width) + condition_of(node, row) + "\n";
  }
  for (const std::string& order : state.faults) text += "in force: " + order + "\n";
  return text;
}

}  // namespace client::ctl::playground

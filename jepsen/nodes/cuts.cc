#include "jepsen/nodes/cuts.h"

#include <map>

namespace jepsen {

bool is_signal(const lab::Act& act) {
  return act.is("kill") || act.is("kill-all") || act.is("pause") || act.is("stop");
}

bool is_power_loss(const lab::Act& act) {
  return act.is("power-loss") || act.is("power-loss-all");
}

bool is_disk_fault(const lab::Act& act) {
  return is_power_loss(act) || act.is("slow-disk") || act.is("hang-disk") || act.is("fail-disk");
}

bool suits_nodes(const lab::Act& act) {
  constexpr std::size_t kEnoughNodes = 5;
  return is_signal(act) || is_disk_fault(act) || !links_cut_by(act, kEnoughNodes, {0}).empty();
}

std::set<Link> links_cut_by(const lab::Act& act, std::size_t nodes,
                            const std::vector<std::size_t>& victims) {
  lab::Aim aim{{}, victims, "all", {}};
  for (std::size_t i = 0; i < nodes; ++i) aim.names.push_back(name_of_node(i));
  std::set<Link> links;
  for (const auto& [member, change] : lab::injections({&act, {}}, aim)) {
    if (change.name != "cut-link") return {};
    std::map<std::string, std::string> how(change.parameters.begin(), change.parameters.end());
    for (std::size_t peer = 0; peer < nodes; ++peer) {
      if (peer == member || (how["peer"] != "all" && how["peer"] != aim.names[peer])) continue;
      if (how["direction"] != "in") links.emplace(member, peer);
      if (how["direction"] != "out") links.emplace(peer, member);
    }
  }
  return links;
}

}  // namespace jepsen

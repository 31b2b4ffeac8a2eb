// What the acts of the lab mean for nodes that know nothing of them. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "jepsen/nodes/network.h"
#include "lab/act.h"

namespace jepsen {

inline std::string name_of_node(std::size_t node) {
  return "n" + std::to_string(node + 1);
}

/// Whether the act only sends signals.
bool is_signal(const lab::Act& act);
bool is_power_loss(const lab::Act& act);
/// Whether it needs the nodes' syncs trapped.
bool is_disk_fault(const lab::Act& act);
/// Whether it does one of these, or cuts links.
bool suits_nodes(const lab::Act& act);
/// The links that the act cuts. Empty if it does something else.
std::set<Link> links_cut_by(const lab::Act& act, std::size_t nodes,
                            const std::vector<std::size_t>& victims);

}  // namespace jepsen

#include "client/verdict/partition.h"

#include <algorithm>
#include <iterator>

#include "base/natural_order.h"
#include "base/wire_names.h"

namespace client {
namespace {

bool has_link_to(const MemberRow& from, const MemberRow& to) {
  const auto peer = std::ranges::find(from.status.peers, to.name, &PeerStatus::name);
  return peer != from.status.peers.end() && peer->link_up;
}

/// A member that has just started has no links either, but does not say this.
bool says_isolated(const MemberRow* row) {
  return std::ranges::count(row->status.conditions, base::kind::kIsolated, &Condition::kind) > 0;
}

}  // namespace

std::vector<std::vector<std::string>> partition_of(const std::vector<MemberRow>& rows) {
  std::vector<const MemberRow*> left;
  for (const MemberRow& row : rows) {
    if (row.belongs && row.reachable) left.push_back(&row);
  }
  std::vector<std::vector<std::string>> sides;
  std::size_t minorities = 0;
  while (!left.empty()) {
    std::vector<const MemberRow*> side = {left.front()};
    left.erase(left.begin());
    std::vector<std::string>& names = sides.emplace_back();
    for (std::size_t i = 0; i < side.size(); ++i) {
      const MemberRow& row = *side[i];
      names.push_back(row.name);
      const auto linked = std::ranges::stable_partition(left, [&](const MemberRow* other) {
        return !has_link_to(row, *other) && !has_link_to(*other, row);
      });
      std::ranges::copy(linked, std::back_inserter(side));
      left.erase(linked.begin(), linked.end());
    }
    std::sort(names.begin(), names.end(), base::NaturalOrder());
    minorities += std::ranges::all_of(side, says_isolated) ? 1 : 0;
  }
  if (sides.size() < 2 || minorities + 1 < sides.size()) sides.clear();
  return sides;
}

std::string describe_partition(const std::vector<std::vector<std::string>>& sides) {
  std::string text;
  for (const auto& side : sides) {
    text += text.empty() ? "partitioned into " : " / ";
    for (const std::string& name : side) text += (&name == side.data() ? "" : ",") + name;
  }
  return text;
}

bool follows_from_partition(const Condition& condition) {
  const std::string& kind = condition.kind;
  return kind == base::kind::kNoLeader || kind == base::kind::kNoQuorum ||
         kind == base::kind::kIsolated || kind == base::kind::kDead;
}

}  // namespace client

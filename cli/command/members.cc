#include "cli/command/members.h"

#include <algorithm>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/natural_order.h"
#include "cli/command/print.h"

namespace client::ctl {

using nlohmann::ordered_json;

const Member* find_member(const std::vector<Member>& members, const std::string& name) {
  std::uint64_t id = 0;
  const bool may_be_id = base::from_hex(name, &id);  // etcdctl leaves out leading zeros
  const auto at = std::find_if(members.begin(), members.end(), [&](const Member& each) {
    return each.name == name || (may_be_id && each.id.value == id);
  });
  return at == members.end() ? nullptr : &*at;
}

base::Status check_name(const std::vector<Member>& members, const std::string& name) {
  if (find_member(members, name) != nullptr) return {};
  std::vector<std::string> names;
  for (const Member& each : members) names.push_back(each.name);
  return no_member(name, std::move(names));
}

base::Status no_member(const std::string& name, std::vector<std::string> names) {
  std::sort(names.begin(), names.end(), base::NaturalOrder());
  std::string text = "there is no member \"" + name + "\"; the members are ";
  for (std::size_t i = 0; i < names.size(); ++i) text += (i == 0 ? "" : ", ") + names[i];
  return {base::Code::kInvalidArgument, text};
}

base::Status check_member(BlockingClient& client, const std::string& name) {
  const Outcome outcome = client.members({});
  return outcome.status.is_ok() ? check_name(outcome.members, name) : outcome.status;
}

std::string role_of(const Member& member) {
  if (member.voter) return "voter";
  if (member.outgoing) return "voter until the change is done";
  if (!member.promote) return "learner";
  return member.incarnation ? "learner, to be promoted" : "learner, not heard from yet";
}

std::string simple_members(const std::vector<Member>& members) {
  std::vector<std::vector<std::string>> rows = {{"ID", "NAME", "ROLE", "PEER", "CLIENT"}};
  for (const Member& each : members) {
    rows.push_back({base::to_hex(each.id.value), each.name, role_of(each), each.peer_address,
                    each.client_address.empty() ? "-" : each.client_address});
  }
  std::sort(rows.begin() + 1, rows.end(),
            [](const auto& a, const auto& b) { return base::NaturalOrder()(a[1], b[1]); });
  return table(rows);
}

std::string json_members(const std::vector<Member>& members, const std::string& note,
                         const std::string& open_change) {
  ordered_json list = ordered_json::array();
  for (const Member& each : members) {
    list.push_back({{"id", base::to_hex(each.id.value)},
                    {"name", each.name},
                    {"voter", each.voter},
                    {"outgoing", each.outgoing},
                    {"promote", each.promote},
                    {"incarnation", base::to_hex(each.incarnation.value)},
                    {"peer_address", each.peer_address},
                    {"client_address", each.client_address}});
  }
  ordered_json json = {{"members", list}};
  if (!note.empty()) json["note"] = note;
  if (!open_change.empty()) json["open_change"] = open_change;
  return json_line(json);
}

}  // namespace client::ctl

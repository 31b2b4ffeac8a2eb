#include "server/pipeline/audit.h"

#include <utility>
#include <variant>

#include "base/excerpt.h"

namespace server {
namespace {

using RightsKind = kv::RightsOperation::Kind;

/// In the words of `holdfast role get`.
std::string describe(const kv::KeyRange& range) {
  constexpr std::size_t kShownBytes = 60;
  const std::string begin = base::excerpt(range.begin, kShownBytes);
  if (range.end.empty()) return begin;
  if (range.end != kv::kToTheEnd)
    return "[" + begin + ", " + base::excerpt(range.end, kShownBytes) + ")";
  const bool all = range.begin.empty() || range.begin == kv::kToTheEnd;
  return all ? "all keys" : "from " + begin + " on";
}

/// What a role is allowed by this change, or not any more.
std::string permission_of(const kv::RightsOperation& change) {
  static constexpr std::pair<kv::Right, const char*> kRights[] = {
      {kv::kAdministration, "administration"},
      {kv::kFaults, "faults"},
      {kv::kSnapshots, "snapshots"}};
  std::string names;
  for (const auto& [right, name] : kRights)
    if ((change.rights & right) != 0) names += (names.empty() ? "" : " ") + std::string(name);
  if (!names.empty()) return names;
  const kv::Permission& keys = change.permission;
  const char* access = keys.read && keys.write ? "readwrite "
                       : keys.read             ? "read "
                       : keys.write            ? "write "
                                               : "";
  return access + describe(keys.range);
}

std::string describe(const kv::RightsOperation& change) {
  switch (change.kind) {
    case RightsKind::kEnable:
      return "auth enable";
    case RightsKind::kDisable:
      return "auth disable";
    case RightsKind::kAddUser:
      return "user add " + change.user;
    case RightsKind::kDeleteUser:
      return "user delete " + change.user;
    case RightsKind::kSetPassword:
      return "user passwd " + change.user;
    case RightsKind::kGrantRole:
      return "user grant-role " + change.user + " " + change.role;
    case RightsKind::kRevokeRole:
      return "user revoke-role " + change.user + " " + change.role;
    case RightsKind::kAddRole:
      return "role add " + change.role;
    case RightsKind::kDeleteRole:
      return "role delete " + change.role;
    case RightsKind::kGrantPermission:
      return "role grant-permission " + change.role + " " + permission_of(change);
    case RightsKind::kRevokePermission:
      return "role revoke-permission " + change.role + " " + permission_of(change);
  }
  return "a change of rights";
}

}  // namespace

std::vector<std::string> audited(const kv::Transaction& transaction) {
  std::vector<std::string> all;
  (void)kv::any_operation(transaction, [&](const kv::Operation& each) {
    if (const auto* change = std::get_if<kv::RightsOperation>(&each))
      all.push_back(describe(*change));
    if (const auto* compact = std::get_if<kv::CompactOperation>(&each))
      all.push_back("compact " + std::to_string(compact->revision.value));
    if (const auto* retain = std::get_if<kv::RetainOperation>(&each))
      all.push_back("compact --keep " + std::to_string(retain->retention.revisions) +
                    " revisions, " + std::to_string(retain->retention.age_ms) + " ms");
    return false;
  });
  return all;
}

std::string audited(const schema::MemberChange& change) {
  static constexpr const char* kKinds[] = {"",       "add",    "promote", "remove", "replace",
                                           "update", "revoke", "",        "claim",  "unrevoke"};
  static_assert(std::size(kKinds) == static_cast<std::size_t>(schema::MemberChange::Kind::kFound));
  if (change.kind == schema::MemberChange::Kind::kFound) return "init";
  if (change.kind == schema::MemberChange::Kind::kList) return "";
  if (change.kind == schema::MemberChange::Kind::kFinalize) return "upgrade finalize";
  // Each part is shortened by itself, so that a long name cannot push the others out of the line.
  std::string all = std::string("member ") + kKinds[static_cast<std::size_t>(change.kind)] + " " +
                    base::excerpt(change.name, 300);
  if (!change.peer_address.empty())
    all += " --peer-address " + base::excerpt(change.peer_address, 300);
  if (!change.client_address.empty())
    all += " --client-address " + base::excerpt(change.client_address, 300);
  if (change.learner) all += " --learner";
  if (change.force) all += " --force";
  return all;
}

}  // namespace server

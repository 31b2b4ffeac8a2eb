// `holdfast role …`: manage roles and their permissions.
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "cli/access/rights.h"
#include "cli/command/bad_argument.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"

namespace client::ctl {
namespace {

using RightsKind = kv::RightsOperation::Kind;

class RoleChangeVerb final : public Verb {
 public:
  RoleChangeVerb(CLI::App& app, RightsKind kind) {
    change_.kind = kind;
    app.add_option("ROLE", change_.role, "the role")->required();
  }
  int run(const Global& global) override {
    return change_rights(
        global, "role", {change_},
        "Role " + change_.role + (change_.kind == RightsKind::kAddRole ? " created" : " deleted"));
  }

 private:
  kv::RightsOperation change_;
};

/// `grant-permission` and `revoke-permission`.
class PermissionVerb final : public Verb {
 public:
  PermissionVerb(CLI::App& app, RightsKind kind)
      : app_(app), keys_((add_words(app, kind), app), false) {
    change_.kind = kind;
  }

  base::Status prepare(const Global& global) override {
    for (const NamedRight& each : kNamedRights)
      if (type_ == each.name) change_.rights = each.right;
    if (change_.rights != 0) return {};
    kv::Permission& permission = change_.permission;
    permission.read = type_ == "read" || type_ == "readwrite";
    permission.write = type_ == "write" || type_ == "readwrite";
    if (!permission.read && !permission.write) {
      return bad("role: \"" + type_ +
                 "\" is not read, write, readwrite, administration, faults or snapshots");
    }
    if (app_.count("KEY") == 0) return bad("KEY is required; for all keys, write --prefix ''");
    const base::Status status = keys_.prepare(global);
    if (status.is_ok()) permission.range = keys_.range();
    return status;
  }
  int run(const Global& global) override {
    return change_rights(global, "role", {change_}, "Role " + change_.role + " updated");
  }

 private:
  void add_words(CLI::App& app, RightsKind kind) {
    app.add_option("ROLE", change_.role, "the role")->required();
    app.add_option("TYPE", type_,
                   "read, write or readwrite, with a KEY; or administration, faults, snapshots")
        ->required();
    if (kind == RightsKind::kRevokePermission)
      app.footer("The keys must be those of a permission that was granted.");
  }

  const CLI::App& app_;  // it is gone when run() is called
  kv::RightsOperation change_;
  std::string type_;
  KeyFlags keys_;
};

/// `list` and `get`.
class RoleShowVerb final : public Verb {
 public:
  RoleShowVerb(CLI::App& app, bool one) : one_(one) {
    if (one) app.add_option("ROLE", name_, "the role")->required();
  }
  int run(const Global& global) override {
    const bool names_only = !one_ && global.format != Format::kJson;
    auto known = read_users(global, {kv::UsersOperation::Listed::kRoles, name_, names_only});
    if (!known.is_ok()) return fail("role", known.status(), global.format);
    if (one_ && name_ == "root") known->roles.assign(1, {.name = name_});  // it needs no `role add`
    std::string text;
    nlohmann::ordered_json json = nlohmann::ordered_json::array();
    for (const kv::Role& role : known->roles) {
      if (one_ && role.name != name_) continue;
      const std::vector<std::string> lines = describe(role, true);
      json.push_back({{"role", role.name}, {"permissions", lines}});
      text += (one_ ? "Role " : "") + base::printable(role.name) + "\n";
      for (const std::string& line : lines) text += one_ ? "    " + line + "\n" : "";
    }
    if (one_ && json.empty()) {
      return fail("role", {base::Code::kInvalidArgument, "there is no role '" + name_ + "'"},
                  global.format);
    }
    return print(stdout, global.format == Format::kJson ? json_line(json) : text, kExitOk);
  }

 private:
  const bool one_;
  std::string name_;
};

}  // namespace

void add_role(Verbs& to) {
  Verbs role = to.add_group("role", "manage roles and their permissions");
  role.add<RoleChangeVerb>("add", "add a role that allows nothing yet", RightsKind::kAddRole);
  role.add<RoleChangeVerb>("delete", "delete a role, and take it from all users",
                           RightsKind::kDeleteRole);
  role.add<RoleShowVerb>("get", "what a role allows", true);
  role.add<RoleShowVerb>("list", "all roles", false);
  role.add<PermissionVerb>("grant-permission", "let a role read or write keys, or more",
                           RightsKind::kGrantPermission);
  role.add<PermissionVerb>("revoke-permission", "take a permission from a role",
                           RightsKind::kRevokePermission);
}

}  // namespace client::ctl

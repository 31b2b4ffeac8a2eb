// `holdfast user …`: who may use the cluster.
#include <algorithm>

#include <nlohmann/json.hpp>

#include "base/text.h"
#include "cli/access/rights.h"
#include "cli/command/bad_argument.h"
#include "cli/command/password.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"

namespace client::ctl {
namespace {

using RightsKind = kv::RightsOperation::Kind;

/// `add` and `passwd`.
class UserPasswordVerb final : public Verb {
 public:
  UserPasswordVerb(CLI::App& app, RightsKind kind) : kind_(kind) {
    app.add_option("NAME", name_, "the user")->required();
    app.add_option("--new-password-file", file_, "the file with the password; -: stdin");
    app.add_flag("--no-password", without_, "a certificate with this name proves who it is");
    app.footer("Asks for the password, or takes it from HOLDFAST_NEW_PASSWORD.");
  }

  base::Status prepare(const Global& /*global*/) override {
    if (!without_ && may_hold_password(name_, file_, "HOLDFAST_NEW_PASSWORD"))
      return bad(
          "user: a password is no part of the name: leave it out, and you are asked for it. If the "
          "name has a colon, give --new-password-file or --no-password");
    return {};
  }

  int run(const Global& global) override {
    const std::string what = kind_ == RightsKind::kAddUser ? "user add" : "user passwd";
    kv::RightsOperation change{.kind = kind_, .user = name_};
    if (!without_) {
      const auto password = read_new_password(name_, file_, "HOLDFAST_NEW_PASSWORD");
      if (!password.is_ok()) return fail(what, password.status(), global.format);
      const std::string odd = oddity_of(password.value());
      if (!odd.empty() && global.format != Format::kJson)
        note(what + ": the new password " + odd + "; it is taken as it is");
      auto client = BlockingClient::open(global);
      if (!client.is_ok()) return fail(what, client.status(), global.format);
      const Outcome hashed = client.value()->hash_password(password.value());
      if (!hashed.status.is_ok()) return fail(what, hashed.status, global.format);
      change.password = hashed.secret;
    }
    return change_rights(
        global, what, {change},
        kind_ == RightsKind::kAddUser ? "User " + name_ + " created" : "Password updated");
  }

 private:
  const RightsKind kind_;
  std::string name_, file_;
  bool without_ = false;
};

/// `delete`, `grant-role` and `revoke-role`.
class UserChangeVerb final : public Verb {
 public:
  UserChangeVerb(CLI::App& app, RightsKind kind) {
    change_.kind = kind;
    app.add_option("NAME", change_.user, "the user")->required();
    if (kind != RightsKind::kDeleteUser)
      app.add_option("ROLE", change_.role, "the role")->required();
  }
  int run(const Global& global) override {
    const std::string& name = change_.user;
    return change_rights(global, "user", {change_},
                         change_.kind == RightsKind::kDeleteUser ? "User " + name + " deleted"
                         : change_.kind == RightsKind::kGrantRole
                             ? "Role " + change_.role + " is granted to user " + name
                             : "Role " + change_.role + " is revoked from user " + name);
  }

 private:
  kv::RightsOperation change_;
};

/// `list` and `get`.
class UserShowVerb final : public Verb {
 public:
  UserShowVerb(CLI::App& app, bool one) : one_(one) {
    if (one) app.add_option("NAME", name_, "the user")->required();
  }
  int run(const Global& global) override {
    const bool names_only = !one_ && global.format != Format::kJson;
    const auto known = read_users(global, {kv::UsersOperation::Listed::kUsers, name_, names_only});
    if (!known.is_ok()) return fail("user", known.status(), global.format);
    std::string text;
    nlohmann::ordered_json json = nlohmann::ordered_json::array();
    for (const kv::User& user : known->users) {
      if (one_ && user.name != name_) continue;
      json.push_back({{"user", user.name}, {"roles", user.roles}});
      const std::string name = base::printable(user.name);
      text += one_ ? "User: " + name + "\nRoles:" : name;
      for (const std::string& role : user.roles) text += one_ ? " " + base::printable(role) : "";
      text += "\n";
    }
    if (one_ && json.empty()) {
      return fail("user", {base::Code::kInvalidArgument, "there is no user '" + name_ + "'"},
                  global.format);
    }
    return print(stdout, global.format == Format::kJson ? json_line(json) : text, kExitOk);
  }

 private:
  const bool one_;
  std::string name_;
};

}  // namespace

void add_user(Verbs& to) {
  Verbs user = to.add_group("user", "manage users and their roles");
  user.add<UserPasswordVerb>("add", "add a user", RightsKind::kAddUser);
  user.add<UserPasswordVerb>("passwd", "give a user another password", RightsKind::kSetPassword);
  user.add<UserChangeVerb>("delete", "delete a user", RightsKind::kDeleteUser);
  user.add<UserShowVerb>("get", "the roles of a user", true);
  user.add<UserShowVerb>("list", "all users", false);
  user.add<UserChangeVerb>("grant-role", "give a user a role", RightsKind::kGrantRole);
  user.add<UserChangeVerb>("revoke-role", "take a role from a user", RightsKind::kRevokeRole);
}

}  // namespace client::ctl

// `holdfast auth …`: turn authentication on or off.
#include <algorithm>

#include "cli/access/rights.h"
#include "cli/command/ask_members.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"

namespace client::ctl {
namespace {

using RightsKind = kv::RightsOperation::Kind;

class AuthVerb final : public Verb {
 public:
  AuthVerb(CLI::App& /*app*/, RightsKind kind) : kind_(kind) {}
  int run(const Global& global) override {
    std::vector<kv::RightsOperation> changes{{.kind = kind_}};
    // Whoever has made the user root wants it to have all rights.
    if (kind_ == RightsKind::kEnable)
      changes.insert(changes.begin(),
                     {.kind = RightsKind::kGrantRole, .user = "root", .role = "root"});
    const int exit_code = change_rights(
        global, "auth", changes,
        kind_ == RightsKind::kEnable ? "Authentication Enabled" : "Authentication Disabled");
    if (exit_code == kExitFailure && global.format != Format::kJson && kind_ == RightsKind::kEnable)
      print(stderr, "Make the user first who may do everything: `holdfast user add root`\n", 0);
    return exit_code;
  }

 private:
  const RightsKind kind_;
};

class AuthStatusVerb final : public Verb {
 public:
  explicit AuthStatusVerb(CLI::App& /*app*/) {}
  bool needs_user() const override { return false; }
  /// Whoever has no user yet wants to know it, too. So this asks for what members tell everybody.
  int run(const Global& global) override {
    net::Loop loop;
    const Answers answers = ask_members(loop, global.client.endpoints, global.client.timeout_ms);
    const base::Status refusal = refusal_of(answers);
    if (!refusal.is_ok()) return fail("auth status", refusal, global.format);
    const bool answered = std::any_of(answers.begin(), answers.end(),
                                      [](const auto& each) { return each.second.is_ok(); });
    if (!answered) return fail("auth status", answers.begin()->second.status(), global.format);
    const bool is_on = std::any_of(answers.begin(), answers.end(), [](const auto& each) {
      return each.second.is_ok() && each.second->authentication;
    });
    const std::string enabled = is_on ? "true" : "false";
    return print(stdout,
                 global.format == Format::kJson ? "{\"enabled\":" + enabled + "}\n"
                                                : "Authentication Status: " + enabled + "\n",
                 kExitOk);
  }
};

}  // namespace

void add_auth(Verbs& to) {
  Verbs auth = to.add_group("auth", "turn authentication on or off");
  auth.add<AuthVerb>("enable", "from now on each call needs a user who may make it",
                     RightsKind::kEnable);
  auth.add<AuthVerb>("disable", "everybody may do everything", RightsKind::kDisable);
  auth.add<AuthStatusVerb>("status", "whether it is on");
}

}  // namespace client::ctl

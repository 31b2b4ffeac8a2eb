// `holdfast health`: says what the members find wrong with themselves and others.
#include <algorithm>

#include "cli/command/ask_members.h"
#include "cli/command/members.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "cli/diagnose/answers.h"
#include "client/verdict/stores.h"

namespace client::ctl {
namespace {

using nlohmann::ordered_json;

/// The name for each answer. If a member did not answer and no other member knows its name, this is
/// its endpoint.
std::vector<std::string> names_of(const std::vector<HealthAnswer>& answers) {
  std::vector<std::string> names;
  for (const HealthAnswer& answer : answers) {
    names.push_back(answer.answered()     ? answer.document.value("member", "")
                    : answer.name.empty() ? answer.endpoint
                                          : answer.name);
  }
  return names;
}

int exit_code(const std::vector<HealthAnswer>& answers, const ClusterStatus& cluster,
              const std::string& only) {
  // These answers are a moment newer than the verdict.
  const bool well = std::all_of(answers.begin(), answers.end(), [&](const HealthAnswer& answer) {
    return !is_meant(answer, only) ||
           (answer.answered() && answer.document.value("healthy", false));
  });
  if (only.empty() && !cluster.healthy()) return kExitFailure;
  return well && conditions_of(cluster, only).empty() ? kExitOk : kExitFailure;
}

ordered_json documents_of(const std::vector<HealthAnswer>& answers, const std::string& only) {
  ordered_json json = ordered_json::array();
  for (const HealthAnswer& answer : answers) {
    if (!is_meant(answer, only)) continue;
    json.push_back(answer.answered() ? answer.document
                                     : ordered_json{{"endpoint", answer.endpoint},
                                                    {"error", answer.error},
                                                    {"name", answer.name}});
  }
  return json;
}

class HealthVerb final : public Verb {
 public:
  explicit HealthVerb(CLI::App& app) {
    app.add_option("NODE", only_, "show only this member (default: all members)");
  }
  bool needs_user() const override { return false; }

  /// Exit codes: 0 if nothing is wrong with the members that are shown; 1 if something is; 4 if
  /// nobody answered.
  int run(const Global& global) override {
    net::Loop loop;
    const Answers told = ask_members(loop, global.client);
    const ClusterStatus cluster = combine(told);
    const auto answers = ask_health(loop, global, told);
    if (nobody_answered(answers)) return report_silence("health", answers, global.format);
    if (const std::string why = why_not_pinned(cluster, global.client.cluster); !why.empty())
      return fail("health", {base::Code::kWrongCluster, why}, global.format);
    const bool is_member =
        std::any_of(answers.begin(), answers.end(),
                    [this](const HealthAnswer& answer) { return is_meant(answer, only_); });
    if (!only_.empty() && !is_member)
      return fail("health", no_member(only_, names_of(answers)), global.format);
    const bool json = global.format == Format::kJson;
    return print(
        stdout,
        json ? json_line(documents_of(answers, only_)) : simple_health(answers, cluster, only_),
        exit_code(answers, cluster, only_));
  }

 private:
  std::string only_;  // a member's name or number; empty: all
};

}  // namespace

void add_health(Verbs& to) {
  to.add<HealthVerb>("health", "check the members; exit with 1 if anything is wrong");
}

}  // namespace client::ctl

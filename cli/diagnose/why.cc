// `holdfast why`: tells what happened in the last day.
#include "cli/command/ask_members.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "cli/diagnose/story.h"

namespace client::ctl {
namespace {

class WhyVerb final : public Verb {
 public:
  explicit WhyVerb(CLI::App& /*app*/) {}
  bool needs_user() const override { return false; }

  int run(const Global& global) override {
    net::Loop loop;
    const Answers told = ask_members(loop, global.client);
    const auto answers = ask_health(loop, global, told);
    if (nobody_answered(answers)) return report_silence("why", answers, global.format);
    const auto story = story_of(answers);
    if (global.format == Format::kJson) return print(stdout, json_line(json_of(story)), kExitOk);
    const std::string now = "now: " + verdict_lines(combine(told));
    return print(stdout, simple_why(story) + not_asked(answers) + now, kExitOk);
  }
};

}  // namespace

void add_why(Verbs& to) {
  to.add<WhyVerb>("why", "explain the leader changes and conditions of the last day");
}

}  // namespace client::ctl

// `holdfast move-leader`: hands the leadership to another member.
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "cli/command/blocking_client.h"
#include "cli/command/members.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"

namespace client::ctl {
namespace {

class MoveLeaderVerb final : public Verb {
 public:
  explicit MoveLeaderVerb(CLI::App& app) {
    app.add_option("NAME", name_, "the member's name, or its id")->required();
  }

  int run(const Global& global) override {
    const Format format = global.format;
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return fail("move-leader", client.status(), format);
    const base::Status is_member = check_member(*client.value(), name_);
    if (!is_member.is_ok()) return fail("move-leader", is_member, format);
    const Outcome outcome = client.value()->move_leader(name_);
    if (!outcome.status.is_ok()) return fail("move-leader", outcome.status, format);
    const nlohmann::ordered_json json = {{"leader", name_}, {"term", outcome.header.term.value}};
    return print(stdout,
                 format == Format::kJson ? json_line(json) : base::printable(name_) + " leads\n",
                 kExitOk);
  }

 private:
  std::string name_;
};

}  // namespace

void add_move_leader(Verbs& to) {
  to.add<MoveLeaderVerb>("move-leader", "transfer leadership to another member");
}

}  // namespace client::ctl

// `holdfast elect`: leads an election, or says who does.
#include "cli/command/bad_argument.h"
#include "cli/command/verb.h"
#include "cli/locks/holders.h"
#include "cli/locks/holding.h"

namespace client::ctl {
namespace {

class ElectVerb final : public Verb {
 public:
  explicit ElectVerb(CLI::App& app) {
    holding_.verb = "elect";
    holding_.is_election = true;
    app.add_option("NAME", holding_.name, "the election: a key")->required();
    app.add_option("VALUE", holding_.value, "a text from the leader, such as its address");
    app.add_flag("-l,--listen", listens_, "only print the value of each leader");
    add_holding_flags(app, holding_);
    app.footer(
        "holdfast elect NAME VALUE [-- CMD ARG…] runs CMD while it leads; without CMD it leads\n"
        "until ctrl-C. CMD finds the same variables as that of `lock`, and ends in the same way.");
  }

  base::Status prepare(const Global& /*global*/) override {
    if (listens_ && !holding_.program.empty()) return bad("elect: --listen runs no command");
    if (listens_ || !holding_.value.empty()) return {};
    return bad("elect: give a VALUE, or --listen");
  }

  std::vector<std::string>* program() override { return &holding_.program; }

  int run(const Global& global) override {
    return listens_ ? print_holders(global, holding_) : hold(global, holding_);
  }

 private:
  Holding holding_;
  bool listens_ = false;
};

}  // namespace

void add_elect(Verbs& to) {
  to.add<ElectVerb>("elect", "lead an election, or watch who does");
}

}  // namespace client::ctl

// `holdfast resolve`: says what became of a write whose outcome was unknown.
#include "cli/blocking_client.h"
#include "cli/print.h"
#include "cli/report.h"
#include "cli/verb.h"

namespace client::ctl {
namespace {

class ResolveVerb final : public Verb {
 public:
  explicit ResolveVerb(CLI::App& app) {
    app.add_option("SESSION", session_, "as the failed command printed it")->required();
    app.add_option("SEQ", sequence_, "the second number that it printed")->required();
    app.footer(
        "\"applied at revision R\" (exit code 0), \"never\" (3: it was not applied, and can not be "
        "from\n"
        "now on) or \"forgotten\" (5: its session is gone, or has let the outcome go).");
  }

  int run(const Global& global) override {
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return fail("resolve", client.status(), global.format);
    const Outcome outcome = client.value()->resolve(base::SessionId(session_), sequence_);
    const auto say = [&](const char* became, const std::string& more, int exit_code) {
      return print(
          stdout,
          global.format == Format::kJson ? json_of_resolve(became, outcome) : became + more + "\n",
          exit_code);
    };
    switch (outcome.status.code()) {
      case base::Code::kOk:
        return say("applied", " at revision " + std::to_string(outcome.result.revision.value),
                   kExitOk);
      case base::Code::kSealed:
        return say("never", "", kExitNotFound);
      case base::Code::kUnknownSession:
      case base::Code::kSequenceForgotten:
        return say("forgotten", "", kExitUnknown);
      default:
        return fail("resolve", outcome, global.format);
    }
  }

 private:
  std::uint64_t session_ = 0;
  std::uint64_t sequence_ = 0;
};

}  // namespace

void add_resolve(Verbs& to) {
  to.add<ResolveVerb>("resolve", "find out whether a write with an unknown outcome was applied");
}

}  // namespace client::ctl

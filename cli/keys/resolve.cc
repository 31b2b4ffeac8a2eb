// `holdfast resolve`: says what became of a write whose outcome was unknown.
#include <algorithm>

#include "base/cause.h"
#include "cli/command/blocking_client.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"

namespace client::ctl {
namespace {

/// Whether the operations that ran have changed anything.
bool has_written(const kv::TransactionResult& result) {
  return std::ranges::any_of(result.results, [](const kv::OperationResult& each) {
    if (const auto* inner = std::get_if<kv::TransactionResult>(&each)) return has_written(*inner);
    if (const auto* removed = std::get_if<kv::DeleteResult>(&each)) return removed->deleted > 0;
    return !std::holds_alternative<kv::RangeResult>(each) &&
           !std::holds_alternative<kv::HistoryResult>(each) &&
           !std::holds_alternative<kv::LeasesResult>(each) &&
           !std::holds_alternative<kv::UsersResult>(each);
  });
}

/// The question has failed. An ordinary error would say that nothing was applied, and that a retry
/// is safe, which a reader would take for a statement about the write.
int not_answered(const base::Status& why, Format format) {
  const bool may_pass = why.retryable() || why.applied() == base::Applied::kUnknown;
  const std::string text = base::cause_of(why) +
                           ". The outcome of the write is still unknown: ask again" +
                           (may_pass ? "" : " once that is put right");
  return fail_with(may_pass ? kExitUnknown : base::traits(why.code()).exit_code, "resolve",
                   {why.code(), text}, format, "unknown");
}

class ResolveVerb final : public Verb {
 public:
  explicit ResolveVerb(CLI::App& app) {
    app.add_option("SESSION", session_, "as the failed command printed it")->required();
    app.add_option("SEQ", sequence_, "the second number that it printed")->required();
    app.footer(
        "The answer begins with one of these words:\n"
        "  applied    It took effect, once (exit code 0). The answer says if that was its else "
        "branch.\n"
        "  unmet      Its condition failed, and nothing was written (3).\n"
        "  never      It was not applied, and cannot be from now on (3).\n"
        "  forgotten  Its session is gone, is another user's, or has not kept the outcome (5).\n"
        "If the write was refused, you get its error. If the cluster cannot answer, the exit code "
        "is 5.");
  }

  int run(const Global& global) override {
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return not_answered(client.status(), global.format);
    const Outcome outcome = client.value()->resolve(base::SessionId(session_), sequence_);
    const auto say = [&](const char* became, const std::string& more, int exit_code) {
      return print(
          stdout,
          global.format == Format::kJson ? json_of_resolve(became, outcome) : became + more + "\n",
          exit_code);
    };
    const base::Code code = outcome.status.code();
    if (code == base::Code::kSealed) return say("never", "", kExitNotFound);
    if (code == base::Code::kUnknownSession || code == base::Code::kSequenceForgotten)
      return say("forgotten", "", kExitUnknown);
    if (code != base::Code::kOk) {
      return outcome.recorded ? fail("resolve", outcome, global.format)
                              : not_answered(outcome.status, global.format);
    }
    const std::string at = " at revision " + std::to_string(outcome.result.revision.value);
    if (outcome.result.succeeded) return say("applied", at, kExitOk);
    if (has_written(outcome.result))
      return say("applied", at + " (its condition failed, and its else branch wrote)", kExitOk);
    if (outcome.lacks_results) {
      return say("forgotten",
                 ": its condition failed" + at +
                     ". The results of its else branch were too large to keep, so nobody knows "
                     "whether that wrote",
                 kExitUnknown);
    }
    return say("unmet", ": its condition failed" + at + ", and nothing was written", kExitNotFound);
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

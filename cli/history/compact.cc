// `holdfast compact`: deletes old versions of keys, now or from now on.
#include <utility>

#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"

namespace client::ctl {
namespace {

class CompactVerb final : public Verb {
 public:
  explicit CompactVerb(CLI::App& app) {
    app.add_option("REV", revision_,
                   "delete the versions that were not current any more at this revision");
    keep_revisions_ = app.add_option("--keep-revisions", keep_.revisions,
                                     "from now on keep only so many revisions (0: no bound)");
    keep_age_ =
        add_age_with_unit(app, "--keep-age", keep_.age_ms,
                          "from now on keep only what is younger, such as 12h or 7d (0: no bound)");
    app.footer(
        "The bounds are part of the cluster's state; `holdfast -w json status` shows them.\n"
        "Each call sets both bounds: one that is not given is removed. Without bounds every\n"
        "version is kept until somebody compacts. A new cluster keeps 1000000 revisions,\n"
        "or fewer if they would fill the volume.");
  }

  base::Status prepare(const Global& /*global*/) override {
    sets_bounds_ = keep_revisions_->count() + keep_age_->count() > 0;
    if (revision_ != 0 || sets_bounds_) return {};
    return bad("compact: give a revision, --keep-revisions or --keep-age");
  }

  int run(const Global& global) override {
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return fail("compact", client.status(), global.format);
    kv::Transaction transaction;
    if (revision_ != 0) transaction.then.push_back(kv::CompactOperation{base::Revision(revision_)});
    if (sets_bounds_) transaction.then.push_back(kv::RetainOperation{keep_});
    const Outcome outcome = client.value()->write(std::move(transaction));
    if (!outcome.status.is_ok()) return fail("compact", outcome, global.format);
    if (global.format == Format::kJson) return print(stdout, json_of_txn(outcome), kExitOk);
    std::string text;
    if (revision_ != 0) text += "compacted revision " + std::to_string(revision_) + "\n";
    if (sets_bounds_) text += "from here on kept: " + describe(keep_) + "\n";
    return print(stdout, text, kExitOk);
  }

 private:
  std::uint64_t revision_ = 0;  // 0: no compaction now
  kv::Retention keep_;
  bool sets_bounds_ = false;  // false: how much history is kept from now on stays as it is
  /// They belong to the command line, which is gone when run() is called.
  const CLI::Option* keep_revisions_ = nullptr;
  const CLI::Option* keep_age_ = nullptr;
};

}  // namespace

void add_compact(Verbs& to) {
  to.add<CompactVerb>("compact", "delete old versions, now or from now on");
}

}  // namespace client::ctl

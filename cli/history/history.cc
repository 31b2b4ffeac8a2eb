// `holdfast history`: prints the versions of a key.
#include "cli/command/blocking_client.h"
#include "cli/command/flags.h"
#include "cli/command/listing.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "cli/history/prefix_history.h"

namespace client::ctl {
namespace {

class HistoryVerb final : public Verb {
 public:
  explicit HistoryVerb(CLI::App& app) {
    app.add_option("KEY", key_, "the key")->required();
    app.add_option("--limit", limit_, "print no more versions than this");
    app.add_option("--before", before_, "only versions that are older than this revision");
    app.add_flag("--prefix", is_prefix_, "of all keys that begin with KEY, also of deleted ones");
    app.footer("holdfast history --prefix app/ --limit 20");
  }

  base::Status prepare(const Global& global) override {
    return is_prefix_ && key_.empty() ? base::Status() : prepare_key(global, key_);
  }

  int run(const Global& global) override {
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return fail("history", client.status(), global.format);
    const kv::HistoryOperation asked{key_, base::Revision(before_), limit_};
    const Outcome outcome =
        is_prefix_ ? read_prefix_history(*client.value(), global.client, asked)
                   : read_history(client.value()->reader(Consistency::kLinearizable), asked);
    if (!outcome.status.is_ok()) return fail("history", outcome, global.format);
    const auto& history = std::get<kv::HistoryResult>(outcome.result.results.front());
    if (history.events.empty()) hint("history: no such version is kept of " + key_, global.format);
    const bool json = global.format == Format::kJson;
    return print(stdout,
                 json ? json_of_history(outcome) : simple_history(history, is_prefix_, global.hex),
                 history.events.empty() ? kExitNotFound : kExitOk);
  }

 private:
  std::string key_;
  bool is_prefix_ = false;
  std::uint64_t limit_ = 0;
  std::uint64_t before_ = 0;  // 0: the newest, too
};

}  // namespace

void add_history(Verbs& to) {
  to.add<HistoryVerb>("history", "list the kept versions of a key, newest first");
}

}  // namespace client::ctl

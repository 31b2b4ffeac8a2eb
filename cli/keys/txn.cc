// `holdfast txn`: runs a transaction.
#include <unistd.h>

#include <utility>

#include "base/text.h"
#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/standard_input.h"
#include "cli/command/verb.h"
#include "cli/keys/transaction_text.h"

namespace client::ctl {
namespace {

class TxnVerb final : public Verb {
 public:
  explicit TxnVerb(CLI::App& app) {
    add_fences(app, fences_);
    app.footer(
        "Compares, an empty line, what to do if all hold, an empty line, what to do otherwise:\n"
        "  version(\"lock\") = \"0\"\n\n  put lock \"me\"\n\n  get lock\n"
        "Compares: value, version, create, modify, lease, exists, lock, with = != < >, such as\n"
        "exists(\"k\") = 1, lock(\"backup\") = TOKEN. Operations:\n"
        "  put KEY VALUE  --lease ID, --prev-kv, --ignore-value, --ignore-lease\n"
        "  get KEY [END]  --prefix, --from-key, --limit N, --rev N, --keys-only, --count-only\n"
        "  del KEY [END]  --prefix, --from-key, --range (needed with END), --all, --prev-kv\n"
        "Double quotes have the escapes of Go. Exit code 3 if a compare failed.");
  }

  int run(const Global& global) override {
    const Format format = global.format;
    if (isatty(STDIN_FILENO) != 0)
      std::fprintf(stderr,
                   "A transaction is: compares, empty line, then, empty line, otherwise.\n");
    const auto text = read_stdin(4 * kv::Limits{}.transaction_bytes, "the transaction");
    if (!text.is_ok()) return fail("txn", text.status(), format);
    // Most likely the program that should have written the transaction has failed.
    if (const auto body = base::without_mark(text.value()); body && body->empty()) {
      return fail_with(kExitUsage, "txn", bad("standard input is empty, so nothing was done"),
                       global.format);
    }
    auto parsed = parse_transaction(text.value());
    if (!parsed.is_ok()) return fail_with(kExitUsage, "txn", parsed.status(), format);
    if (!base::is_utf8(text.value())) {
      note(
          "txn: standard input is not UTF-8, so keys and values are taken byte by byte. If it is "
          "text, save it as UTF-8");
    }
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return fail("txn", client.status(), format);
    kv::Transaction transaction = std::move(parsed).value();
    transaction.fences = std::move(fences_);
    const Outcome outcome = client.value()->run_whole(transaction);
    if (!outcome.status.is_ok()) return fail("txn", outcome, format);
    const auto& done = outcome.result.succeeded ? transaction.then : transaction.otherwise;
    return print(
        stdout,
        format == Format::kJson ? json_of_txn(outcome) : simple_txn(outcome, done, global.hex),
        outcome.result.succeeded ? kExitOk : kExitNotFound);
  }

 private:
  std::vector<kv::Fence> fences_;
};

}  // namespace

void add_txn(Verbs& to) {
  to.add<TxnVerb>("txn", "run a transaction, read from stdin");
}

}  // namespace client::ctl

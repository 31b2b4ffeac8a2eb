// `holdfast put`: stores a value.
#include <utility>

#include "base/text.h"
#include "cli/command/bad_argument.h"
#include "cli/command/blocking_client.h"
#include "cli/command/escape.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/standard_input.h"
#include "cli/command/verb.h"
#include "cli/keys/precondition.h"
#include "cli/keys/ttl_lease.h"

namespace client::ctl {
namespace {

class PutVerb final : public Verb {
 public:
  explicit PutVerb(CLI::App& app) {
    app.add_option("KEY", key_, "the key")->required();
    CLI::Option* positional = app.add_option_function<std::string>(
        "VALUE",
        [this](const std::string& value) {
          value_ = value;
          from_stdin_ = false;
          is_bare_dash_ = value == "-";
        },
        "the value");
    app.add_option_function<std::string>(
           "--value",
           [this](const std::string& value) {
             value_ = value;
             from_stdin_ = false;
           },
           "the value, taken as it is even if it is - or looks like a flag")
        ->excludes(positional);
    app.add_flag("--prev-kv", previous_, "also print what was there before");
    add_lease_id(app, "--lease", lease_, "attach the key to this lease, whose end deletes it");
    add_fences(app, fences_);
    app.add_option_function<std::uint64_t>(
        "--if-rev", [this](std::uint64_t revision) { if_revision_ = revision; },
        "only if the key was last changed at this revision, as `ls -l` shows it");
    app.add_flag("--if-absent", if_absent_, "only if there is no such key");
    ttl_flag_ =
        add_age(app, "--ttl", ttl_ms_, "delete the key after this time, by a lease of its own");
    app.footer(
        "holdfast put app/config < config.toml\nholdfast put jobs/nightly running --if-absent "
        "--ttl 10m\n"
        "If a condition does not hold, nothing changes and the exit code is 3.");
  }

  base::Status prepare(const Global& global) override {
    if (is_bare_dash_) {
      const std::string put = "`put " + base::shell_word(key_);
      return bad("the value - may mean standard input or a dash. Write " + put +
                 " < FILE` for the first, and " + put + " --value -` for the second");
    }
    if (if_absent_ && if_revision_) return bad("--if-absent and --if-rev exclude each other");
    if (if_absent_) if_revision_ = 0;
    if (ttl_flag_->count() > 0 && lease_) return bad("--ttl and --lease exclude each other");
    if (ttl_flag_->count() > 0 && ttl_ms_ < kv::Limits{}.lease_ttl_min_ms)
      return bad("--ttl is at least " + std::to_string(kv::Limits{}.lease_ttl_min_ms) + "ms");
    const base::Status status = prepare_key(global, key_);
    if (!status.is_ok() || !global.hex || from_stdin_) return status;
    auto bytes = unescape(value_);
    if (!bytes.is_ok()) return bytes.status();
    value_ = std::move(bytes).value();
    return {};
  }

  bool takes_value_from_stdin() const override { return from_stdin_; }

  int run(const Global& global) override {
    if (from_stdin_) {
      auto read = read_stdin(kv::Limits{}.value_bytes, "the value");
      if (!read.is_ok()) return fail("put", read.status(), global.format);
      value_ = std::move(read).value();
      // An empty stdin mostly means that somebody forgot the value, as in a job that runs without a
      // terminal.
      if (value_.empty()) {
        return fail_with(kExitUsage, "put",
                         bad("standard input is empty, so nothing was stored; "
                             "`holdfast put KEY ''` stores an empty value"),
                         global.format);
      }
    }
    return put(global);
  }

 private:
  Outcome write(BlockingClient& client, kv::Transaction transaction) const {
    transaction.then.push_back(kv::PutOperation{key_, value_, previous_, lease_});
    return previous_ ? client.run_whole(std::move(transaction))
                     : client.write(std::move(transaction));
  }

  Outcome write_with_ttl(BlockingClient& client, kv::Transaction transaction,
                         const Global& global) {
    // Whoever is shown a lease may revoke it, so no other put must get it.
    const bool is_reusable =
        global.format != Format::kJson && outlasts_a_write(ttl_ms_, global.client.timeout_ms);
    Outcome outcome;
    auto lease = if_absent_ || !is_reusable ? base::LeaseId()
                                            : renew_ttl_lease(client, key_, ttl_ms_, transaction);
    if (lease.is_ok() && lease.value()) {
      lease_ = lease.value();
      outcome = write(client, transaction);
      // As for a new lease, the time counts from the write, which may have taken long.
      if (outcome.status.is_ok() && outcome.result.succeeded)
        (void)client.lease_times({lease_}, true);
      if (outcome.status.code() != base::Code::kLeaseNotFound) return outcome;
    }
    if (lease.is_ok()) lease = is_reusable ? draw_ttl_lease(ttl_ms_) : draw_private_lease();
    outcome.status = lease.status();
    if (!lease.is_ok()) return outcome;
    // One transaction grants and puts, so no lease is left without its key.
    lease_ = lease.value();
    transaction.then.emplace_back(kv::GrantOperation{lease_, ttl_ms_});
    return write(client, std::move(transaction));
  }

  int put(const Global& global) {
    auto client = BlockingClient::open(global);
    if (!client.is_ok()) return fail("put", client.status(), global.format);
    kv::Transaction transaction;
    require_revision(transaction, key_, if_revision_);
    transaction.fences = std::move(fences_);
    Outcome outcome = ttl_ms_ != 0 ? write_with_ttl(*client.value(), std::move(transaction), global)
                                   : write(*client.value(), std::move(transaction));
    if (!outcome.status.is_ok()) return fail("put", outcome, global.format);
    if (!outcome.result.succeeded) return report_unmet("put", outcome, global.format);
    if (auto& results = outcome.result.results; results.size() > 1) results.erase(results.begin());
    if (global.format == Format::kJson)
      return print(stdout, json_of_put(outcome, ttl_ms_ != 0 ? lease_ : base::LeaseId()), kExitOk);
    const auto* result = only<kv::PutResult>(outcome);
    const bool has_previous = result != nullptr && result->previous.has_value();
    const std::string before = has_previous ? simple_pairs({*result->previous}, global.hex) : "";
    return print(stdout, "OK\n" + before, kExitOk);
  }

  std::string key_;
  std::string value_;
  bool from_stdin_ = true, is_bare_dash_ = false;
  bool previous_ = false;
  base::LeaseId lease_;
  const CLI::Option* ttl_flag_ = nullptr;  // gone after prepare()
  std::uint64_t ttl_ms_ = 0;
  bool if_absent_ = false;
  std::optional<std::uint64_t> if_revision_;
  std::vector<kv::Fence> fences_;
};

}  // namespace

void add_put(Verbs& to) {
  to.add<PutVerb>("put", "put a value; from stdin if VALUE is missing");
}

}  // namespace client::ctl

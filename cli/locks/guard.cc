// `holdfast guard …`: checks lock tokens for resources outside of the store, such as files and
// servers.
#include <cstdio>
#include <limits>
#include <memory>
#include <string>

#include "cli/command/bad_argument.h"
#include "cli/command/child.h"
#include "cli/command/report.h"
#include "cli/command/signals.h"
#include "cli/command/standard_input.h"
#include "cli/command/verb.h"
#include "client/client.h"
#include "client/guard/mark.h"
#include "client/guard/proxy.h"

namespace client::ctl {
namespace {

/// What the commands of this group have in common: the file with the highest token.
class GuardVerb : public Verb {
 public:
  explicit GuardVerb(CLI::App& app) {
    app.add_option("--mark", mark_, "the file that keeps the highest token seen")->required();
  }
  bool needs_user() const override { return false; }
  bool calls_endpoints() const override { return needs_user(); }

 protected:
  guard::Mark mark() const { return guard::Mark(mark_); }
  /// A holder that is paused stays admitted, so the wait has no limit.
  void note_wait(std::uint64_t token) const {
    const guard::Mark file = mark();
    if (const auto tried = file.try_admit(token); tried.is_ok() && !tried.value())
      note("guard: waiting for " + file.describe_admitted() + ", and for what it has started");
  }
  static void add_token(CLI::App& app, std::uint64_t& token) {
    app.add_option("--token", token, "the token of the lock (default: HOLDFAST_LOCK_TOKEN)")
        ->envname("HOLDFAST_LOCK_TOKEN")
        ->required();
  }

 private:
  std::string mark_;
};

class GuardWriteVerb final : public GuardVerb {
 public:
  explicit GuardWriteVerb(CLI::App& app) : GuardVerb(app) {
    add_token(app, token_);
    app.add_option("FILE", file_, "the file to replace, as a whole and durably")->required();
    app.add_flag("--empty", empty_, "write the file even if stdin is empty");
  }

  int run(const Global& global) override {
    const auto bytes = read_stdin(std::numeric_limits<std::size_t>::max(), "the file");
    if (!bytes.is_ok()) return fail("guard", bytes.status(), global.format);
    // Most likely the program that should have written the bytes has failed.
    if (bytes.value().empty() && !empty_) {
      return fail_with(kExitUsage, "guard write",
                       bad("standard input is empty, so " + file_ +
                           " stays as it is; --empty replaces it by an empty file"),
                       global.format);
    }
    note_wait(token_);
    const base::Status status = guard::replace_file(mark(), token_, file_, bytes.value());
    if (!status.is_ok()) return fail("guard", status, global.format);
    return print(stdout, global.json_is_typed ? "{}\n" : "OK\n", kExitOk);
  }

 private:
  std::uint64_t token_ = 0;
  std::string file_;
  bool empty_ = false;
};

class GuardRunVerb final : public GuardVerb {
 public:
  explicit GuardRunVerb(CLI::App& app) : GuardVerb(app) {
    add_token(app, token_);
    app.footer(
        "holdfast guard run --mark FILE --token N -- CMD ARG…\n"
        "Nobody else is admitted while it runs, or something that it has started. That does not\n"
        "hold for `-- sudo …`, since sudo closes what it inherits: write sudo before holdfast.");
  }

  std::vector<std::string>* program() override { return &program_; }
  base::Status prepare(const Global& /*global*/) override {
    return program_.empty() ? bad("give a command after --") : base::Status();
  }

  int run(const Global& global) override {
    note_wait(token_);
    const guard::Mark file = mark();
    const auto admitted = file.admit(token_);
    if (!admitted.is_ok()) return fail("guard", admitted.status(), global.format);
    // If the program was a child, it would go on after a signal had ended this process, and
    // somebody else would be admitted beside it.
    admitted->keep_over_exec();
    return fail("guard", become(program_, {{"HOLDFAST_LOCK_TOKEN", std::to_string(token_)}}),
                global.format);
  }

 private:
  std::uint64_t token_ = 0;
  std::vector<std::string> program_;
};

/// Answers whether the lock was taken with this token or a higher one.
kj::Promise<base::Status> confirm_token(client::Client& client, const std::string& lock,
                                        std::uint64_t token) {
  return client.get(lock).then([lock, token](Outcome&& outcome) -> base::Status {
    if (!outcome.status.is_ok()) return outcome.status;
    const auto& holders = std::get<kv::RangeResult>(outcome.result.results.at(0)).items;
    const std::uint64_t held = holders.empty() ? 0 : holders.front().create_revision.value;
    if (token <= held) return base::Status::ok();
    return {base::Code::kFenced,
            "token " + std::to_string(token) + "; the lock '" + lock +
                (held == 0 ? "' is free" : "' is held with " + std::to_string(held))};
  });
}

class GuardProxyVerb final : public GuardVerb {
 public:
  explicit GuardProxyVerb(CLI::App& app) : GuardVerb(app) {
    app.add_option("--listen", listen_, "HOST:PORT for clients")->required();
    app.add_option("--to", to_, "HOST:PORT of the service")->required();
    app.add_option("--lock", lock_,
                   "the name of the lock: a higher token is believed only if the lock has it");
    app.footer(
        "Whoever reaches the port may name any token, and a very high one shuts out all others "
        "for\n"
        "good. So give --lock, or let only the programs that take the lock reach the port.");
  }
  bool needs_user() const override { return !lock_.empty(); }

  int run(const Global& global) override {
    const auto listen = net::parse_typed_address(listen_, true);
    const auto to = net::parse_typed_address(to_, true);
    for (const auto* address : {&listen, &to}) {
      if (!address->is_ok()) return fail("guard", address->status(), global.format);
    }
    net::Loop loop;
    const Signals signals(loop);
    const guard::Mark file = mark();
    std::unique_ptr<client::Client> client;
    guard::Proxy::Confirm ask;
    if (!lock_.empty()) {
      auto made = client::Client::make(loop, global.client);
      if (!made.is_ok()) return fail("guard", made.status(), global.format);
      client = std::move(made).value();
      ask = [this, &client](std::uint64_t token) { return confirm_token(*client, lock_, token); };
    }
    const auto told = [](const std::string& line) { note("guard: " + line); };
    auto proxy = guard::Proxy::listen(loop, listen.value(), to.value(), file, told, ask);
    if (!proxy.is_ok()) return fail("guard", proxy.status(), global.format);
    std::fprintf(stderr, "holdfast: guard: %s:%u stands before %s\n", listen->host.c_str(),
                 proxy.value()->port(), to->to_string().c_str());
    loop.run();
    return kExitOk;
  }

 private:
  std::string listen_, to_, lock_;
};

class GuardShowVerb final : public GuardVerb {
 public:
  using GuardVerb::GuardVerb;
  int run(const Global& global) override {
    const auto token = mark().read();
    if (!token.is_ok()) return fail("guard", token.status(), global.format);
    return print(stdout, std::to_string(token.value()) + "\n", kExitOk);
  }
};

}  // namespace

void add_guard(Verbs& to) {
  Verbs guard =
      to.add_group("guard", "check fencing tokens for files and services outside the store");
  guard.add<GuardWriteVerb>("write", "replace FILE by stdin, unless a higher token was seen");
  guard.add<GuardRunVerb>("run", "run what follows --, unless a higher token was seen");
  guard.add<GuardProxyVerb>("proxy",
                            "stand before a TCP service; clients say HOLDFAST-TOKEN NUMBER first");
  guard.add<GuardShowVerb>("show", "print the highest token seen");
}

}  // namespace client::ctl

#include "cli/locks/holding.h"

#include <CLI/CLI.hpp>
#include <asio/io_context.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <csignal>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>

#include "base/cause.h"
#include "base/clock.h"
#include "base/pidfd.h"
#include "base/text.h"
#include "cli/command/blocking_client.h"
#include "cli/command/child.h"
#include "cli/command/escape.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/signals.h"
#include "cli/locks/job.h"
#include "client/lock.h"
#include "net/loop.h"

namespace client::ctl {
namespace {

constexpr std::uint64_t kWaitNoticeMs = 2000;  // between two messages that say who holds the lock

/// Runs the command of --check, one run at a time. Until a run has ended, the answer is that of the
/// run before. If a run takes more than 2 s, the answer is no.
class Check {
 public:
  explicit Check(std::string command) : command_(std::move(command)) {}
  bool operator()() {
    if (command_.empty()) return true;
    if (child_ == nullptr && !start()) return good_ = false;  // the next call tries again
    const int code = child_->poll();
    if (code < 0) return good_ && base::boot_ms() - began_ms_ < kSlowMs;
    good_ = code == 0;
    child_.reset();
    return good_;
  }
  /// From now on nothing runs any more, and the answer is yes.
  void end() {
    command_.clear();
    child_.reset();
  }
  /// Collects the exit code of a run that has ended, before anybody else does.
  void reap() { (void)(child_ != nullptr && child_->runs()); }

 private:
  static constexpr std::uint64_t kSlowMs = 2000;
  bool start() {
    child_ = std::make_unique<Child>();
    began_ms_ = base::boot_ms();
    if (child_->start({"/bin/sh", "-c", command_}, {}, Child::Group::kOwn).is_ok()) return true;
    child_.reset();
    return false;
  }

  std::string command_;  // empty: the answer is yes
  std::unique_ptr<Child> child_;
  std::uint64_t began_ms_ = 0;
  bool good_ = true;
};

/// Holds a lock while a command runs, or until a signal comes.
class Holder {
 public:
  Holder(const Global& global, const Holding& how)
      : global_(global),
        how_(how),
        job_(
            how.verb, how.ttl_ms, how.check.empty() ? Job::Reap() : [this] { check_.reap(); }),
        check_(how.check),
        signals_(loop_, [this](int signal) { signalled(signal); }) {
    for (const int each : {SIGUSR1, SIGUSR2})
      if (!is_ignored(each)) user_signals_.add(each);
    pass_user_signals_on();
  }

  int run() {
    if (how_.fencing && !arrive()) return exit_code_;
    LockOptions options;
    options.name = how_.name;
    options.value = how_.value;
    options.ttl_ms = how_.ttl_ms;
    options.wait_ms = how_.wait_ms;
    options.healthy = [this] { return check_(); };
    auto made = Lock::make(
        loop_, global_.client, std::move(options), [this](const base::Status& why) { lost(why); },
        [this](const std::string& whom) { waits(whom); });
    if (!made.is_ok()) return fail(how_.verb, made.status(), global_.format);
    lock_ = std::move(made).value();
    auto acquired = lock_->acquire().then([this](base::Result<base::Revision>&& token) {
      if (over_) return;  // a signal came first, and release() below ends the wait
      if (!token.is_ok()) return end(not_acquired(token.status()));
      if (fencing_ == nullptr) return hold();
      next_ = token.value();  // use() runs the loop, so it cannot be called in here
      loop_.stop();
    });
    auto running = acquired.eagerlyEvaluate(nullptr);
    for (loop_.run(); !over_; loop_.run()) {
      if (next_) use();
    }
    job_.close();
    // A further signal would stop the loop, and so end the calls that give everything back.
    signals_.ignore();
    check_.end();  // the lock no longer depends on it, and give_back() would take it for a leftover
    if (fencing_ != nullptr && lock_->held()) fencing_->give_back();
    (void)loop_.wait(lock_->release().ignoreResult(), kGiveBackMs);
    return exit_code_;
  }

 private:
  void end(int exit_code) {
    exit_code_ = exit_code;
    over_ = true;
    loop_.stop();
  }

  /// Whether the steps of the fencing may go on: the lock is not lost, and no signal has come.
  bool goes_on() const { return !over_ && !lost_ && (lock_ == nullptr || !next_ || lock_->held()); }

  bool arrive() {
    auto client = BlockingClient::open(global_, loop_);
    if (!client.is_ok()) {
      exit_code_ = fail(how_.verb, client.status(), global_.format);
      return false;
    }
    client_ = std::move(client).value();
    fencing_ = std::make_unique<Fencing>(*client_, global_, how_.name, *how_.fencing,
                                         [this] { return goes_on(); });
    return fencing_->arrive() && !over_;
  }

  void use() {
    const bool is_free = fencing_->use(next_) && goes_on();
    next_ = base::Revision();
    if (over_) return;
    if (!is_free && global_.format == Format::kJson)
      fail_with(kExitFailure, how_.verb,
                {base::Code::kFenced, "the fencing did not complete, so the command was not run"},
                global_.format, "in part");
    is_free ? hold() : end(kExitFailure);
  }

  void hold() {
    holds_ = true;
    const std::string token = std::to_string(lock_->token().value);
    const std::string lease = base::to_hex(lock_->lease().value);
    if (!how_.program.empty()) {
      const base::Status started = job_.start(how_.program, {{"HOLDFAST_LOCK_NAME", how_.name},
                                                             {"HOLDFAST_LOCK_TOKEN", token},
                                                             {"HOLDFAST_LOCK_LEASE", lease}});
      if (!started.is_ok()) return end(fail(how_.verb, started, global_.format));
      look_at_exit();
    } else {
      const std::string value = how_.is_election ? how_.value + "\n" : "";
      const std::string text =
          global_.format == Format::kJson
              ? json_line({{"name", how_.name}, {"token", lock_->token().value}, {"lease", lease}})
              : key_for_output(how_.name, false) + "\ntoken " + token + "\n" + value;
      // Nobody could use a lock whose token is lost.
      (void)print(stdout, text, kExitFailure);
      if (std::ferror(stdout) != 0) return end(kExitFailure);
    }
    look_later();
  }

  /// Without a program, the lock itself reports its loss.
  void look_later() {
    if (how_.program.empty()) return;
    const auto now = std::chrono::steady_clock::now();
    const auto due = now + std::chrono::milliseconds(job_.poll_every_ms());
    // A stream of signals must not put it off.
    if (std::exchange(will_look_, true) && look_timer_.expiry() <= due) return;
    look_timer_.expires_at(due);
    look_timer_.async_wait([this](const asio::error_code& cancelled) {
      if (cancelled) return;
      will_look_ = false;
      look();
    });
  }

  /// Before Linux 5.3, the next look() finds it.
  void look_at_exit() {
    const int pidfd = base::open_pidfd(job_.pid());
    if (pidfd < 0) return;
    exit_.assign(pidfd);
    exit_.async_wait(asio::posix::stream_descriptor::wait_read,
                     [this](const asio::error_code& error) {
                       if (!error) look();
                     });
  }

  /// Checks the lock by the clock of this machine, since the members may not have been heard for a
  /// while.
  void look() {
    if (over_) return;
    if (!lost_ && lock_->token() && !lock_->held()) lost(lock_->why_late());
    const int code = job_.poll();
    code >= 0 ? end(lost_ ? kExitFailure : code) : look_later();
  }

  void lost(const base::Status& why) {
    if (std::exchange(lost_, true)) return;
    // The text of this code is about a write.
    const std::string cause =
        why.code() == base::Code::kFenced ? why.detail() : base::cause_of(why);
    fail_with(kExitFailure, how_.verb,
              {base::Code::kFenced,
               base::printable("lock '" + how_.name + "' is lost: " + cause +
                               (job_.command_runs() ? ". Its program gets SIGTERM" : ""))},
              global_.format, "in part");
    if (how_.program.empty()) return end(kExitFailure);
    job_.kill(why.code() == base::Code::kTimeout || why.code() == base::Code::kStalled);
    if (holds_) look_later();
  }

  /// Log rotation sends these to the main process of a service, which is this one.
  void pass_user_signals_on() {
    user_signals_.async_wait([this](const asio::error_code& error, int signal) {
      if (error) return;
      job_.pass_on(signal);
      pass_user_signals_on();
    });
  }

  int not_acquired(const base::Status& why) const {
    if (why.code() != base::Code::kLocked) return fail(how_.verb, why, global_.format);
    note(how_.verb + ": " + why.detail() + ", and --wait is over");
    const std::string json = json_line({{"name", how_.name}, {"acquired", false}});
    return print(stdout, global_.format == Format::kJson ? json : "", how_.busy_exit_code);
  }

  void waits(const std::string& whom) {
    const std::uint64_t now_ms = base::boot_ms();
    if (now_ms < noticed_ms_ + kWaitNoticeMs) return;
    noticed_ms_ = now_ms;
    note(how_.verb + ": waiting for '" + how_.name + "', which another holds (" + whom + ")" +
         (global_.has_timeout && how_.wait_ms == UINT64_MAX
              ? ". --timeout does not end this wait; --wait does"
              : ""));
  }

  void signalled(int signal) {
    if (over_) return;
    // The program's exit code counts, also if ctrl-C has ended it before this process woke.
    if (!holds_ || how_.program.empty()) return end(holds_ ? kExitOk : 128 + signal);
    job_.ask_to_stop(signal);
    look_later();
  }

  const Global& global_;
  const Holding& how_;
  net::Loop loop_;
  Job job_;
  asio::posix::stream_descriptor exit_{loop_.io()};  // readable once the child has exited
  asio::steady_timer look_timer_{loop_.io()};
  bool will_look_ = false;
  std::unique_ptr<BlockingClient> client_;  // null without fencing
  std::unique_ptr<Fencing> fencing_;        // null without fencing
  Check check_;
  std::unique_ptr<Lock> lock_;
  base::Revision next_;  // the token, from the moment when it is our turn until use() has ended
  bool holds_ = false;   // the program may run
  bool over_ = false;
  bool lost_ = false;
  std::uint64_t noticed_ms_ = 0;
  int exit_code_ = kExitFailure;
  Signals signals_;
  asio::signal_set user_signals_{loop_.io()};
};

}  // namespace

void add_holding_flags(CLI::App& app, Holding& holding) {
  add_age(app, "--ttl", holding.ttl_ms,
          "how long others must wait if the holder dies (default 10s)");
  add_age(app, "--wait", holding.wait_ms,
          "exit with 3 if another still holds it after this time; 0: try once (default: no limit)");
  app.add_option(
         "--busy-exit-code", holding.busy_exit_code,
         "exit with this in place of 3 when --wait is over, to tell that from a code of CMD")
      ->check(CLI::Range(0, 255));
  app.add_option("--check", holding.check,
                 "a shell command run before each renewal, first after a quarter of --ttl: while "
                 "it fails or hangs, nothing is renewed, so the lock is lost");
}

int hold(const Global& global, const Holding& holding) {
  return Holder(global, holding).run();
}

}  // namespace client::ctl

// `holdfast lock`: holds a lock while a program runs, or says who holds it.
#include <unistd.h>

#include <climits>

#include "cli/command/bad_argument.h"
#include "cli/command/verb.h"
#include "cli/locks/holders.h"
#include "cli/locks/holding.h"

namespace client::ctl {
namespace {

constexpr char kLockNotes[] =
    R"(holdfast lock NAME [-- CMD ARG…]; without CMD it holds the lock until ctrl-C.
holdfast lock backup -- sh -c 'holdfast put done yes --fence backup:$HOLDFAST_LOCK_TOKEN'
holdfast lock backup --wait 30s -- ./backup.sh
CMD does not get HOLDFAST_PASSWORD; let it log in with HOLDFAST_PASSWORD_FILE.
CMD finds HOLDFAST_LOCK_NAME, HOLDFAST_LOCK_TOKEN and HOLDFAST_LOCK_LEASE; its exit code is
that of `lock`.

The job is CMD with its descendants. A daemon, which has a session of its own and has lost its
parent, is no part of it, unless its session belonged to the job when a stop began or the lock was
lost. Nor is what --check or a reader of the output leaves behind. Only the job gets signals.

- CMD exits, with any code, and `lock` was never sent SIGINT, SIGTERM or SIGHUP: the lock is given
  back at once, and what CMD has left behind runs on. Otherwise the lock is kept until the job has
  ended. A signal that kills CMD unasked counts as a SIGTERM to `lock`.
- `lock` gets SIGINT, SIGTERM or SIGHUP: it sends that signal and SIGCONT to the process group of
  CMD. Any other process that runs at that moment gets SIGTERM, with its group, once it has lost its
  parent. What starts later is waited for. No process gets two signals from `lock` for one request,
  and none gets SIGKILL. In the foreground of a terminal, `lock` does not send SIGINT or SIGHUP,
  because the terminal sends them to CMD too. From another window, use SIGTERM.
- CMD survives a SIGHUP: what it leaves at its end gets SIGTERM, but no sooner than 10 s after that
  SIGHUP.
- `lock` gets SIGUSR1 or SIGUSR2: it sends the signal to CMD alone. A waiter ignores it.
- The lock is lost: the job gets SIGTERM, and SIGKILL at most 2 s later (exit code 1). If renewals
  or --check have failed, SIGKILL comes just before the lease can end, so the job has a tenth of
  --ttl less 0.1 s: 0.9 s by default, and 2 s from --ttl 21s on.
- `lock` is killed: a second process, `lockwait`, sends SIGTERM and SIGKILL in its place.

If `lock` is suspended, or a process of the job belongs to another user, the job can outlast its
lock. Use the fencing token against that.)";

class LockVerb final : public Verb {
 public:
  explicit LockVerb(CLI::App& app) {
    holding_.verb = "lock";
    app.add_option("NAME", holding_.name, "the lock: a key")->required();
    app.add_flag("-l,--listen", listens_, "only print who holds it, and each one after that");
    add_holding_flags(app, holding_);
    app.footer(kLockNotes);
  }

  std::vector<std::string>* program() override { return &holding_.program; }

  base::Status prepare(const Global& /*global*/) override {
    if (listens_ && !holding_.program.empty()) return bad("lock: --listen runs no command");
    return {};
  }

  int run(const Global& global) override {
    if (listens_) return print_holders(global, holding_);
    char host[HOST_NAME_MAX + 1] = "";
    (void)gethostname(host, sizeof host - 1);
    holding_.value = "process " + std::to_string(getpid()) + " on " + host;
    return hold(global, holding_);
  }

 private:
  Holding holding_;
  bool listens_ = false;
};

}  // namespace

void add_lock(Verbs& to) {
  to.add<LockVerb>("lock", "run a command while holding a lock");
}

}  // namespace client::ctl

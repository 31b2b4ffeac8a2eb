// `holdfast lock`: holds a lock while a program runs, or says who holds it.
#include <unistd.h>

#include <climits>

#include "cli/bad_argument.h"
#include "cli/holders.h"
#include "cli/holding.h"
#include "cli/verb.h"

namespace client::ctl {
namespace {

constexpr char kLockNotes[] =
    R"(holdfast lock NAME [-- CMD ARG…]; without CMD it holds the lock until ctrl-C.
holdfast lock backup -- sh -c 'holdfast put done yes --fence backup:$HOLDFAST_LOCK_TOKEN'
holdfast lock backup --wait 30s -- ./backup.sh
CMD does not get HOLDFAST_PASSWORD; let it log in with HOLDFAST_PASSWORD_FILE.
CMD finds HOLDFAST_LOCK_NAME, HOLDFAST_LOCK_TOKEN and HOLDFAST_LOCK_LEASE; its exit code is
that of `lock`. If the lock is lost, CMD and its descendants get SIGTERM, and after two seconds
SIGKILL (exit code 1). `lock` starts a second process, `lockwait`, which sends these signals if
`lock` itself is killed.

While the lock is held, nothing gets SIGKILL:
- CMD exits, with any code: the lock is given back. What CMD has left behind runs on.
- A signal ends CMD: what is left of its process group gets one SIGTERM, with its descendants.
  The lock is kept until they have ended.
- `lock` gets SIGTERM, SIGINT or SIGHUP: it hands the signal on to the process group of CMD.
  Once CMD has ended, the descendants that got no signal get SIGTERM. The lock is kept until
  all have ended. A SIGHUP that CMD survives for half a second stops nothing.
- `lock` gets SIGUSR1 or SIGUSR2: it hands the signal on to CMD alone. A waiter ignores it.

In the foreground of a terminal, ctrl-C reaches CMD by itself, and a SIGTERM goes to CMD alone
at first.)";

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

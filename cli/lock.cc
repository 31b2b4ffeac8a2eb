// `holdfast lock`: holds a lock while a program runs, or says who holds it.
#include <unistd.h>

#include <climits>

#include "cli/bad_argument.h"
#include "cli/holders.h"
#include "cli/holding.h"
#include "cli/verb.h"

namespace client::ctl {
namespace {

class LockVerb final : public Verb {
 public:
  explicit LockVerb(CLI::App& app) {
    holding_.verb = "lock";
    app.add_option("NAME", holding_.name, "the lock: a key")->required();
    app.add_flag("-l,--listen", listens_, "only print who holds it, and each one after that");
    add_holding_flags(app, holding_);
    app.footer(
        "holdfast lock NAME [-- CMD ARG…]; without CMD it holds the lock until ctrl-C.\n"
        "holdfast lock backup -- sh -c 'holdfast put done yes --fence "
        "backup:$HOLDFAST_LOCK_TOKEN'\n"
        "holdfast lock backup --wait 30s -- ./backup.sh\n"
        "CMD does not get HOLDFAST_PASSWORD; let it log in with HOLDFAST_PASSWORD_FILE.\n"
        "CMD finds HOLDFAST_LOCK_NAME, HOLDFAST_LOCK_TOKEN and HOLDFAST_LOCK_LEASE; its exit code "
        "is\n"
        "that of `lock`. If the lock is lost it gets SIGTERM, after two seconds SIGKILL (exit code "
        "1).");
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

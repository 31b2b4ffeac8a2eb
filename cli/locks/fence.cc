// `holdfast fence`: holds a lock while a program runs, and first turns off the machine that held
// the lock last, unless that one has given it back.
#include <unistd.h>

#include <climits>

#include "cli/command/bad_argument.h"
#include "cli/command/flags.h"
#include "cli/command/verb.h"
#include "cli/locks/holding.h"

namespace client::ctl {
namespace {

constexpr char kFenceNotes[] =
    R"(holdfast fence NAME --device ./power [-- CMD ARG…] is `lock NAME` for something that
cannot check tokens, such as a shared disk. CMD runs only once the machine that held the
lock last has given it back, or was turned off. The device finds HOLDFAST_FENCE_TARGET,
HOLDFAST_FENCE_INCARNATION and HOLDFAST_FENCE_REVISION, which is the revision of the intent.
An incarnation is one life of a machine. A machine that comes back first calls `on`
with its new one.

A holder gives the lock back when CMD has exited, unless a child of CMD still runs two seconds
later. If the lock was not given back, the next holder
1. commits an intent in the key NAME/fence, which only the holder of the lock can do;
2. calls the device with `off`, at most three times;
3. calls it with `is-off`, and believes it only if it says so twice;
4. commits the result. If the machine may still run, CMD does not start, and the exit code is
   1.

At most one machine is turned off within --pause, so two cannot turn each other off in turns.

`holdfast history NAME/fence` shows every step. `holdfast del NAME/fence` says that you made
sure by hand. `holdfast del NAME/fence/pause` ends the pause.)";

class FenceVerb final : public Verb {
 public:
  explicit FenceVerb(CLI::App& app) {
    holding_.verb = "fence";
    char host[HOST_NAME_MAX + 1] = "";
    (void)gethostname(host, sizeof host - 1);
    fencing_.machine = host;
    app.add_option("NAME", holding_.name, "the lock: a key, which stands for the resource")
        ->required();
    app.add_option("--device", fencing_.device,
                   "a shell command that turns machines off: it is called with on, off or is-off")
        ->required();
    app.add_option(
        "--machine", fencing_.machine,
        "the name by which the device knows this machine, and no other one (default: its "
        "host name)");
    add_duration(app, "--device-timeout", fencing_.device_timeout_ms,
                 "how long one call of the device may take (default 30s)");
    add_age(app, "--pause", fencing_.pause_ms,
            "turn off at most one machine in this time (default 10m)");
    add_holding_flags(app, holding_);
    app.footer(kFenceNotes);
  }

  std::vector<std::string>* program() override { return &holding_.program; }

  base::Status prepare(const Global& /*global*/) override {
    if (fencing_.machine.empty()) return bad("fence: --machine may not be empty");
    if (fencing_.pause_ms < kv::Limits().lease_ttl_min_ms)
      return bad("fence: --pause is at least 500ms");
    return {};
  }

  int run(const Global& global) override {
    holding_.value = fencing_.machine + ", process " + std::to_string(getpid());
    holding_.fencing = fencing_;
    return hold(global, holding_);
  }

 private:
  Holding holding_;
  FencingOptions fencing_;
};

}  // namespace

void add_fence(Verbs& to) {
  to.add<FenceVerb>(
      "fence", "take a lock, and power off the previous holder's machine if it never released it");
}

}  // namespace client::ctl

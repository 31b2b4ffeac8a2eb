// `holdfast playground share` and `power`: members that share a disk outside of the cluster, and
// the device that turns them off. So people can try `holdfast fence` on real processes.
#include "base/text.h"
#include "cli/command/report.h"
#include "cli/locks/holding.h"
#include "cli/playground/control.h"
#include "cli/playground/playground.h"
#include "cli/playground/power.h"
#include "client/identity.h"
#include "lab/act.h"

namespace client::ctl::playground {
namespace {

constexpr char kDisk[] = "shared-disk";  // the lock that stands for the disk

/// The word as a shell reads it.
class PowerVerb final : public PlaygroundVerb {
 public:
  explicit PowerVerb(CLI::App& app) : PlaygroundVerb(app) {
    app.add_option("ACTION", action_, "on, off or is-off, as `holdfast fence` calls its device")
        ->required();
    app.add_option("--target", target_, "the member")->envname("HOLDFAST_FENCE_TARGET")->required();
    app.add_option("--incarnation", incarnation_, "which life of it")
        ->envname("HOLDFAST_FENCE_INCARNATION")
        ->required();
    app.add_option("--revision", revision_, "of the intent to turn it off")
        ->envname("HOLDFAST_FENCE_REVISION");
  }

 private:
  int run_at(const Global& global, const std::string& directory) override {
    const auto done =
        request(directory, kPowerWord + action_ + " " + target_ + " " +
                               std::to_string(incarnation_) + " " + std::to_string(revision_));
    return done.is_ok() ? answer(global, "done", done.value())
                        : report("playground power", done.status(), global.format);
  }

  std::string action_, target_;
  std::uint64_t incarnation_ = 0, revision_ = 0;
};

class ShareVerb final : public PlaygroundVerb {
 public:
  explicit ShareVerb(CLI::App& app) : PlaygroundVerb(app) {
    app.add_option("NODE", node_, "the member that wants the disk: n1 or 1")->required();
    app.footer(
        "Runs `holdfast fence` for NODE, until ctrl-C. It loses the disk when NODE hangs. Whoever\n"
        "gets the disk next then kills NODE first. To see that, let two members share the disk,\n"
        "and pause the one that has it. With -- CMD ARG… it has the disk while CMD runs.");
  }

  std::vector<std::string>* program() override { return &holding_.program; }

 private:
  int run_at(const Global& global, const std::string& directory) override {
    constexpr std::uint64_t kTtlMs = 3000;
    auto state = ask_state(tag(), directory);
    if (!state.is_ok()) return report("playground", state.status(), global.format);
    const auto node = lab::resolve_node(node_, state->names(), "");
    if (!node.is_ok()) return report("playground share", node.status(), global.format);
    const lab::Node& member = state->nodes[node.value()];
    const std::string holdfast = base::shell_word(lab::self_path());
    Global at = global;
    at.client.endpoints = state->endpoints();
    at.client.identity = identity_of_environment();  // asking for the state has just changed it
    FencingOptions fencing;
    fencing.machine = member.name;
    fencing.device = holdfast + " playground power --tag " + base::shell_word(tag());
    holding_.verb = "fence";
    holding_.name = kDisk;
    holding_.value = member.name;
    holding_.ttl_ms = kTtlMs;
    holding_.check = holdfast + " status --endpoints " + member.endpoint() + " >/dev/null 2>&1";
    holding_.fencing = fencing;
    return hold(at, holding_);
  }

  std::string node_;
  Holding holding_;
};

}  // namespace

void add_share(Verbs& to) {
  to.add<ShareVerb>("share", "let NODE use a shared disk, and turn off who lost it");
  to.add<PowerVerb>("power", "the device with which `share` turns members off");
}

}  // namespace client::ctl::playground

// `holdfast upgrade`: says how far an upgrade has come, or finalizes it.
#include <algorithm>

#include "base/clock.h"
#include "cli/command/ask_members.h"
#include "cli/command/blocking_client.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "cli/diagnose/upgrade_status.h"

namespace client::ctl {
namespace {

class UpgradeVerb final : public Verb {
 public:
  explicit UpgradeVerb(CLI::App& app) {
    app.add_option("STEP", step_,
                   "finalize: raise the cluster version; the old program then cannot start again")
        ->check(CLI::IsMember({"status", "finalize"}));
  }
  bool needs_user() const override { return step_ == "finalize"; }

  /// Without `finalize`, the exit code is 1 if the new program has failed a scrub, and 4 if nobody
  /// answers.
  int run(const Global& global) override {
    net::Loop loop;
    // One member that does not answer stops a finalize, so a slow one gets all of --timeout.
    const Answers answers =
        step_ == "finalize" ? ask_members(loop, global.client.endpoints, global.client.timeout_ms)
                            : ask_members(loop, global.client);
    if (const base::Status refusal = refusal_of(answers); !refusal.is_ok())
      return fail("upgrade", refusal, global.format);
    if (step_ != "finalize") return show(global, upgrade_of(combine(answers)));
    return finalize(loop, global, to_finalize(answers));
  }

 private:
  using Stage = UpgradeStatus::Stage;
  static constexpr std::uint32_t kAgainMs = 50;

  /// A finalize can be repeated, so it aims no higher than the members do.
  static UpgradeStatus to_finalize(const Answers& answers) {
    return upgrade_of(combine(answers), kv::kFirstClusterVersion + 1);
  }

  /// An earlier finalize may be in a log, and not committed yet. Once a later write is applied,
  /// that one is applied, too, or never will be.
  static base::Status settle(net::Loop& loop, const Global& global, BlockingClient& client,
                             UpgradeStatus& upgrade) {
    const Outcome barrier = client.write({});
    const base::Code code = barrier.status.code();
    if (code == base::Code::kUnauthenticated || code == base::Code::kPermissionDenied)
      return barrier.status;
    const std::uint64_t end_ms = base::boot_ms() + global.client.timeout_ms;
    for (; barrier.status.is_ok() && base::boot_ms() < end_ms; client.sleep_ms(kAgainMs)) {
      upgrade = to_finalize(ask_members(loop, global.client));
      const auto shows_it = [&](const auto& row) {
        return row.member.status.header.applied >= barrier.header.applied;
      };
      if (std::ranges::any_of(upgrade.rows, shows_it)) return base::Status::ok();
    }
    const std::string why = check_finalize(upgrade).detail();
    return {
        base::Code::kTimeout,
        why.substr(0, why.find(". ")) +
            ", and the cluster commits nothing now. If you have run a finalize before, it may "
            "still take effect: do not roll back then, but start all members, and run this again"};
  }

  static int show(const Global& global, const UpgradeStatus& upgrade) {
    return print(stdout, global.format == Format::kJson ? json_of(upgrade) : simple_of(upgrade),
                 upgrade.stage == Stage::kUnknown    ? kExitUnavailable
                 : upgrade.stage == Stage::kDiverged ? kExitFailure
                                                     : kExitOk);
  }

  /// Returns once every member that answers shows the new version, or after --timeout.
  static int finalize(net::Loop& loop, const Global& global, UpgradeStatus before) {
    const auto failed = [&](const auto& why) {
      return fail("upgrade finalize", why, global.format);
    };
    auto client = BlockingClient::open(global, loop);
    if (!client.is_ok()) return failed(client.status());
    if (!check_finalize(before).is_ok()) {
      base::Status may = settle(loop, global, *client.value(), before);
      if (may.is_ok()) may = check_finalize(before);
      if (!may.is_ok()) return failed(may);
    }
    MemberChange change;
    change.kind = MemberChange::Kind::kFinalize;
    const Outcome outcome = client.value()->members(change);
    if (!outcome.status.is_ok()) return failed(outcome);
    note(before.version < before.target
             ? "finalized: the way back to the old program is now a snapshot from before"
             : "the upgrade was finalized already");
    for (const std::uint64_t end_ms = base::boot_ms() + global.client.timeout_ms;;) {
      const UpgradeStatus now =
          upgrade_of(combine(ask_members(loop, global.client)), before.target);
      const bool all_know = std::all_of(now.rows.begin(), now.rows.end(), [&](const auto& row) {
        return !row.member.reachable || row.member.status.cluster_version >= before.target;
      });
      if (all_know || base::boot_ms() >= end_ms) {
        if (now.version < before.target && !now.old.empty()) {
          return failed(base::Status(base::Code::kInvalidArgument,
                                     "a member has gone back to an older program meanwhile, so the "
                                     "cluster has only version " +
                                         std::to_string(now.version) +
                                         ". `holdfast upgrade` says what to do next"));
        }
        return print(stdout, global.format == Format::kJson ? json_of(now) : simple_of(now),
                     kExitOk);
      }
      client.value()->sleep_ms(kAgainMs);
    }
  }

  std::string step_;
};

}  // namespace

void add_upgrade(Verbs& to) {
  to.add<UpgradeVerb>("upgrade", "show the progress of an upgrade, or finalize it");
}

}  // namespace client::ctl

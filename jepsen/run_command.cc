#include "jepsen/run_command.h"

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <random>

#include "base/clock.h"
#include "base/text.h"
#include "jepsen/check_command.h"
#include "jepsen/driver.h"
#include "jepsen/history/files.h"
#include "jepsen/nemesis.h"
#include "jepsen/report/report.h"
#include "jepsen/result.h"
#include "jepsen/run_folder.h"
#include "jepsen/workload.h"
#include "lab/cluster.h"

namespace jepsen {
namespace {

namespace fs = std::filesystem;
using base::Code;
using base::Result;
using base::Status;

constexpr std::uint32_t kSearchSeconds = 60;

std::string typed_with_seed(const RunArguments& how) {
  return " run --seed " + std::to_string(how.seed) + how.typed;
}

/// The first line of the history.
Value about_run(const RunArguments& how) {
  Value about = Value::map();
  const auto number = [](std::uint64_t n) { return Value::of(static_cast<std::int64_t>(n)); };
  about.set("workload", Value::text_of(how.workload))
      .set("nemesis", Value::text_of(how.all_faults()))
      .set("nodes", number(how.nodes))
      .set("seed", number(how.seed))
      .set("duration_ms", number(how.duration_ms))
      .set("rate", number(how.rate))
      .set("clients", number(how.clients))
      .set("keys", number(how.keys))
      .set("operations_a_key", number(how.operations_a_key))
      .set("target", Value::text_of(how.target))
      .set("retries", number(how.retries ? 1 : 0))
      .set("secure", number(how.secure ? 1 : 0))
      .set("time_scale", number(how.time_scale))
      .set("started_wall_ms", number(base::wall_ms()))
      .set("api", Value::text_of(how.api))
      .set("typed", Value::text_of(typed_with_seed(how)));
  if (!how.releases.empty()) about.set("releases", Value::text_of(how.releases));
  std::string allowed;
  for (const std::string& kind : how.allowed) allowed += (allowed.empty() ? "" : ",") + kind;
  if (!allowed.empty()) about.set("allow", Value::text_of(allowed));
  if (!how.model.empty()) about.set("model", Value::text_of(how.model));
  if (how.ignores_tokens) about.set("ignore_tokens", number(1));
  if (how.serializable_reads) about.set("serializable_reads", number(1));
  if (how.workload == "lock" && !how.repeats_locks()) about.set("new_leases", number(1));
  if (how.overlaps) about.set("overlap", number(1));
  if (compacts(how.workload) && !how.may_damage()) about.set("spares_store", number(1));
  if (!how.command.empty()) about.set("command", Value::text_of(how.command.front()));
  if (!how.external.endpoints.empty()) about.set("endpoints", number(how.nodes));
  if (how.has_own_store())
    about.set("own_store", Value::text_of(how.node.empty() ? "unseen" : "nodes"));
  return about;
}

std::vector<Strike> plan_of(const RunArguments& how) {
  std::vector<Strike> plan = make_plan(how.nemesis, how.target, how.duration_ms, how.seed,
                                       how.bound_ms, how.external.faults.size());
  constexpr std::uint64_t kNoticesMs = 1000;  // until then, the store may not have noticed a fault
  for (Strike& strike : plan) {
    if (how.has_own_store() && strike.bound_ms != 0 && how.nodes >= 3)
      strike.failover_ms = kNoticesMs * how.time_scale;
  }
  // Nobody knows how often the user's program writes, or how soon it tries another member.
  if ((!how.command.empty() || how.has_own_store()) && how.bound_ms == 0)
    for (Strike& strike : plan) strike.bound_ms = strike.recovery_bound_ms = 0;
  if (!how.external.faults.empty() && how.bound_ms == 0)
    for (Strike& strike : plan) strike.bound_ms = 0;
  if (how.overlaps) (void)let_overlap(plan, how.nodes, how.has_own_store());
  return plan;
}

/// Waits through the calm before a strike. Before some kills the clients rest, because a later
/// write may repair what the member has not stored yet. The rest is short beside the usual bounds.
bool await_strike(Harness& harness, System& system, Driver& driver, const Strike& strike,
                  std::uint64_t number) {
  constexpr std::uint64_t kRestMs = 200, kLeastBoundMs = 1500;
  const RunArguments& how = harness.how;
  const std::string act = strike.order.act->name;
  const bool may_kill = strike.order.act == &users_fault() || act.starts_with("kill") ||
                        act.starts_with("power-loss");
  const bool rests = may_kill && number % 3 == 2 && how.command.empty() &&
                     (how.bound_ms == 0 || how.bound_ms >= kLeastBoundMs);
  if (!harness.let_run(strike.calm_ms - (rests ? kRestMs : 0)) || !system.await_members())
    return false;
  driver.await_recovery();
  if (!rests || !harness.goes_on()) return harness.goes_on();
  harness.rests_until_ns = harness.recorder.now_ns() + 2 * kRestMs * how.time_scale * kNsPerMs;
  harness.cases.meet("a rest of the clients before a fault");
  return harness.let_run(kRestMs);
}

void call_and_break(Harness& harness, System& system) {
  const RunArguments& how = harness.how;
  const std::vector<Strike> plan = plan_of(how);
  std::uint64_t planned_ms = 0;
  for (const Strike& strike : plan) planned_ms += strike.calm_ms + strike.for_ms;
  planned_ms = std::max<std::uint64_t>(planned_ms, how.duration_ms);
  const std::uint64_t after_ms = plan.empty() ? kAfterFaultsMs : kCommandAfterFaultsMs;
  const auto driver =
      !how.client.empty() ? drive_client(harness, system)
      : how.command.empty()
          ? drive_workload(harness, system)
          : drive_command(harness, system, (planned_ms + after_ms) * how.time_scale);
  // A command may count its seconds from its start, so the wait for it costs repetitions.
  const std::uint64_t began_ms = base::boot_ms();
  if (!plan.empty()) driver->await_calls();
  const auto passed_ms = [&] { return (base::boot_ms() - began_ms) / how.time_scale; };
  std::uint64_t number = 0;
  // Recoveries and failovers delay the plan. A command does not wait for it, and a client only
  // until each node was hit twice.
  const auto is_too_late = [&](const Strike& strike, std::uint64_t calm_ms) {
    if (!strike.is_repetition) return false;
    if (!how.client.empty()) return number / 2 >= how.nodes && passed_ms() > planned_ms;
    return !how.command.empty() && passed_ms() + calm_ms + strike.for_ms > planned_ms;
  };
  bool goes_on = true;
  for (auto at = plan.begin(); goes_on && at != plan.end(); ++at) {
    if (at->overlaps || is_too_late(*at, at->calm_ms)) continue;
    goes_on = await_strike(harness, system, *driver, *at, number + 1);
    if (!goes_on || is_too_late(*at, 0)) continue;
    system.strike(*at, ++number, std::nullopt, [&, next = at + 1](std::size_t victim) {
      if (next == plan.end() || !next->overlaps) return;
      harness.cases.meet("two faults at once");
      system.strike(*next, ++number, victim, {});
    });
  }
  if (const std::uint64_t ms = passed_ms(); goes_on && ms < how.duration_ms)
    (void)harness.let_run(how.duration_ms - ms);
  system.recover();
  driver->end();
  harness.progress = [last = harness.progress()] { return last; };
}

Status record_run(const RunArguments& how) {
  const bool is_external = !how.external.endpoints.empty();
  auto recorder = Recorder::open(how.out + "/history.jsonl");
  if (!recorder.is_ok()) return recorder.status();
  auto nodes =
      how.starts_holdfast() ? lab::make_nodes(how.nodes, how.ports) : std::vector<lab::Node>();
  if (!nodes.is_ok()) return nodes.status();
  const std::string token = std::to_string(std::random_device()());
  if (how.secure) {
    Status certified = lab::use_certificates(how.out + kCertificates, token);
    if (!certified.is_ok()) return certified;
  }
  if (how.has_own_store()) {
    std::error_code error;
    fs::create_directory(how.out + "/logs", error);
  }
  if (!how.starts_holdfast() || !how.command.empty()) catch_interruptions();
  Harness harness(how, std::move(recorder).value());
  harness.recorder.note("harness", "run", about_run(how));
  const auto system = is_external ? make_external_system(harness)
                      : how.starts_holdfast()
                          ? make_lab_system(harness, std::move(nodes).value(), token)
                      : how.node.empty() ? make_unseen_system(harness)
                                         : make_node_system(harness);
  if (Status started = system->start(); !started.is_ok()) {
    // The same command should work once its endpoints do.
    std::error_code error;
    if (is_external) fs::remove(how.out + "/history.jsonl", error);
    return started;
  }
  if (harness.goes_on()) call_and_break(harness, *system);
  system->close();
  harness.end();
  return harness.recorder.status();
}

/// Registers can decide `serializable` if revisions give their order, or if a call has one key.
bool can_decide(const RunArguments& how) {
  const ConsistencyModel& model = model_named(how.model);
  if (model.is_strict() || how.workload == "append" || how.workload == "set") return true;
  return model.forbids_write_skew && (how.workload != "txn" || !how.has_own_store());
}

Status understand(const RunArguments& how) {
  const auto bad = [](const std::string& what) { return Status(Code::kInvalidArgument, what); };
  const WorkloadText* workload = find_workload(how.workload);
  if (workload == nullptr && how.command.empty())
    return bad("there is no workload \"" + how.workload + "\"; `holdfast-jepsen list` names them");
  if (workload != nullptr && workload->needs != nullptr && how.api == "etcd")
    return bad("etcd's API cannot serve the workload \"" + how.workload + "\", which needs " +
               workload->needs + "; `holdfast-jepsen list` names the others");
  if (!how.releases.empty() && how.command.empty())
    return bad("--releases needs a command, whose history has locks");
  if (how.ignores_tokens && how.command.empty())
    return bad("--ignore-tokens needs a command, whose history has tokens");
  if (!how.client.empty() && !suits_clients(how.workload))
    return bad("--client takes the workloads register, set, append and txn");
  if (how.command.empty() && !can_decide(how))
    return bad("the workload `" + how.workload + "` cannot decide the model " + how.model +
               ", since a register shows only its last write; give --workload append");
  const auto acts = acts_of(how.nemesis);
  if (!acts.is_ok()) return acts.status();
  Status possible = how.node.empty() ? Status() : check_node_acts(acts.value(), how.nodes);
  if (!possible.is_ok()) return possible;
  if (how.overlaps && (how.nodes < 2 || std::ranges::none_of(plan_of(how), &Strike::overlaps)))
    return bad(
        "--overlap: no two faults of this plan can overlap. It needs two members, and two faults "
        "in a row such as kill, pause, isolate or hang-disk; a longer --duration gives more");
  if (!how.external.endpoints.empty()) return Status::ok();
  if (!how.old_server.empty() && !swaps_programs(how.nemesis))
    return bad("--old-server needs the nemesis `upgrade` or `swap`");
  return Status::ok();
}

}  // namespace

std::string name_of(const RunArguments& arguments) {
  return arguments.workload + "-" + arguments.all_faults() + "-" + std::to_string(arguments.nodes) +
         "-" + std::to_string(arguments.seed) +
         (!arguments.external.endpoints.empty() ? "-external"
          : arguments.has_own_store()           ? "-own"
          : arguments.api == "etcd"             ? "-etcd"
                                                : "") +
         (arguments.serializable_reads ? "-serializable" : "");
}

Result<Judgement> judge_folder(const std::string& folder, History& history) {
  auto read = read_history(folder + "/history.jsonl");
  if (!read.is_ok()) return read.status();
  history = std::move(read).value();
  CheckOptions options;
  options.promise = promise_of_run(history);
  options.expired = expires_after(kSearchSeconds);
  // The time scale of the run multiplies the bounds, too.
  options.time_scale = std::max(1u, static_cast<std::uint32_t>(std::strtoul(
                                        history.about["time_scale"].c_str(), nullptr, 10)));
  if (const WorkloadText* text = find_workload(history.about["workload"]))
    options.required = text->checkers;
  // The user's own store tells no revisions, and has no watch.
  const bool is_own = history.about.contains("own_store");
  if (is_own)
    std::erase(options.required, "revisions"), std::erase(options.required, "exactly-once");
  if (history.about["nemesis"] != "none") options.required.push_back("availability");
  if (!is_own && !history.about.contains("endpoints")) options.required.emplace_back("digests");
  return check(history, options);
}

namespace {

/// Fills in what the arguments leave open: the server, and how many clients there are.
Status complete(RunArguments& how) {
  const Status understood = understand(how);
  if (!understood.is_ok()) return understood;
  if (how.server.empty() && how.starts_holdfast()) {
    auto found = lab::find_server_program();
    if (!found.is_ok()) return found.status();
    how.server = found.value();
  }
  // Each read returns the whole set, so the set must not grow too fast.
  constexpr std::uint32_t kRate = 300, kRateOfSets = 100;
  if (how.rate == 0) how.rate = how.workload == "set" ? kRateOfSets : kRate;
  if (how.clients == 0) how.clients = kClientsANode * std::max(how.nodes, 3u);
  return Status::ok();
}

Status run_and_judge(const RunArguments& how, History& history, Judgement& judgement) {
  const std::uint64_t start_ms = base::boot_ms();
  if (Status recorded = record_run(how); !recorded.is_ok()) return recorded;
  std::error_code error;
  if (how.starts_holdfast()) fs::remove_all(how.out + "/data", error);
  if (how.secure) fs::remove_all(how.out + kCertificates, error);
  auto judged = judge_folder(how.out, history);
  if (!judged.is_ok()) return judged.status();
  judgement = std::move(judged).value();
  if (!how.node.empty() && judgement.verdict == Verdict::kValid)
    fs::remove_all(how.out + "/data", error);
  if (how.command.empty()) {
    const auto exported = export_history(how.out + "/history.jsonl");
    if (!exported.is_ok()) return exported.status();
  }
  const Status reported = write_report(how.out, history, judgement);
  if (!reported.is_ok()) return reported;
  CellResult result = result_of(name_of(how), history, judgement);
  result.took_ms = base::boot_ms() - start_ms;
  return write_result(how.out, result, judgement);
}

int refuse_run(const Status& why) {
  std::fprintf(stderr, "holdfast-jepsen: %s\n", why.detail().c_str());
  return why.code() == Code::kInvalidArgument ? 2 : 1;
}

Result<std::string> claim_folder_of(const RunArguments& how) {
  if (how.out.empty() || how.runs != 0)
    return claim_numbered_folder(how.out.empty() ? "runs" : how.out, name_of(how));
  if (Status claimed = claim_folder(how.out); !claimed.is_ok()) return claimed;
  return how.out;
}

int run_one(RunArguments how) {
  const auto folder = claim_folder_of(how);
  if (!folder.is_ok()) return refuse_run(folder.status());
  how.out = fs::absolute(folder.value()).string();
  History history;
  Judgement judgement;
  if (const Status ran = run_and_judge(how, history, judgement); !ran.is_ok())
    return refuse_run(ran);
  std::printf("%s%s: %s (%zu operations); model: %s\nread %s/index.html\n",
              words_of(judgement).c_str(), name_of(judgement.verdict),
              base::printable(headline_of(judgement)).c_str(), history.size(),
              judgement.model.c_str(), folder->c_str());
  std::fflush(stdout);
  return judgement.verdict == Verdict::kValid ? 0 : 1;
}

}  // namespace

int run_seeds(const RunArguments& arguments) {
  RunArguments how = arguments;
  if (const Status completed = complete(how); !completed.is_ok()) return refuse_run(completed);
  if (how.runs == 0) return run_one(how);
  for (std::uint32_t done = 0; done < how.runs; ++done, ++how.seed) {
    std::fprintf(stderr, "run %u of %u, seed %s\n", done + 1, how.runs,
                 std::to_string(how.seed).c_str());
    const int exit_code = run_one(how);
    if (exit_code == 0) continue;
    std::printf("stopped at run %u of %u; repeat its faults with\n  holdfast-jepsen%s\n", done + 1,
                how.runs, typed_with_seed(how).c_str());
    return exit_code;
  }
  std::printf("%u of %u runs valid\n", how.runs, how.runs);
  return 0;
}

}  // namespace jepsen

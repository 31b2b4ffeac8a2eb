#include "jepsen/run_command.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <random>

#include "base/clock.h"
#include "jepsen/actors.h"
#include "jepsen/check_command.h"
#include "jepsen/contents.h"
#include "jepsen/history/files.h"
#include "jepsen/load.h"
#include "jepsen/nemesis.h"
#include "jepsen/report/report.h"
#include "jepsen/result.h"
#include "lab/cluster.h"

namespace jepsen {
namespace {

namespace fs = std::filesystem;
using base::Code;
using base::Result;
using base::Status;

/// How long the cluster may take to recover, and to tell all that it has. Only a failing run waits
/// so long.
constexpr std::uint64_t kWellMs = 60'000;
constexpr std::uint32_t kSearchSeconds = 60;
constexpr char kCertificates[] = "/certs";  // in the folder of the run

/// Words that a member logs only if something is broken that must never break.
const char* const kAlarms[] = {
    "CHECK failed", "AddressSanitizer", "ThreadSanitizer", "runtime error:", "terminate called",
    "Assertion",
    // Members compare their states (kv/scrub.h), and no fault of a run changes a state.
    "the own state is not trusted", "condition=\"states-differ\""};

/// Faults that let the process of a member end by itself.
bool is_fatal(const lab::Act& act) {
  return act.is("torn-write") || act.is("fail-disk");
}

class Run {
 public:
  /// `token`: of the cluster.
  Run(const RunArguments& how, const std::string& token, Recorder recorder,
      std::vector<lab::Node> nodes)
      : how_(how),
        recorder_(std::move(recorder)),
        cluster_(std::move(nodes), options(token), &loop_),
        workload_(make_workload(how.workload, values_, {how.keys, how.operations_a_key, how.seed})),
        load_(cluster_, recorder_, *workload_, {how.clients, how.rate, how.seed, how.retries}),
        stage_{cluster_, recorder_, *workload_, how.out, how.seed, how.watchers},
        feed_(stage_),
        actors_(actors_of(how.workload, stage_)),
        random_(how.seed) {}

  Status run() {
    note_about();
    for (const std::size_t i : cluster_.all()) cluster_.let_be_old(i, swaps_programs(how_.nemesis));
    Status status = cluster_.start_all();
    if (!status.is_ok()) return status;
    say("starting " + std::to_string(how_.nodes) + " members");
    status = cluster_.wait_until(lab::Well::kWhole, kWellMs);
    if (!status.is_ok()) return status;
    load_.learn_names(cluster_.statuses());
    show_progress();
    feed_.begin();
    for (auto& actor : actors_) actor->begin();
    load_.begin();
    break_things();
    end();
    return Status::ok();
  }

 private:
  lab::ClusterOptions options(const std::string& token) {
    lab::ClusterOptions options;
    options.server = how_.server;
    options.old_server = how_.old_server;
    options.data = how_.out + "/data";
    options.logs = how_.out + "/logs";
    options.token = token;
    if (how_.secure) options.certs = how_.out + kCertificates;
    options.time_scale = how_.time_scale;
    // With small logs, entries are cut and snapshots are sent within seconds.
    options.flags = {"--log-bytes-max", "65536", "--scrub-ms", "4000"};
    options.on_change = [this](const lab::Node& node) {
      if (!node.process) ended(node);
    };
    return options;
  }
  /// Whatever the run does next may start the member again, so its end must be noted now.
  void ended(const lab::Node& node) {
    recorder_.note("harness", "process-ended", Value::text_of(node.name));
    if (node.state != "crashed") return;
    if (ends_expected_ > 0)
      --ends_expected_;
    else
      wrong(node.name, "it ended by itself: " + node.last_exit);
  }
  void say(const std::string& text) const {
    const char* const over = isatty(STDERR_FILENO) == 0 ? "" : "\r\033[K";
    std::fprintf(stderr, "%s%6.1f s  %s\n", over, static_cast<double>(recorder_.now_ns()) / 1e9,
                 text.c_str());
  }
  /// Shows the progress to people who wait, in a line that is written over again and again.
  void show_progress() {
    if (isatty(STDERR_FILENO) == 0) return;
    constexpr std::uint32_t kEveryMs = 500;
    loop_.every(kEveryMs, [this] {
      std::fprintf(stderr, "\r\033[K%6.1f s  %s\r", static_cast<double>(recorder_.now_ns()) / 1e9,
                   counted().c_str());
      std::fflush(stderr);
    });
  }
  void wrong(const std::string& who, const std::string& what) {
    say(who + ": " + what);
    recorder_.note(who, "wrong", Value::text_of(what));
  }
  std::string counted() const {
    const LoadCounters& counters = load_.counters();
    return std::to_string(counters.ok) + " ok, " + std::to_string(counters.failed) + " failed, " +
           std::to_string(counters.unknown) + " unknown";
  }

  void note_about() {
    Value about = Value::map();
    const auto number = [](std::uint64_t n) { return Value::of(static_cast<std::int64_t>(n)); };
    about.set("workload", Value::text_of(how_.workload))
        .set("nemesis", Value::text_of(how_.nemesis))
        .set("nodes", number(how_.nodes))
        .set("seed", number(how_.seed))
        .set("duration_ms", number(how_.duration_ms))
        .set("rate", number(how_.rate))
        .set("clients", number(how_.clients))
        .set("keys", number(how_.keys))
        .set("operations_a_key", number(how_.operations_a_key))
        .set("target", Value::text_of(how_.target))
        .set("retries", number(how_.retries ? 1 : 0))
        .set("secure", number(how_.secure ? 1 : 0))
        .set("time_scale", number(how_.time_scale))
        .set("started_wall_ms", number(base::wall_ms()));
    recorder_.note("harness", "run", std::move(about));
  }

  void break_things() {
    // The checkers need every change. So nothing is compacted before the feed was told of it.
    lab::Scene scene{cluster_, random_, [this] { return feed_.told(); }};
    const auto plan =
        make_plan(how_.nemesis, how_.target, how_.duration_ms, how_.seed, how_.bound_ms);
    const std::uint64_t end_ms =
        cluster_.now_ms() + std::uint64_t{how_.duration_ms} * how_.time_scale;
    std::uint64_t number = 0;
    for (const Strike& strike : plan) {
      cluster_.sleep_ms(strike.calm_ms * how_.time_scale);
      const Status well = cluster_.wait_until(lab::Well::kWhole, kWellMs);
      if (!well.is_ok()) return wrong("cluster", "it does not recover: " + well.detail());
      say(strike.order.text() + " of " + name_of(strike.target) + ", " + counted());
      const std::size_t victims = strike.target == Target::kAll ? cluster_.size() : 1;
      ends_expected_ = is_fatal(*strike.order.act) ? victims : 0;
      carry_out(scene, recorder_, strike, ++number);
      ends_expected_ = 0;
    }
    const std::uint64_t now_ms = cluster_.now_ms();
    if (end_ms > now_ms) cluster_.sleep_ms(end_ms - now_ms);
  }

  void end() {
    for (const std::size_t i : cluster_.all()) {
      const Status healed = cluster_.heal(i);
      if (!healed.is_ok()) wrong("cluster", "it cannot be healed: " + healed.to_string());
    }
    const Status well = cluster_.wait_until(lab::Well::kWhole, kWellMs);
    if (!well.is_ok()) wrong("cluster", "it does not recover: " + well.detail());
    // Clients go on for a while. Their calls show whether the cluster is right after the last
    // fault.
    constexpr std::uint64_t kAfterMs = 1500;
    cluster_.sleep_ms(kAfterMs * how_.time_scale);
    load_.stop();
    recorder_.note("harness", "load-ended", Value::nil());
    if (!loop_.wait(load_.on_idle(), 20'000ull * how_.time_scale))
      wrong("clients", "a call did not end");
    say("healed, " + counted() + "; last reads");
    // Actors end now, because they may still have to see something, and that needs members that
    // answer.
    for (auto& actor : actors_) actor->end();
    const std::size_t open = load_.resolve_unknown();
    if (open > 0) say(std::to_string(open) + " outcomes stay unknown");
    if (!load_.last_reads(kWellMs)) wrong("clients", "a last read was not answered");
    compare_members();
    look_for_alarms();
    recorder_.note("harness", "end", Value::nil());
  }

  /// All members must hold the same data, and the feed must have told of all changes.
  void compare_members() {
    const Status equal = cluster_.wait_until(lab::Well::kCaughtUp, kWellMs);
    if (!equal.is_ok()) return wrong("cluster", "a member does not catch up: " + equal.detail());
    std::uint64_t revision = 0;
    Value digests = Value::map();
    for (const auto& status : at_one_entry()) {
      if (!status) continue;
      revision = std::max(revision, status->header.revision.value);
      digests.set(status->name, Value::text_of(base::to_hex(status->digest) + " at " +
                                               std::to_string(status->header.applied.value)));
    }
    if (!feed_.reach(revision, kWellMs * how_.time_scale))
      wrong("feed", "it was told of revision " + std::to_string(feed_.told()) + " of " +
                        std::to_string(revision));
    feed_.end();
    recorder_.note("harness", "digests", std::move(digests));
    // The digests are made from what each entry should have changed. Only the keys show whether a
    // member still has that.
    auto contents = contents_of(cluster_, base::Revision(revision));
    if (!contents.is_ok())
      return wrong("cluster", "a member's keys cannot be read: " + contents.status().detail());
    recorder_.note("harness", "contents", std::move(contents).value());
  }

  /// The statuses of all members after the same entry. This may take several tries, because the
  /// members' own probes write an entry every second.
  lab::Statuses at_one_entry() {
    constexpr int kTries = 50;
    lab::Statuses statuses;
    for (int i = 0; i < kTries; ++i) {
      statuses = cluster_.statuses();
      const bool same = std::all_of(statuses.begin(), statuses.end(), [&](const auto& status) {
        return status && statuses[0] && status->header.applied == statuses[0]->header.applied;
      });
      if (same) break;
      cluster_.sleep_ms(100);
    }
    return statuses;
  }

  void look_for_alarms() {
    for (std::size_t i = 0; i < cluster_.size(); ++i) {
      std::ifstream log(cluster_.log_path(i));
      for (std::string line; std::getline(log, line);)
        for (const char* const alarm : kAlarms)
          if (line.find(alarm) != std::string::npos) wrong(cluster_.name(i), line);
    }
  }

  const RunArguments& how_;
  net::Loop loop_;
  Recorder recorder_;
  std::size_t ends_expected_ = 0;  // so many processes may end by themselves now
  lab::Cluster cluster_;
  Values values_;
  std::unique_ptr<Workload> workload_;
  Load load_;
  Stage stage_;
  LiveFeed feed_;
  std::vector<std::unique_ptr<Actor>> actors_;
  base::Random random_;
};

Status understand(const RunArguments& how) {
  const auto bad = [](const std::string& what) { return Status(Code::kInvalidArgument, what); };
  const auto& texts = workload_texts();
  if (std::none_of(texts.begin(), texts.end(),
                   [&](const WorkloadText& text) { return how.workload == text.name; }))
    return bad("there is no workload \"" + how.workload + "\"; `holdfast-jepsen list` names them");
  if (const auto acts = acts_of(how.nemesis); !acts.is_ok()) return acts.status();
  if (!how.old_server.empty() && !swaps_programs(how.nemesis))
    return bad("--old-server needs the nemesis `upgrade` or `swap`");
  return Status::ok();
}

}  // namespace

std::string name_of(const RunArguments& arguments) {
  return arguments.workload + "-" + arguments.nemesis + "-" + std::to_string(arguments.nodes) +
         "-" + std::to_string(arguments.seed);
}

Result<Judgement> judge_folder(const std::string& folder, History& history) {
  auto read = read_history(folder + "/history.jsonl");
  if (!read.is_ok()) return read.status();
  history = std::move(read).value();
  CheckOptions options;
  options.expired = expires_after(kSearchSeconds);
  // The time scale of the run multiplies the bounds, too.
  options.time_scale = std::max(1u, static_cast<std::uint32_t>(std::strtoul(
                                        history.about["time_scale"].c_str(), nullptr, 10)));
  for (const WorkloadText& text : workload_texts())
    if (history.about["workload"] == text.name) options.required = text.checkers;
  if (history.about["nemesis"] != "none") options.required.push_back("availability");
  options.required.push_back("digests");
  return check(history, options);
}

namespace {

/// Fills in what the arguments leave open: the folder, the server, and how many clients there are.
Status complete(RunArguments& how) {
  const Status understood = understand(how);
  if (!understood.is_ok()) return understood;
  if (how.out.empty()) how.out = "runs/" + name_of(how);
  std::error_code error;
  if (fs::exists(how.out + "/history.jsonl", error))
    return {Code::kInvalidArgument,
            how.out + " holds a run already: name another folder with --out, or remove it"};
  how.out = fs::absolute(how.out).string();
  fs::create_directories(how.out, error);
  if (error) return {Code::kIo, how.out + ": " + error.message()};
  if (how.server.empty()) {
    auto found = lab::find_server_program();
    if (!found.is_ok()) return found.status();
    how.server = found.value();
  }
  // Each read returns the whole set, so the set must not grow too fast.
  constexpr std::uint32_t kRate = 300, kRateOfSets = 100, kClientsANode = 4;
  if (how.rate == 0) how.rate = how.workload == "set" ? kRateOfSets : kRate;
  if (how.clients == 0) how.clients = kClientsANode * how.nodes;
  return Status::ok();
}

Status run_and_judge(const RunArguments& arguments, History& history, Judgement& judgement) {
  RunArguments how = arguments;
  const std::uint64_t start_ms = base::boot_ms();
  const Status completed = complete(how);
  if (!completed.is_ok()) return completed;
  auto recorder = Recorder::open(how.out + "/history.jsonl");
  if (!recorder.is_ok()) return recorder.status();
  auto nodes = lab::make_nodes(how.nodes, how.ports);
  if (!nodes.is_ok()) return nodes.status();
  const std::string token = std::to_string(std::random_device()());
  if (how.secure) {
    const Status certified = lab::use_certificates(how.out + kCertificates, token);
    if (!certified.is_ok()) return certified;
  }
  {
    Run run(how, token, std::move(recorder).value(), std::move(nodes).value());
    const Status ran = run.run();
    if (!ran.is_ok())
      return {ran.code(),
              "the cluster did not come up: " + ran.detail() + "; read " + how.out + "/logs"};
  }
  std::error_code error;
  fs::remove_all(how.out + "/data", error);
  fs::remove_all(how.out + kCertificates, error);
  auto judged = judge_folder(how.out, history);
  if (!judged.is_ok()) return judged.status();
  judgement = std::move(judged).value();
  const auto exported = export_history(how.out + "/history.jsonl");
  if (!exported.is_ok()) return exported.status();
  const Status reported = write_report(how.out, history, judgement);
  if (!reported.is_ok()) return reported;
  CellResult result = result_of(name_of(arguments), history, judgement);
  result.took_ms = base::boot_ms() - start_ms;
  return write_result(how.out, result);
}

}  // namespace

int run_one(const RunArguments& arguments) {
  History history;
  Judgement judgement;
  const Status ran = run_and_judge(arguments, history, judgement);
  if (!ran.is_ok()) {
    std::fprintf(stderr, "holdfast-jepsen: %s\n", ran.detail().c_str());
    return ran.code() == Code::kInvalidArgument ? 2 : 1;
  }
  const std::string out = arguments.out.empty() ? "runs/" + name_of(arguments) : arguments.out;
  std::printf("%s%s: %s (%zu operations)\nread %s/index.html\n", words_of(judgement).c_str(),
              name_of(judgement.verdict), judgement.why.c_str(), history.size(), out.c_str());
  return judgement.verdict == Verdict::kValid ? 0 : 1;
}

}  // namespace jepsen

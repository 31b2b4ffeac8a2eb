#include "jepsen/arguments.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdio>
#include <string_view>

#include "base/command/help.h"
#include "base/command/usage.h"
#include "base/duration.h"
#include "base/size.h"
#include "base/text.h"
#include "jepsen/check/kinds.h"
#include "jepsen/check/models.h"
#include "jepsen/history/edn.h"
#include "jepsen/history/json_lines.h"
#include "lab/process.h"
#include "net/address.h"

namespace jepsen {
namespace {

void add_releases(CLI::App& verb, std::string& releases) {
  verb.add_option("--releases", releases,
                  "who may release a lock in the history (default: unknown, if it matters)")
      ->check(CLI::IsMember({"owner", "anyone"}));
}

void add_ignore_tokens(CLI::App& verb, bool& ignores) {
  verb.add_flag("--ignore-tokens", ignores, "the field `token` in the history is no fencing token");
}

void add_model(CLI::App& verb, std::string& model) {
  std::vector<std::string> names;
  for (const ConsistencyModel& each : kConsistencyModels) names.emplace_back(each.name);
  verb.add_option("--model", model, "what the store promises (default: strict-serializable)")
      ->check(CLI::IsMember(names));
}

void add_allow(CLI::App& verb, std::vector<std::string>& allowed) {
  const auto take = [&allowed](const std::vector<std::string>& lists) {
    for (const std::string& list : lists) {
      const auto kinds = parse_kinds(list);
      if (!kinds) throw CLI::ValidationError("--allow", kinds.status().detail());
      allowed.insert(allowed.end(), kinds->begin(), kinds->end());
    }
  };
  verb.add_option_function<std::vector<std::string>>(
          "--allow", take, "also pass anomalies of these kinds, such as 'duplicate element'")
      ->allow_extra_args(false);
}

constexpr int kExitUsage = 2;

/// What was typed for an external cluster.
struct TypedEndpoints {
  std::string list;
  etcd::source::Endpoint files;
};

constexpr char kRunNotes[] =
    R"(With --node and --client, the run tests your own store. It starts each node with the address
$JEPSEN_HOST, the addresses of all in $JEPSEN_HOSTS, and the directory $JEPSEN_DIR. A client gets
the same variables. It reads a call such as {"f": "read", "key": 3} from standard input, and prints
{"type": "ok", "value": 7}, or the type fail or info. docs/jepsen.md has examples.

With `-- COMMAND…` at the end, your program takes the place of the workload. It calls
$ETCDCTL_ENDPOINTS, $HOLDFAST_ENDPOINTS or your own store for $JEPSEN_SECONDS, and appends its
history to the file $JEPSEN_HISTORY as JSON lines.

--fault and --heal get the victim as JEPSEN_MEMBER, which counts from 1. They have no terminal, must
exit within a minute, and write to nemesis.log. The faults take turns. --heal also runs if --fault
fails, and after ctrl-C, SIGTERM or SIGHUP; the run is then not valid. After kill -9, heal and
remove the keys yourself. With --node, they get all variables of the victim, and mix with the faults
of --nemesis. With --endpoints, they also get JEPSEN_HOST and JEPSEN_ENDPOINT, every second fault
hits the leader, and all endpoints must serve reads before each.

With --overlap, the second fault of a pair hits another member. If that takes the majority, writes
may fail for as long as the pair lasts. Faults that destroy data or hit the whole cluster do not
overlap. After each fault, a write must succeed within 5 s, or within --bound-ms if that is more.

Each member has four clients, which call in waves and mostly at two busy keys, so that their calls
meet. One of the four stays with its member. The library's retries of a call are one operation in
the history. With --no-retries, many more outcomes are unknown.

With the nemesis upgrade or swap, the cluster begins with the program of --old-server. upgrade
restarts each member with the new program, and then each with the old one. swap changes the
program of one member, so other faults meet a mixed cluster. Both end with a finalize under load.)";

void add_plan_flags(CLI::App& verb, RunArguments& run, std::string& duration) {
  verb.add_option("--workload", run.workload, "see `list` (default: register)");
  verb.add_option("--nemesis", run.nemesis, "see `list`; several with + or commas (default: none)");
  verb.add_option("--duration", duration, "how long the load runs under faults (default 20s)");
  verb.add_option("--nodes", run.nodes, "3 (default) or 5; any number for your own store")
      ->check(CLI::Range(1, 25));
  verb.add_flag("--overlap", run.overlaps,
                "let every second fault begin while the one before lasts");
  verb.add_option("--seed", run.seed, "decides what is done when, and to which member");
  verb.add_option("--runs", run.runs, "try so many seeds, and stop at the first that is not valid")
      ->check(CLI::Range(1, 1'000'000));
  verb.add_option("--out", run.out,
                  "a folder for history, logs and report (default: a new one in runs/)");
  add_model(verb, run.model);
  add_allow(verb, run.allowed);
  verb.add_option("--bound-ms", run.bound_ms,
                  "how long writes may fail when one member is hit (default: 1500 for Holdfast)");
  verb.add_flag("--serializable-reads", run.serializable_reads,
                "read with serializable consistency, so that the checkers find a stale read");
}

void add_store_flags(CLI::App& verb, RunArguments& run, TypedEndpoints& typed) {
  verb.add_option("--node", run.node, "a shell command that runs one node of your own store")
      ->type_name("COMMAND");
  verb.add_option("--client", run.client, "a shell command that makes the calls to your own store")
      ->type_name("COMMAND");
  verb.add_option("--setup", run.setup, "a shell command that runs once, when all nodes listen")
      ->type_name("COMMAND");
  verb.add_option("--fault", run.external.faults, "a shell command that begins a fault of your own")
      ->allow_extra_args(false);
  verb.add_option("--heal", run.external.heals,
                  "the shell command that ends it; one for each fault")
      ->allow_extra_args(false);
  add_releases(verb, run.releases);
  add_ignore_tokens(verb, run.ignores_tokens);
  verb.add_option("--api", run.api, "what the clients speak: holdfast (default) or etcd")
      ->check(CLI::IsMember({"holdfast", "etcd"}));
  verb.add_option("--endpoints", typed.list,
                  "test this running cluster by etcd's API: HOST:PORT or URLs, with commas");
  verb.add_option("--cacert", typed.files.ca_file, "the CA of that cluster's certificates")
      ->check(CLI::ExistingFile);
  verb.add_option("--cert", typed.files.cert_file, "the certificate to show to that cluster")
      ->check(CLI::ExistingFile);
  verb.add_option("--key", typed.files.key_file, "the key of that certificate")
      ->check(CLI::ExistingFile);
  verb.add_option("--prefix", run.external.prefix,
                  "write below this and a random name in that cluster (default holdfast-jepsen/)");
  verb.add_flag("--allow-damage", run.external.allows_damage,
                "compact that cluster, and send calls that make some versions of etcd diverge");
  verb.add_flag("--repeat-locks", run.external.repeats_locks,
                "let waiters in that cluster give up and call Lock again with the same lease");
}

void add_load_flags(CLI::App& verb, RunArguments& run) {
  verb.add_option("--rate", run.rate, "operations a second (default 300, for sets 100)")
      ->check(CLI::Range(1, 20'000));
  verb.add_option("--clients", run.clients,
                  "how many clients make calls (default: four for each node, and at least 12)")
      ->check(CLI::Range(1, 200));
  verb.add_option("--time-scale", run.time_scale,
                  "stretches every time, for a slow store or machine")
      ->check(CLI::Range(1, 100));
  verb.add_option("--target", run.target,
                  "who is hit: leader, follower, random, all; mixed (default): each in turn")
      ->check(CLI::IsMember({"leader", "follower", "random", "all", "mixed"}));
  verb.add_option("--keys", run.keys, "how many keys are in use at a time (default 8)")
      ->check(CLI::Range(1, 1000));
  verb.add_option("--operations-a-key", run.operations_a_key,
                  "after so many, another key takes its place (default 200)")
      ->check(CLI::Range(10, 1'000'000));
  verb.add_option("--watchers", run.watchers,
                  "how many clients watch (default: one for each node, and one more)")
      ->check(CLI::Range(1, 200));
}

void add_maintainer_flags(CLI::App& verb, RunArguments& run, std::string& ports) {
  verb.add_flag("!--no-retries", run.retries, "send each call only once");
  verb.add_flag("--secure", run.secure, "make certificates for all, and use TLS everywhere");
  verb.add_option("--ports", ports, "the range of the members' ports (default 12000-31999)");
  verb.add_option("--server", run.server, "holdfastd (default: the one beside this program)");
  verb.add_option("--old-server", run.old_server,
                  "the holdfastd of a release, for the nemeses upgrade and swap (default: "
                  "--server with --max-cluster-version 1)")
      ->check(CLI::ExistingFile);
}

/// The first of these flags that was given, with `why` behind it. Empty: none was.
std::string misplaced(const CLI::App& verb, std::initializer_list<const char*> flags,
                      const std::string& why) {
  for (const char* flag : flags)
    if (verb.count(flag) > 0) return flag + why;
  return "";
}

/// Returns what is wrong, if anything.
std::string read_external(const CLI::App& verb, const TypedEndpoints& typed, RunArguments& run) {
  ExternalArguments& to = run.external;
  if (to.faults.size() != to.heals.size()) return "each --fault needs one --heal";
  if (verb.count("--endpoints") == 0)
    return misplaced(
        verb, {"--cacert", "--cert", "--key", "--prefix", "--allow-damage", "--repeat-locks"},
        " needs --endpoints");
  if (verb.count("--node") + verb.count("--client") > 0)
    return misplaced(verb, {"--node", "--client"}, " does not go with --endpoints");
  if (verb.count("--api") > 0 && run.api != "etcd") return "--endpoints works only with --api etcd";
  if (run.target == "all")
    return "--target all does not go with --endpoints; let your --fault hit all";
  if (typed.files.cert_file.empty() != typed.files.key_file.empty())
    return "--cert and --key need each other";
  // Each connection would ask for the passphrase.
  if (const auto key = lab::read_file(typed.files.key_file);
      key && key->find("ENCRYPTED") != std::string::npos)
    return "--key has a passphrase; `openssl pkey` writes a copy without one";
  for (const std::string& word : base::split_list(typed.list)) {
    const auto address = net::parse_typed_address(word, true);
    if (!address) return "--endpoints: " + address.status().detail();
    etcd::source::Endpoint endpoint = typed.files;
    endpoint.host = address->host;
    endpoint.port = address->port;
    endpoint.tls = base::lower_case(word).starts_with("https://") || !endpoint.ca_file.empty() ||
                   !endpoint.cert_file.empty();
    if (std::ranges::count(to.endpoints, endpoint.address(), &etcd::source::Endpoint::address) > 0)
      return "--endpoints names " + endpoint.address() + " twice";
    to.endpoints.push_back(std::move(endpoint));
  }
  if (to.endpoints.empty()) return "--endpoints is empty";
  run.api = "etcd";
  run.nodes = static_cast<std::uint32_t>(to.endpoints.size());
  return misplaced(
      verb, {"--nodes", "--nemesis", "--secure", "--ports", "--server", "--old-server"},
      " is for a cluster that the run starts; with --endpoints, see --fault and --cacert");
}

/// Returns what is wrong, if anything.
std::string read_own_store(const CLI::App& verb, RunArguments& run) {
  for (const auto& [flag, line] : {std::pair{"--node", run.node}, {"--client", run.client}}) {
    if (verb.count(flag) > 0 && line.find_first_not_of("0123456789 ") == std::string::npos)
      return std::string(flag) + " takes a shell command; " + flag + "s says how many there are";
  }
  if (run.node.empty() && verb.count("--setup") > 0) return "--setup needs --node";
  if (run.starts_holdfast() && run.nodes != 3 && run.nodes != 5)
    return "--nodes: a cluster of Holdfast has 3 or 5";
  if (!run.has_own_store()) return "";
  if (run.client.empty() && run.command.empty())
    return run.node.empty() ? "--fault needs --endpoints, --client or `-- COMMAND`"
                            : "--node needs --client or `-- COMMAND`, to make the calls";
  if (!run.client.empty() && !run.command.empty()) return "give --client or `-- COMMAND`, not both";
  if (run.node.empty() && verb.count("--nemesis") > 0)
    return "--nemesis needs --node; for a store that you start, see --fault";
  if (run.target == "mixed") run.target = "random";
  if (run.target != "random" && (run.target != "all" || run.node.empty()))
    return "--target " + run.target + " does not go with this store, whose victims are drawn";
  return misplaced(verb,
                   {"--api", "--serializable-reads", "--watchers", "--no-retries", "--secure",
                    "--ports", "--server", "--old-server"},
                   " is for Holdfast and etcd, and does not go with your own store");
}

/// Takes `-- COMMAND…` off the words of `run`. Returns how many are left.
int take_command(int argc, char** argv, RunArguments& run) {
  if (argc < 2 || std::string_view(argv[1]) != "run") return argc;
  const auto own = static_cast<int>(std::find(argv, argv + argc, std::string_view("--")) - argv);
  if (own < argc) run.command.assign(argv + own + 1, argv + argc);
  for (int i = 2; i < argc; ++i) {
    const std::string_view word = argv[i], flag = word.substr(0, word.find('='));
    if (i > own || (flag != "--out" && flag != "--seed" && flag != "--runs")) {
      run.typed += " " + base::shell_word(word);
    } else if (flag == word) {
      ++i;
    }
  }
  return own;
}

std::string read_command(const CLI::App& verb, RunArguments& run) {
  if (run.command.empty()) return "a command must follow --";
  run.workload = "command";
  return misplaced(verb,
                   {"--workload", "--rate", "--clients", "--watchers", "--keys",
                    "--operations-a-key", "--no-retries", "--serializable-reads"},
                   " does not go with a command, which makes its own calls");
}

/// A value as JSON or EDN writes it. Anything else is a string, whose quotes the shell has taken.
Value value_of_word(const std::string& word) {
  if (auto json = from_json(word); json.is_ok()) return std::move(json).value();
  EdnReader reader(word);
  auto edn = reader.next();
  const bool whole = edn.is_ok() && !reader.more();
  const bool symbol = whole && edn->kind == Value::Kind::kWord && !word.starts_with(':');
  return whole && !symbol ? std::move(edn).value() : Value::text_of(word);
}

constexpr char kCheckNotes[] =
    R"(FILE has one map after the other, or one array of them. A history that was not understood, or not
read to its end, is never valid. Lines that begin with `note:` name what was left out.

Values, keys and processes may be of any type, and 1, 1.0 and "1" differ. In registers, nil and
-1 mean "absent". A history that is valid only if a written -1 equals its nil is unknown.
A transaction needs no `f`, as in Elle's examples.

A key stands in a field `key`, or in the value as [key value]. The reads show which is meant.
--keys says it, also for the values of acquire and release. A file has at most one set, so make
one file for each key. Counters and sets with [key value] are refused if reads name the keys.
If one read returns all keys as pairs, the file is judged as a set of pairs.

A read of nil means "absent" or, as in Knossos, "anything". If the verdict depends on that, it
is unknown until --nil-reads decides. If all calls are transactions, it means "absent".

Refused, with the line: an unknown `f`, a missing `value`, a field twice, a completion that
differs from its invocation, zero bytes, and truncated EDN.
Unknown: truncated JSON, a history of Holdfast that lacks events, a key that is used as two
kinds of object, and a history that is valid in the order of its lines but not of its times.

A file without an enclosing array looks whole if it is cut between two events. A call that is
open there counts as one of unknown outcome, with a note, so the history can be valid.)";

void add_check(CLI::App& app, Arguments& to) {
  CheckArguments& check = to.check;
  auto* verb = app.add_subcommand("check", "judges recorded histories, JSON lines or EDN");
  verb->callback([&to] { to.verb = Verb::kCheck; });
  verb->add_option("FILE", check.files,
                   "history.jsonl of a run, or JSON or EDN of another program; - is stdin")
      ->required();
  verb->add_option_function<std::string>(
      "--initial", [&check](const std::string& word) { check.initial = value_of_word(word); },
      "what a register holds at first, as JSON or EDN (default: nothing)");
  verb->add_option_function<std::string>(
          "--keys", [&check](const std::string& word) { check.keyed = word == "yes"; },
          "whether values are [key value] (default: yes, if reads begin with [key nil])")
      ->check(CLI::IsMember({"yes", "no"}));
  verb->add_option_function<std::string>(
          "--nil-reads",
          [&check](const std::string& word) { check.nil_is_absent = word == "absent"; },
          "what a read of nil has seen (default: unknown, if it matters; anything, if --initial is "
          "not nil)")
      ->check(CLI::IsMember({"absent", "anything"}));
  add_model(*verb, check.model);
  add_allow(*verb, check.allowed);
  verb->add_flag("--json", check.as_json, "print one line of JSON for each file");
  add_releases(*verb, check.releases);
  add_ignore_tokens(*verb, check.ignores_tokens);
  verb->add_option("--seconds", check.seconds_max, "how long each search may take (default 60)");
  verb->add_option(
      "--states", check.states_max,
      "how many states each search may visit (default 16000000, which take up to 768 MiB)");
  verb->add_option("--html", check.html, "draw the history and its verdict into this page");
  verb->add_flag("--expect", check.expect,
                 "a file in a folder `good` must be valid, one in `bad` invalid");
  verb->footer(kCheckNotes);
}

void add_suite(CLI::App& app, Arguments& to) {
  SuiteArguments& suite = to.suite;
  auto* verb = app.add_subcommand("suite", "many runs, and an index of them");
  verb->callback([&to] { to.verb = Verb::kSuite; });
  verb->add_option("NAME", suite.name, "ci or nightly")
      ->required()
      ->check(CLI::IsMember({"ci", "nightly"}));
  verb->add_option("--out", suite.out, "a folder (default: runs/NAME)");
  verb->add_flag("--resume", suite.resume, "leave out the cells that have a result in that folder");
  verb->add_option("--only", suite.only, "these cells, as `list` names them");
  verb->add_option("--jobs", suite.jobs, "runs at a time (default 1)")->check(CLI::Range(1, 16));
  verb->add_option("--server", suite.server, "holdfastd (default: the one beside this program)");
  verb->add_option("--seed", suite.seed, "decides all plans (default 1)");
  verb->add_flag("--secure", suite.secure, "make certificates for all, and use TLS everywhere");
  verb->add_option("--time-scale", suite.time_scale, "stretches every time, for slow builds")
      ->check(CLI::Range(1, 100));
}

void add_generate(CLI::App& app, Arguments& to) {
  GenerateArguments& how = to.generate;
  auto* verb =
      app.add_subcommand("generate", "write a history of registers to stdout, with --lies errors");
  verb->callback([&to] { to.verb = Verb::kGenerate; });
  verb->add_option("--operations", how.operations, "(default 1000)");
  verb->add_option("--clients", how.clients, "(default 8)")->check(CLI::Range(1, 1000));
  verb->add_option("--keys", how.keys, "(default 1)")->check(CLI::Range(1, 1'000'000));
  verb->add_option("--unknown", how.unknown_permille,
                   "how many of a thousand writes have an unknown end")
      ->check(CLI::Range(0, 1000));
  verb->add_option("--lies", how.lies, "how many reads return an old value");
  verb->add_option("--seed", how.seed, "decides the history");
  verb->add_flag("--repeated-values", how.repeated_values, "five values instead of unique ones");
}

bool read_range(const std::string& text, lab::PortRange& range) {
  unsigned lowest = 0, highest = 0;
  char more = 0;
  if (std::sscanf(text.c_str(), "%5u-%5u%c", &lowest, &highest, &more) != 2) return false;
  if (lowest < 1024 || highest > 65535 || lowest >= highest) return false;
  range.lowest = static_cast<std::uint16_t>(lowest);
  range.highest = static_cast<std::uint16_t>(highest);
  return true;
}

/// Lets the number of a flag also be a duration, such as 2m. The flag counts in `unit_ms`.
void allow_duration(CLI::Option& option, std::uint64_t unit_ms) {
  option.transform([unit_ms](const std::string& typed) {
    if (typed.find_first_not_of("0123456789.") == std::string::npos) return typed;
    const auto ms = base::parse_age_ms(typed);
    return ms.is_ok() ? std::to_string((ms.value() + unit_ms - 1) / unit_ms) : typed;
  });
}

/// Makes CLI11 read flags as people type them.
void tidy_flags(CLI::App& app, int argc, char** argv) {
  for (CLI::App* verb : app.get_subcommands([](CLI::App*) { return true; })) {
    for (CLI::Option* option : verb->get_options()) {
      if (option->get_type_name().starts_with("UINT"))
        option->transform(CLI::Validator(base::tidy_unsigned, ""));
    }
  }
  allow_duration(*app.get_subcommand("run")->get_option("--bound-ms"), 1);
  allow_duration(*app.get_subcommand("check")->get_option("--seconds"), 1000);
  // If the name of the suite is still to come, --only must not take it for a cell.
  for (int i = 1; i < argc; ++i) {
    const std::string_view word = argv[i];
    if (word == "ci" || word == "nightly") return;
    if (word.starts_with("--only") && i + 2 < argc) {
      const std::string_view next = argv[word == "--only" ? i + 2 : i + 1];
      app.get_subcommand("suite")->get_option("--only")->allow_extra_args(next != "ci" &&
                                                                          next != "nightly");
    }
  }
}

}  // namespace

Parsed parse_arguments(int argc, char** argv) {
  Arguments arguments;
  Parsed parsed;
  CLI::App app("Jepsen-style tests of Holdfast, etcd, or your own store.", "holdfast-jepsen");
  base::use_plain_help(app);
  app.set_version_flag("--version", "holdfast-jepsen " HOLDFAST_VERSION, "print the version");
  app.require_subcommand(1);
  app.footer("Exit codes: 0 valid; 1 not valid, or nothing was tested; 2 usage.");
  std::string duration, ports;
  TypedEndpoints endpoints;
  CLI::App& run =
      *app.add_subcommand("run", "one cluster, one workload, one nemesis, judged at the end");
  run.callback([&arguments] { arguments.verb = Verb::kRun; })->footer(kRunNotes);
  add_plan_flags(run, arguments.run, duration);
  add_store_flags(run, arguments.run, endpoints);
  add_load_flags(run, arguments.run);
  add_maintainer_flags(run, arguments.run, ports);
  const int own_words = take_command(argc, argv, arguments.run);
  add_check(app, arguments);
  add_suite(app, arguments);
  auto* report = app.add_subcommand("report", "checks a run again and writes its page anew");
  report->callback([&arguments] { arguments.verb = Verb::kReport; });
  report->add_option("DIR", arguments.folder, "of a run or a suite")->required();
  auto* list =
      app.add_subcommand("list", "workloads, nemeses, anomalies and the cells of the suites");
  list->callback([&arguments] { arguments.verb = Verb::kList; });
  add_generate(app, arguments);
  tidy_flags(app, argc, argv);
  const auto refuse = [&](const std::string& why) {
    parsed.text = "holdfast-jepsen: " + why + "\n" + base::usage_hint(app);
    parsed.exit_code = kExitUsage;
  };
  try {
    base::parse_words(app, own_words, argv);
  } catch (const CLI::CallForHelp&) {
    parsed.text = app.help();
    return parsed;
  } catch (const CLI::CallForVersion& version) {
    parsed.text = std::string(version.what()) + "\n";
    return parsed;
  } catch (const CLI::ParseError& error) {
    refuse(error.what());
    return parsed;
  }
  if (!duration.empty()) {
    const auto ms = base::parse_duration_ms(duration);
    if (!ms.is_ok()) {
      refuse("--duration: " + ms.status().detail());
      return parsed;
    }
    arguments.run.duration_ms = ms.value();
  }
  if (!ports.empty() && !read_range(ports, arguments.run.ports)) {
    refuse("--ports: two numbers are wanted, as in 12000-12999, and not \"" + ports + "\"");
    return parsed;
  }
  std::ranges::replace(arguments.run.nemesis, ',', '+');
  std::string wrong = read_external(run, endpoints, arguments.run);
  if (wrong.empty() && own_words < argc) wrong = read_command(run, arguments.run);
  if (wrong.empty()) wrong = read_own_store(run, arguments.run);
  if (!wrong.empty()) {
    refuse(wrong);
    return parsed;
  }
  parsed.arguments = std::move(arguments);
  return parsed;
}

}  // namespace jepsen

#include "server/offline/offline.h"

#include <kj/encoding.h>
#include <unistd.h>

#include <cstdio>
#include <string>
#include <string_view>
#include <utility>

#include "base/clock.h"
#include "base/duration.h"
#include "base/natural_order.h"
#include "base/size.h"
#include "base/text.h"
#include "server/offline/audit.h"
#include "server/offline/command.h"
#include "server/offline/living_members.h"
#include "server/offline/recovery.h"
#include "server/offline/restore.h"
#include "server/offline/snapshot_export.h"
#include "server/process/config_file.h"
#include "server/process/fence_file.h"
#include "server/process/log_sink.h"
#include "server/process/option_table.h"
#include "server/replica/cluster_id.h"
#include "storage/directory/scratch_copy.h"
#include "storage/format1/conversion.h"
#include "storage/format1/original.h"
#include "storage/snapshot/snapshot_file.h"

namespace server {
namespace {

using base::Status;
using Getenv = std::function<const char*(const char*)>;

constexpr const char* kGenerationHelp =
    "the number of the new generation (default: the next one). If members of an earlier attempt\n"
    "may still run, choose one above theirs, so that they stop";

// ---- snapshot status ----

ordered_json json_of(const storage::SnapshotFileSummary& summary) {
  const kv::Position& position = summary.header.position;
  return {{"cluster", base::to_hex(cluster_of(summary.header).value)},
          {"member", base::to_hex(summary.header.member.value)},
          {"saved_ms", summary.header.created_ms},
          {"generation", position.generation},
          {"index", position.applied.value},
          {"term", position.term.value},
          {"revision", position.revision.value},
          {"keys", summary.keys},
          {"events", summary.events},
          {"sessions", summary.sessions},
          {"digest", base::to_hex(position.digest)},
          {"bytes", summary.bytes}};
}

std::string members_of(const kv::Position& position) {
  const auto configuration = raft::decode_configuration(position.configuration);
  std::string names;
  if (!configuration) return names;
  for (const raft::Member& voter : configuration->voters) names += " " + voter.name;
  for (const raft::Member& learner : configuration->learners) {
    names += " " + learner.name + " (learner)";
  }
  return names;
}

std::string simple_of(const storage::SnapshotFileSummary& summary) {
  const kv::Position& position = summary.header.position;
  std::string text = "whole: every checksum holds\n";
  const auto add = [&text](std::string name, const std::string& value) {
    name.resize(12, ' ');
    text += name + value + "\n";
  };
  add("saved", base::format_moment(summary.header.created_ms) + " by member " +
                   base::to_hex(summary.header.member.value));
  add("cluster", base::to_hex(cluster_of(summary.header).value));
  add("generation", std::to_string(position.generation));
  add("index", std::to_string(position.applied.value));
  add("term", std::to_string(position.term.value));
  add("revision", std::to_string(position.revision.value));
  add("keys", std::to_string(summary.keys));
  add("sessions", std::to_string(summary.sessions));
  add("bytes", std::to_string(summary.bytes));
  if (const std::string members = members_of(position); !members.empty()) {
    add("members", base::printable(members.substr(1)));
  }
  return text;
}

int snapshot_status(int argc, const char* const* argv) {
  std::string file;
  OfflineCommandLine line("holdfast snapshot status",
                          "Checks a snapshot file and says what it holds.");
  line.app().add_option("FILE", file, "the file; -: standard input")->required();
  if (const auto ended = line.parse(argc, argv)) return *ended;
  auto summary = storage::summarize_snapshot_file(file == "-" ? "/dev/stdin" : file);
  if (!summary) return fail(line.json(), "snapshot status", summary.status());
  return print(line.json() ? text_of(json_of(summary.value())) : simple_of(summary.value()));
}

// ---- export --snapshot ----

int snapshot_export(int argc, const char* const* argv) {
  std::string file, encoded;
  OfflineCommandLine line("holdfastd snapshot export",
                          "Carries out `holdfast export --snapshot FILE`.");
  line.app().add_option("FILE", file, "the file; -: standard input")->required();
  // An argument cannot hold a zero byte, and a key can.
  line.app().add_option("--prefix-base64", encoded, "only keys that begin with this");
  if (const auto ended = line.parse(argc, argv)) return *ended;
  const auto prefix = kj::decodeBase64(kj::arrayPtr(encoded.data(), encoded.size()));
  if (prefix.hadErrors) return line.refuse("--prefix-base64: this is no base64");
  const Status status =
      export_snapshot(file == "-" ? "/dev/stdin" : file, std::string(prefix.begin(), prefix.end()),
                      stdout, line.json() ? nullptr : stderr);
  return status.is_ok() ? 0 : fail(line.json(), "export", status);
}

// ---- snapshot restore ----

ordered_json json_of(const Restored& restored, const RestoreOptions& options) {
  if (restored.filled != options.name) {
    return {{"data_dir", options.data_dir},
            {"filled", restored.filled},
            {"member", base::to_hex(restored.member.value)}};
  }
  return {{"data_dir", options.data_dir},
          {"filled", restored.filled},
          {"cluster", base::to_hex(restored.cluster.value)},
          {"member", base::to_hex(restored.member.value)},
          {"generation", restored.position.generation},
          {"index", restored.position.applied.value},
          {"term", restored.position.term.value},
          {"revision", restored.position.revision.value}};
}

int print_restored(const Restored& restored, const RestoreOptions& options, bool json) {
  std::fputs(base::printable_lines(restored.audit).c_str(), stderr);
  if (!restored.set_aside.empty()) {
    std::fprintf(stderr, "the directory held a member that was never in use. It is now in %s\n",
                 base::printable(restored.set_aside).c_str());
  }
  if (json) {
    std::fputs("the new cluster has a new id: change each cluster-id of members and clients\n",
               stderr);
    return print(text_of(json_of(restored, options)));
  }
  const std::string next =
      "start holdfastd on it, with the same --name, --cluster-token and --initial-cluster\n";
  const std::string pins =
      "the new cluster has a new id. Change each cluster-id of members and clients to ";
  if (restored.filled == options.name) {
    return print("restored " + options.data_dir + " at " + describe(restored.position) + ": " +
                 next + pins + "this one:\ncluster-id = " + base::to_hex(restored.cluster.value) +
                 "\n");
  }
  const std::string filled = base::printable(restored.filled);
  return print("the file is whole. " + options.data_dir + " stays empty, and gets the data from " +
               filled + ". Restore that member, too. Then, for this directory, " + next + pins +
               "the one that this command prints at " + filled + "\n");
}

int snapshot_restore(int argc, const char* const* argv, const Getenv& getenv) {
  RestoreOptions options;
  std::string initial_cluster;
  OfflineCommandLine line(
      "holdfast snapshot restore",
      "Makes the data directory of one member of a new cluster from a snapshot file. Run it\n"
      "for every member of --initial-cluster with the same file; then start them all. Only the\n"
      "member whose name sorts first is filled. The others get the data from it.");
  CLI::App& app = line.app();
  app.add_option("FILE", options.file, "the file")->required();
  const std::pair<const char*, std::pair<std::string*, const char*>> texts[] = {
      {"data-dir",
       {&options.data_dir,
        "the new directory: missing, empty, or of a member that has never had data"}},
      {"name", {&options.name, "the member's name, one of --initial-cluster"}},
      {"cluster-token", {&options.cluster_token, "of the new cluster; not the old one's"}},
      {"initial-cluster", {&initial_cluster, "NAME=HOST:PEERPORT[@HOST:CLIENTPORT],… of all"}}};
  for (const auto& [name, to] : texts)
    app.add_option(std::string("--") + name, *to.first, to.second);
  const char* variable = getenv(environment_name(kConfigFile).c_str());
  std::string config_file = variable == nullptr ? "" : variable;
  app.add_option(std::string("--") + kConfigFile, config_file,
                 "the member's config file, for those of these four that are not given");
  app.add_option("--generation", options.generation, kGenerationHelp)
      ->transform(CLI::Validator(base::tidy_unsigned, ""));
  if (const auto ended = line.parse(argc, argv)) return *ended;
  std::string missing;
  for (const auto& [name, to] : texts) {
    const char* value = getenv(environment_name(name).c_str());
    if (to.first->empty() && value != nullptr) *to.first = value;
    if (to.first->empty() && !config_file.empty()) {
      auto settings = settings_of_file(config_file);
      if (!settings) return line.refuse(settings.status().detail());
      *to.first = settings.value()[name];
    }
    if (to.first->empty()) missing += (missing.empty() ? "--" : ", --") + std::string(name);
  }
  if (const std::string why = base::slips::in_path(options.data_dir); !why.empty())
    return line.refuse(environment_name("data-dir") + ": " + why);
  if (!missing.empty())
    return line.refuse(missing + ": required, with the values that the member will get");
  auto members = parse_members(initial_cluster, options.cluster_token, options.name);
  if (!members) return line.refuse("--initial-cluster: " + members.status().detail());
  options.members = std::move(members).value();
  const auto self = member_id_of(options.cluster_token, options.name);
  if (std::none_of(options.members.begin(), options.members.end(),
                   [&](const MemberConfig& each) { return each.id == self; })) {
    return line.refuse("--initial-cluster does not name '" + options.name + "' (--name)");
  }
  auto restored = restore_snapshot(options);
  if (!restored) return fail(line.json(), "snapshot restore", restored.status());
  return print_restored(restored.value(), options, line.json());
}

// ---- recover ----

constexpr const char* kConsent = "--i-accept-the-loss-of-unreplicated-writes";

ordered_json json_of(const Recovery::Result& recovered, const Survivor& survivor) {
  return {{"member", base::to_hex(survivor.identity.member.value)},
          {"name", survivor.member.name},
          {"cluster",
           base::to_hex(cluster_id_in(survivor.configuration, survivor.identity.cluster).value)},
          {"generation", recovered.position.generation},
          {"committed_index", survivor.state.applied.value},
          {"last_index", survivor.last.value},
          {"last_write_ms", survivor.last_time.milliseconds()},
          {"index", recovered.position.applied.value},
          {"term", recovered.position.term.value},
          {"revision", recovered.position.revision.value},
          {"old_directory", recovered.kept}};
}

std::string warning_of_fencing(const Survivor& survivor) {
  if (survivor.configuration.ids().size() == 1) return "";
  return "each other member stops serving once it reaches " +
         base::printable(survivor.member.name) +
         " at its stored address. Keep down those that cannot reach it: they could be a second "
         "cluster\n";
}

/// Names the members that still accept connections. Errors: kInvalidArgument if they are a majority
/// of the voters, unless `goes_on`.
Status check_living_members(const Survivor& survivor, bool goes_on) {
  const auto living = living_members(survivor);
  if (living.empty()) return Status::ok();
  std::vector<std::string> names;
  for (const auto& [id, name] : living) names.push_back(base::printable(name));
  const std::string found =
      "other members still accept connections: " + base::list_of_names(std::move(names));
  const bool is_majority = survivor.configuration.decides(
      [&](const raft::Member& voter) { return living.contains(voter.id); });
  const std::string why =
      !is_majority
          ? found
          : found +
                ". They are a majority, so the cluster may work, and a recovery would stop it " +
                "and hide its newest writes. Run `holdfast status`; `holdfast member replace` " +
                "repairs a single member. To recover all the same, stop them first, or add --force";
  if (is_majority && !goes_on) return {base::Code::kInvalidArgument, why};
  std::fprintf(stderr, "warning: %s\n", why.c_str());
  return Status::ok();
}

/// A leader writes once a second, so this is also when the survivor last heard from one.
std::string describe_last_write(const Survivor& survivor) {
  const std::uint64_t at_ms = survivor.last_time.milliseconds(), now_ms = base::wall_ms();
  if (at_ms == 0) return "not known";
  return base::format_moment(at_ms) +
         (at_ms > now_ms ? "" : ", " + base::format_duration(now_ms - at_ms, 1000) + " ago");
}

std::string simple_of(const Survivor& survivor, std::uint64_t generation) {
  return "This would make " + base::printable(survivor.member.name) +
         " the only member of generation " + std::to_string(generation) + " of its cluster.\n" +
         "  members    " + base::printable(names_of(survivor.configuration)) +
         ": the data directories of the others are refused from then on\n" +
         "  committed  up to index " + std::to_string(survivor.state.applied.value) +
         ", revision " + std::to_string(survivor.state.revision.value) + "\n" + "  kept       " +
         describe_kept(survivor) + " of its log, though perhaps never committed\n" +
         "  lost       " + describe_loss(survivor) + "\n" + "  last term  " +
         std::to_string(survivor.last_term.value) + "\n" + "  last write " +
         describe_last_write(survivor) + "\n";
}

/// A member that a newer generation has fenced must go beyond that one, to fence it in turn.
std::uint64_t newest_generation(const std::string& data_dir, const Survivor& survivor) {
  const auto fence = read_fence(data_dir + "/member");
  if (!fence || !fence.value()) return survivor.state.generation;
  std::fprintf(stderr, "warning: %s was recovered before. What was written there will be hidden\n",
               base::printable(fence.value()->by).c_str());
  return std::max(survivor.state.generation, fence.value()->generation);
}

/// Prints what a recovery would do. It works on a copy, so that nothing in `data_dir` changes.
int survey(const std::string& data_dir, std::uint64_t chosen, bool json) {
  auto copy = storage::ScratchCopy::make(data_dir);
  if (!copy) return fail(json, "recover", copy.status());
  auto recovery = Recovery::open(copy->path());
  if (!recovery) {
    // The error names the copy, which the user does not know. Name the user's directory instead.
    std::string why = recovery.status().detail();
    for (std::size_t at = 0; (at = why.find(copy->path(), at)) != std::string::npos;)
      why.replace(at, copy->path().size(), data_dir);
    return fail(json, "recover", {recovery.status().code(), why});
  }
  const Survivor& survivor = recovery.value()->survivor();
  const auto generation = choose_generation(chosen, newest_generation(data_dir, survivor));
  if (!generation) return fail(json, "recover", generation.status());
  (void)check_living_members(survivor, true);
  return print(simple_of(survivor, generation.value()) + warning_of_fencing(survivor));
}

/// Recovery::open() converts a directory of format 1, so a wrong generation must be found before.
base::Status check_before_conversion(const std::string& data_dir, std::uint64_t chosen) {
  if (!storage::format1::needs_conversion({data_dir, {}, {}})) return base::Status::ok();
  const auto original = storage::format1::Original::open(data_dir + "/member");
  if (!original) return base::Status::ok();  // the conversion reports it, with advice
  return choose_generation(chosen, original.value()->position().generation).status();
}

int carry_out(const std::string& data_dir, const std::string& reason, std::uint64_t chosen,
              bool is_forced, bool json) {
  if (const auto status = check_before_conversion(data_dir, chosen); !status.is_ok())
    return fail(json, "recover", status);
  auto recovery = Recovery::open(data_dir);
  if (!recovery) return fail(json, "recover", recovery.status());
  const Survivor survivor = recovery.value()->survivor();
  const auto generation = choose_generation(chosen, newest_generation(data_dir, survivor));
  if (!generation) return fail(json, "recover", generation.status());
  if (const Status status = check_living_members(survivor, is_forced); !status.is_ok())
    return fail(json, "recover", status);
  LogSink lines({.node = survivor.member.name});
  auto recovered = recovery.value()->run(reason, generation.value());
  lines.write(LogLevel::kInfo, LogSink::kAudit,
              {{"user", "uid " + std::to_string(::getuid())},
               {"from", std::string("this machine")},
               {"what", "recover " + data_dir + ": " + reason},
               {"outcome", std::string(base::traits(recovered.status().code()).name)}});
  if (!recovered) return fail(json, "recover", recovered.status());
  lines.write(LogLevel::kWarn, "recovered from the loss of a quorum",
              {{"path", data_dir},
               {"generation", recovered->position.generation},
               {"committed", survivor.state.applied.value},
               {"last", survivor.last.value},
               {"lost", describe_loss(survivor)},
               {"reason", reason}});
  if (json) return print(text_of(json_of(recovered.value(), survivor)));
  return print(recovered->audit + "last write: " + describe_last_write(survivor) + "\n" +
               base::printable(survivor.member.name) +
               " is the only member now: start holdfastd on it as before, then take the others "
               "back by\n`holdfast member add`, each with an empty data directory.\n" +
               warning_of_fencing(survivor));
}

int recover(int argc, const char* const* argv) {
  std::string data_dir, reason;
  std::uint64_t generation = 0;
  bool consent = false, is_forced = false;
  OfflineCommandLine line(
      "holdfast recover",
      "After a quorum was lost for good: one survivor goes on alone, in a new generation.\n"
      "holdfastd must not run on it. Choose the survivor whose log reaches furthest.\n"
      "Without consent it changes nothing, and says what would be kept and what may be lost.");
  line.app().add_option("--data-dir", data_dir, "the survivor's data directory")->required();
  line.app().add_option("--reason", reason, "why, for the record; required with consent");
  line.app()
      .add_option("--generation", generation, kGenerationHelp)
      ->transform(CLI::Validator(base::tidy_unsigned, ""));
  line.app().add_flag(kConsent, consent, "do it");
  line.app().add_flag("--force", is_forced,
                      "even if a majority of the old voters accepts connections");
  if (const auto ended = line.parse(argc, argv)) return *ended;
  if (consent && reason.empty()) return line.refuse("--reason is required: it is written down");
  if (!consent) {
    if (const int exit_code = survey(data_dir, generation, line.json()); exit_code != 0)
      return exit_code;
    return fail(line.json(), "recover",
                {base::Code::kInvalidArgument,
                 std::string("nothing was changed: it is done only with --reason and ") + kConsent},
                kExitUsage);
  }
  const int exit_code = carry_out(data_dir, reason, generation, is_forced, line.json());
  // If root ran this command, the service's user could not open the files that it has written. So
  // they are given to the owner of the directory, also after a failure.
  const Status status = storage::match_owner(data_dir);
  return status.is_ok() ? exit_code : fail(line.json(), "recover", status, 1, exit_code == 0);
}

}  // namespace

std::optional<int> run_offline(int argc, const char* const* argv, const Getenv& getenv) {
  const auto word = [&](int i) { return std::string_view(i < argc ? argv[i] : ""); };
  if (word(1) == "recover") return recover(argc - 1, argv + 1);
  if (word(1) != "snapshot") return std::nullopt;
  if (word(2) == "status") return snapshot_status(argc - 2, argv + 2);
  if (word(2) == "export") return snapshot_export(argc - 2, argv + 2);
  if (word(2) == "restore") return snapshot_restore(argc - 2, argv + 2, getenv);
  if (word(2) == "from-etcd") return snapshot_from_etcd(argc - 2, argv + 2);
  if (word(2) == "to-etcd") return snapshot_to_etcd(argc - 2, argv + 2);
  if (word(2) == "rewind") return snapshot_rewind(argc - 2, argv + 2);
  std::fprintf(stderr,
               "holdfastd: there are only `snapshot status`, `export`, `restore`, `from-etcd`, "
               "`to-etcd` and `rewind` here; `holdfast "
               "snapshot save` makes a snapshot\n");
  return kExitUsage;
}

}  // namespace server

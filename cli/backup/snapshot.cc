// `holdfast snapshot save`: writes a member's state to a file on this machine. (holdfastd carries
// out `snapshot status` and `restore`.)
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include "base/cause.h"
#include "base/clock.h"
#include "base/partial_file.h"
#include "base/size.h"
#include "base/text.h"
#include "base/wire_names.h"
#include "cli/backup/server_program.h"
#include "cli/command/ask_members.h"
#include "cli/command/bad_argument.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "client/client.h"
#include "client/known_cluster.h"

namespace client::ctl {
namespace {

using base::Code;
using base::Result;
using base::Status;

constexpr std::uint64_t kProgressMs = 1000;
/// Far longer than any download takes. A download that makes no progress ends much earlier.
constexpr std::uint64_t kLongestMs = 30ull * 24 * 3600 * 1000;

/// The file for the snapshot, or standard output if the name is "-".
class Destination {
 public:
  explicit Destination(const std::string& path) {
    if (path != "-") file_.emplace(path);
  }

  Status open() {
    const Status status = file_ ? local(file_->open()) : Status::ok();
    if (status.is_ok()) return status;
    return {status.code(), status.detail() + "; `snapshot save -` writes to standard output"};
  }
  Status write(std::string_view bytes) {
    if (file_) return local(file_->append(bytes));
    begun_ = true;
    return std::fwrite(bytes.data(), 1, bytes.size(), stdout) == bytes.size() ? Status::ok()
                                                                              : not_written();
  }
  Status commit() {
    if (file_) return local(file_->commit());
    return std::fflush(stdout) == 0 ? Status::ok() : not_written();
  }
  /// Whether a part of a snapshot has already gone to standard output, where it cannot be taken
  /// back. Then no other member can be tried.
  bool is_spoilt() const { return begun_; }

 private:
  /// With this code the caller does not try another member, which would not help, and does not call
  /// the outcome unknown.
  static Status local(const Status& status) {
    return status.is_ok() ? status : Status(Code::kInvalidArgument, status.detail());
  }
  static Status not_written() {
    return {Code::kInvalidArgument,
            std::string("cannot write to standard output: ") + std::strerror(errno)};
  }

  std::optional<base::PartialFile> file_;
  bool begun_ = false;
};

/// Writes the bytes to the file, and reports the progress now and then if stderr is a terminal.
class Progress {
 public:
  Progress(Destination& file, std::string endpoint) : file_(file), endpoint_(std::move(endpoint)) {}

  Status write(std::string_view data) {
    if (Status status = file_.write(data); !status.is_ok()) return status;
    bytes_ += data.size();
    if (const std::uint64_t now_ms = base::boot_ms();
        now_ms >= next_ms_ && isatty(STDERR_FILENO) != 0) {
      next_ms_ = now_ms + kProgressMs;
      std::fprintf(stderr, "holdfast: snapshot save: %s from %s\n",
                   base::format_mebibytes(bytes_).c_str(), endpoint_.c_str());
    }
    return Status::ok();
  }
  std::uint64_t bytes() const { return bytes_; }

 private:
  Destination& file_;
  const std::string endpoint_;
  std::uint64_t bytes_ = 0;
  std::uint64_t next_ms_ = base::boot_ms() + kProgressMs;
};

struct Saved {
  Header header;
  std::string endpoint;
  std::uint64_t bytes = 0;
};

bool is_outside_cluster(const Result<MemberStatus>& status) {
  return status.is_ok() && std::ranges::any_of(status->conditions, [&](const Condition& each) {
           return each.kind == base::kind::kNoMember && each.member == status->name;
         });
}

/// After a restore, the abandoned cluster may answer among the endpoints. Returns the endpoints of
/// the one to save. That must answer at most of the endpoints, and no other may have a leader.
Result<std::vector<std::string>> endpoints_of_one_cluster(std::vector<std::string> endpoints,
                                                          const Answers& statuses) {
  struct Cluster {
    bool has_leader = false;
    std::size_t size = 0;
    std::string endpoints;
  };
  std::map<base::ClusterId, Cluster> clusters;
  for (const auto& [endpoint, status] : statuses) {
    if (!status.is_ok() || !status->header.cluster) continue;
    Cluster& cluster = clusters[status->header.cluster];
    cluster.has_leader |= status->leads() || status->leader;
    cluster.endpoints += (cluster.size++ == 0 ? "" : ",") + endpoint;
  }
  if (clusters.size() < 2) return endpoints;
  const auto chosen =
      std::ranges::max_element(clusters, {}, [](const auto& each) { return each.second.size; });
  const auto name = [](const auto& each) {
    return "cluster " + base::to_hex(each.first.value) + " at " + each.second.endpoints +
           (each.second.has_leader ? "" : ", without a leader");
  };
  for (const auto& other : clusters) {
    if (other.first == chosen->first) continue;
    if (other.second.has_leader || 2 * chosen->second.size <= statuses.size()) {
      return Status(Code::kWrongCluster,
                    "two clusters answer: " + name(*chosen) + ", and " + name(other) +
                        ". Nothing was saved. Give --endpoints with the addresses of one of them");
    }
    note("snapshot save: warning: " + name(other) + ", also answers. This saves " + name(*chosen));
  }
  std::erase_if(endpoints, [&](const std::string& endpoint) {
    const auto& status = statuses.at(endpoint);
    return !status.is_ok() || status->header.cluster != chosen->first;
  });
  return endpoints;
}

Status check_pin(const Header& header, const Options& options) {
  if (!options.cluster || header.cluster == options.cluster) return {};
  return {Code::kWrongCluster, "it " + options.known->why_stranger(header.cluster)};
}

/// Those of --cluster-id.
Result<std::vector<std::string>> endpoints_of_pin(const Options& options, const Answers& statuses) {
  Status refusal;
  std::vector<std::string> endpoints = options.endpoints;
  std::erase_if(endpoints, [&](const std::string& endpoint) {
    const auto& status = statuses.at(endpoint);
    if (!status.is_ok() || !status->header.cluster || status->header.cluster == options.cluster)
      return false;
    refusal = {Code::kWrongCluster, endpoint + " " +
                                        options.known->why_stranger(status->header.cluster) +
                                        ". Nothing was saved"};
    return true;
  });
  const auto has_data = [&](const std::string& endpoint) {
    return statuses.at(endpoint).is_ok() && statuses.at(endpoint)->header.cluster;
  };
  if (!refusal.is_ok() && std::ranges::none_of(endpoints, has_data)) return refusal;
  return endpoints;
}

/// After a recovery, the abandoned members may still answer.
Status check_generation(const Header& header, const Answers& statuses) {
  for (const auto& [endpoint, status] : statuses) {
    if (!status.is_ok() || !is_superseded(header, status->header)) continue;
    return {Code::kUnavailable, "it has an older generation than " + endpoint +
                                    ". To save it anyway, give no other endpoint"};
  }
  return {};
}

/// The ready members of the newest generation come first.
std::vector<std::string> best_first(std::vector<std::string> endpoints, const Answers& statuses) {
  std::ranges::stable_partition(endpoints, [&](const std::string& endpoint) {
    const auto& status = statuses.at(endpoint);
    return status.is_ok() && status->ready && check_generation(status->header, statuses).is_ok();
  });
  return endpoints;
}

/// No leader comes to a process that is no member, and a recovery would make it a second cluster.
void warn_of_missing_writes(const Header& header, const Result<MemberStatus>& status) {
  if (!header.lacks_writes || !is_outside_cluster(status))
    return warn_of_old_state("snapshot save", header);
  note(
      "snapshot save: warning: the member's log has more writes than this file, and they may have "
      "been acknowledged. Keep its data directory. To save them, follow \"A restore drill\" in the "
      "runbook with a copy of it");
}

Result<Saved> fetch(net::Loop& loop, const Global& global, Consistency consistency,
                    const std::string& endpoint, const Answers& statuses, Destination& file) {
  if (const auto& status = statuses.at(endpoint);
      statuses.size() > 1 &&
      (is_outside_cluster(status) || (status.is_ok() && !status->header.cluster && status->leader)))
    return Status(Code::kUnavailable, endpoint + ": " + status->reason);
  if (Status status = file.open(); !status.is_ok()) return status;
  auto progress = std::make_shared<Progress>(file, endpoint);
  SnapshotRequest request;
  request.consistency = consistency;
  request.timeout_ms = global.client.timeout_ms;
  request.identity = global.client.identity;
  request.write = [progress](std::string_view data) { return progress->write(data); };
  request.check = [&](const Header& header) {
    const Status pin = check_pin(header, global.client);
    return pin.is_ok() ? check_generation(header, statuses) : pin;
  };
  const Result<Header> result = loop.wait_for(snapshot(loop, endpoint, std::move(request)),
                                              kLongestMs, Status(Code::kUnavailable, "no answer"));
  if (!result.is_ok()) return result.status();
  return Saved{result.value(), endpoint, progress->bytes()};
}

/// Fetches the snapshot from the first endpoint that can give one.
Result<Saved> fetch_from_any(net::Loop& loop, const Global& global, Consistency consistency,
                             const Answers& statuses, Destination& file) {
  const auto endpoints = global.client.cluster
                             ? endpoints_of_pin(global.client, statuses)
                             : endpoints_of_one_cluster(global.client.endpoints, statuses);
  if (!endpoints.is_ok()) return endpoints.status();
  // Only a failure for which another member may help comes to a second turn of the loop. So this
  // code means that nobody was asked yet.
  Status failure(Code::kInvalidArgument, "no endpoint given");
  for (const std::string& endpoint : best_first(endpoints.value(), statuses)) {
    if (failure.code() != Code::kInvalidArgument) {
      note("snapshot save: " + base::cause_of(failure) + "; trying " + endpoint);
    }
    auto saved = fetch(loop, global, consistency, endpoint, statuses, file);
    if (saved.is_ok() || !saved.status().retryable() || file.is_spoilt()) return saved;
    failure = saved.status();
  }
  return failure;
}

std::string simple_saved(const Saved& saved, const std::string& path) {
  return "saved " + base::printable(path) + ": revision " +
         std::to_string(saved.header.revision.value) + ", index " +
         std::to_string(saved.header.applied.value) + ", " + base::format_mebibytes(saved.bytes) +
         " from " + saved.endpoint + "\n";
}

std::string json_saved(const Saved& saved, const std::string& path) {
  const nlohmann::ordered_json json = {{"file", path},
                                       {"endpoint", saved.endpoint},
                                       {"cluster", base::to_hex(saved.header.cluster.value)},
                                       {"generation", saved.header.generation},
                                       {"revision", saved.header.revision.value},
                                       {"index", saved.header.applied.value},
                                       {"bytes", saved.bytes}};
  return json_line(json);
}

class SnapshotSaveVerb final : public Verb {
 public:
  explicit SnapshotSaveVerb(CLI::App& app) {
    app.add_option("FILE", path_,
                   "written as FILE.partial, renamed once it is whole; -: standard output")
        ->required();
    add_consistency(app, consistency_,
                    "l: with all that was acknowledged (default); s: what the member has, which "
                    "needs no leader");
  }

  int run(const Global& global) override {
    const Format format = global.format;
    const bool piped = path_ == "-";
    if (piped && isatty(STDOUT_FILENO) != 0) {
      return fail_with(kExitUsage, "snapshot save",
                       bad("standard output is a terminal; name a file, or send "
                           "the output to one"),
                       global.format);
    }
    Destination file(path_);
    net::Loop loop;
    const Answers statuses =
        ask_endpoints(loop, global.client.endpoints,
                      std::min(global.client.timeout_ms, 5 * member_timeout_ms(global.client)));
    const auto saved = fetch_from_any(loop, global, consistency_, statuses, file);
    if (!saved.is_ok()) {
      const int exit_code = fail("snapshot save", saved.status(), format);
      if (!file.is_spoilt() || format == Format::kJson) return exit_code;
      return print(stderr, "what was written to standard output so far is no snapshot\n",
                   exit_code);
    }
    const Status committed = file.commit();
    if (!committed.is_ok()) return fail("snapshot save", committed, format);
    warn_of_missing_writes(saved->header, statuses.at(saved->endpoint));
    const bool json = format == Format::kJson;
    return print(piped ? stderr : stdout,
                 json ? json_saved(saved.value(), path_) : simple_saved(saved.value(), path_),
                 kExitOk);
  }

 private:
  std::string path_;
  Consistency consistency_ = Consistency::kLinearizable;
};

}  // namespace

void add_snapshot(Verbs& to) {
  using Words = std::vector<std::string>;
  Verbs snapshot = to.add_group("snapshot", "save the whole state to a file, or restore it");
  snapshot.add<SnapshotSaveVerb>("save", "fetch the state of a running member");
  snapshot.add<ServerProgramVerb>("status", "check a file and say what it holds",
                                  Words{"snapshot", "status"});
  snapshot.add<ServerProgramVerb>(
      "restore", "make the data directory of a member of a new cluster from a file",
      Words{"snapshot", "restore"});
  snapshot.add<ServerProgramVerb>("rewind", "make a file with the keys of an earlier moment",
                                  Words{"snapshot", "rewind"});
  snapshot.add<ServerProgramVerb>("from-etcd", "make a file from a snapshot of etcd",
                                  Words{"snapshot", "from-etcd"});
  snapshot.add<ServerProgramVerb>("to-etcd", "make a snapshot of etcd from a file",
                                  Words{"snapshot", "to-etcd"});
}

}  // namespace client::ctl

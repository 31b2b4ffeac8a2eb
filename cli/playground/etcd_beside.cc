#include "cli/playground/etcd_beside.h"

#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <random>
#include <set>
#include <sstream>
#include <utility>

#include "cli/playground/etcd_connection.h"
#include "lab/ports.h"

namespace client::ctl::playground {
namespace {

constexpr std::uint32_t kAnswerMs = 300;

std::string url(std::uint16_t port) {
  return "http://127.0.0.1:" + std::to_string(port);
}

/// The term in which the member says that it leads; 0: it does not. A member whose disk hangs may
/// still say so, but in an old term.
std::uint64_t term_of_leader(const std::string& status) {
  const auto json = nlohmann::json::parse(status, nullptr, false);
  if (!json.is_object() || !json.contains("header")) return 0;
  if (json.value("leader", "") != json["header"].value("member_id", "-")) return 0;
  return std::strtoull(json.value("raftTerm", "0").c_str(), nullptr, 10);
}

}  // namespace

base::Result<std::string> find_program(const std::string& name) {
  const char* path = std::getenv("PATH");
  std::istringstream folders(path == nullptr || name.find('/') != name.npos ? "" : path);
  if (access(name.c_str(), X_OK) == 0 && name.find('/') != name.npos)
    return std::filesystem::absolute(name).string();
  for (std::string folder; std::getline(folders, folder, ':');) {
    const std::string program = folder + "/" + name;
    if (access(program.c_str(), X_OK) == 0) return program;
  }
  return base::Status(base::Code::kInvalidArgument,
                      "there is no program " + name + "; install it, or name its path");
}

base::Status may_hang_disks() {
  const auto scope = lab::read_file("/proc/sys/kernel/yama/ptrace_scope");
  const auto process = lab::read_file("/proc/self/status");
  return may_hang_disks(scope.is_ok() ? scope.value() : "", process.is_ok() ? process.value() : "");
}

base::Status may_hang_disks(const std::string& scope, const std::string& process) {
  constexpr int kNobody = 3;
  constexpr std::uint64_t kMayTrace = 1ull << 19;  // CAP_SYS_PTRACE
  constexpr char kCapabilities[] = "CapEff:";
  const int level = std::atoi(scope.c_str());
  const std::size_t at = process.find(kCapabilities);
  const std::uint64_t capabilities =
      at == process.npos
          ? 0
          : std::strtoull(process.c_str() + at + sizeof kCapabilities - 1, nullptr, 16);
  if (level == 0 || (level < kNobody && (capabilities & kMayTrace) != 0)) return {};
  return {base::Code::kInvalidArgument,
          "this kernel does not let you hang the disk of an etcd member, since "
          "kernel.yama.ptrace_scope is " +
              std::to_string(level) +
              "; `sudo sysctl kernel.yama.ptrace_scope=0` allows it until the machine restarts"};
}

base::Result<std::unique_ptr<EtcdBeside>> EtcdBeside::start(net::Loop& loop,
                                                            const std::string& etcd,
                                                            const std::string& folder,
                                                            std::size_t members) {
  auto ports = lab::free_ports(2 * members, std::random_device()());
  if (!ports.is_ok()) return ports.status();
  std::error_code error;
  std::filesystem::create_directories(folder, error);
  if (error) return base::Status(base::Code::kIo, folder + ": " + error.message());
  std::unique_ptr<EtcdBeside> made(new EtcdBeside(loop, etcd, folder, members));
  const auto middle = ports.value().begin() + static_cast<std::ptrdiff_t>(members);
  made->client_ports_.assign(ports.value().begin(), middle);
  made->peer_ports_.assign(middle, ports.value().end());
  for (std::size_t i = 0; i < members; ++i) {
    const base::Status status = made->run(i);
    if (!status.is_ok()) return status;
  }
  return made;
}

EtcdBeside::~EtcdBeside() {
  for (Member& member : members_) {
    end(member.tracer);
    end(member.process);
  }
}

void EtcdBeside::end(lab::ProcessId& process) {
  if (!process) return;
  lab::send_signal(process, SIGKILL);
  waitpid(process.pid, nullptr, 0);
  process = {};
}

base::Status EtcdBeside::run(std::size_t i) {
  std::string cluster;
  for (std::size_t each = 0; each < members_.size(); ++each)
    cluster += (each == 0 ? "e" : ",e") + std::to_string(each + 1) + "=" + url(peer_ports_[each]);
  const std::string name = "e" + std::to_string(i + 1);
  const std::string client = url(client_ports_[i]), peer = url(peer_ports_[i]);
  auto process = lab::spawn(
      {{etcd_, "--name", name, "--data-dir", folder_ + "/" + name, "--listen-client-urls", client,
        "--advertise-client-urls", client, "--listen-peer-urls", peer,
        "--initial-advertise-peer-urls", peer, "--initial-cluster", cluster, "--logger", "zap"},
       folder_ + "/" + name + ".log"});
  if (!process.is_ok()) return process.status();
  members_[i].process = process.value();
  return {};
}

std::optional<std::size_t> EtcdBeside::leader() {
  std::vector<std::uint64_t> terms(members_.size());
  std::vector<std::unique_ptr<EtcdConnection>> connections;
  auto answers = kj::heapArrayBuilder<kj::Promise<void>>(members_.size());
  for (std::size_t i = 0; i < members_.size(); ++i) {
    connections.push_back(std::make_unique<EtcdConnection>(loop_, client_ports_[i]));
    answers.add(connections[i]
                    ->post("/v3/maintenance/status", "{}", kAnswerMs)
                    .then([&terms, i](std::string&& status) { terms[i] = term_of_leader(status); },
                          [](kj::Exception&&) {}));
  }
  (void)loop_.wait(kj::joinPromises(answers.finish()), 2 * kAnswerMs);
  const auto newest = std::max_element(terms.begin(), terms.end());
  if (*newest == 0) return std::nullopt;
  return static_cast<std::size_t>(newest - terms.begin());
}

void EtcdBeside::follow(const std::vector<lab::Standing>& standing,
                        std::optional<std::size_t> leader_there) {
  std::map<std::size_t, const lab::Act*> wanted;
  for (const lab::Standing& each : standing)
    for (const char* act : {"hang-disk", "hang-volume", "kill", "kill-all", "pause"})
      if (each.act->is(act)) wanted[each.member] = each.act;
  std::erase_if(harmed_, [&](const auto& pair) {
    if (wanted.contains(pair.first)) return false;
    heal(pair.second);
    return true;
  });
  // Whoever leads has to be known before anybody is harmed.
  std::erase_if(wanted, [&](const auto& pair) { return harmed_.contains(pair.first); });
  if (wanted.empty()) return;
  const auto leader_here = leader();
  for (const auto& [there, act] : wanted) {
    std::set<std::size_t> taken;
    for (const auto& pair : harmed_) taken.insert(pair.second);
    std::size_t here = leader_here.value_or(0);
    if (there != leader_there || taken.contains(here)) {
      here = 0;
      while (taken.contains(here) || here == leader_here) ++here;
      if (here >= members_.size()) here = leader_here.value_or(0);  // nobody else is left
    }
    harmed_[there] = here;
    harm(here, *act);
  }
}

void EtcdBeside::harm(std::size_t i, const lab::Act& act) {
  Member& member = members_[i];
  if (act.is("pause")) {
    member.is_paused = lab::send_signal(member.process, SIGSTOP);
  } else if (act.is("hang-disk") || act.is("hang-volume")) {
    // Syncs wait at the door of the kernel: all of them, or only those of the log. All else in the
    // process goes on, so etcd never has the worse fault.
    const auto strace = find_program("strace");
    if (!strace.is_ok()) return;  // `up` has looked for it
    std::vector<std::string> words = {strace.value(), "-f",
                                      "-p",           std::to_string(member.process.pid),
                                      "-o",           "/dev/null",
                                      "-e",           "trace=fsync,fdatasync",
                                      "-e",           "inject=fsync,fdatasync:delay_enter=3600s"};
    std::error_code error;
    const std::string wal = folder_ + "/e" + std::to_string(i + 1) + "/member/wal";
    for (const auto& file : std::filesystem::directory_iterator(wal, error)) {
      if (act.is("hang-disk")) words.insert(words.end(), {"-P", file.path()});
    }
    auto tracer = lab::spawn({std::move(words), folder_ + "/strace.log"});
    if (tracer.is_ok()) member.tracer = tracer.value();
  } else {
    end(member.process);
  }
}

void EtcdBeside::heal(std::size_t i) {
  Member& member = members_[i];
  end(member.tracer);
  if (std::exchange(member.is_paused, false)) lab::send_signal(member.process, SIGCONT);
  if (!member.process) (void)run(i);
}

}  // namespace client::ctl::playground

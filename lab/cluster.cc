// The processes of a cluster (cluster.h). The questions to its members are in questions.cc.
#include "lab/cluster.h"

#include <linux/close_range.h>
#include <signal.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <random>
#include <span>

#include "base/check.h"
#include "base/text.h"
#include "client/certificate_files.h"
#include "net/tls.h"

namespace lab {

using base::Code;
using base::Status;

namespace {

constexpr std::uint64_t kStarvePeriodMs = 100;  // a starved member runs once in this time

std::string words_of_exit(int wait_status) {
  if (!WIFSIGNALED(wait_status)) return "exit code " + std::to_string(WEXITSTATUS(wait_status));
  const int number = WTERMSIG(wait_status);
  return "signal " + std::to_string(number) + " (" + strsignal(number) + ")";
}

std::streamoff end_of_log(const std::string& path) {
  return std::max<std::streamoff>(0, std::ifstream(path, std::ios::ate).tellg());
}

/// The last error near the end of a log, and behind the offset `from`. It may be the loader's.
std::string last_error_in(const std::string& path, std::streamoff from) {
  constexpr std::streamoff kTailBytes = 8192;
  std::ifstream log(path);
  log.seekg(std::max(from, end_of_log(path) - kTailBytes));
  std::string error;
  for (std::string line; std::getline(log, line);) {
    const std::string first = line.substr(0, line.find(' '));
    if (first.ends_with("holdfastd:") || first.starts_with(R"({"level":"error")"))
      error = line;
    else if (line.starts_with(first + " error "))
      error = line.substr(first.size() + 1);
  }
  return base::printable(error);
}

}  // namespace

base::Result<std::vector<Node>> make_nodes(std::size_t count, PortRange range, std::size_t first) {
  std::random_device device;
  const std::uint64_t seed = static_cast<std::uint64_t>(device()) << 32 | device();
  const auto ports = free_ports(4 * count, seed, range);
  if (!ports.is_ok()) return ports.status();
  std::vector<Node> nodes(count);
  for (std::size_t i = 0; i < count; ++i) {
    nodes[i].name = "n" + std::to_string(first + i);
    nodes[i].client_port = ports.value()[4 * i];
    nodes[i].peer_port = ports.value()[4 * i + 1];
    nodes[i].http_port = ports.value()[4 * i + 2];
    nodes[i].etcd_port = ports.value()[4 * i + 3];
  }
  return nodes;
}

std::string certificates_of_user(const std::string& folder) {
  return folder + "/user";
}

Status use_certificates(const std::string& folder, const std::string& cluster_token) {
  constexpr std::uint32_t kDays = 3650;
  const std::string own = folder + "/lab";
  Status status;
  if (!std::filesystem::exists(folder + "/ca.key"))
    status = client::make_authority_files(folder, cluster_token, kDays);
  for (const char* name : {"user", "lab"})
    if (status.is_ok() && !std::filesystem::exists(folder + "/" + name))
      status = client::make_certificate_files(folder, {.name = name});
  if (!status.is_ok()) return status;
  auto credentials = net::Credentials::load(own);
  if (!credentials) return credentials.status();
  net::set_process_credentials(std::move(credentials).value());
  ::setenv("HOLDFAST_CERTS", own.c_str(), 1);
  return Status::ok();
}

std::uint64_t Backoff::ended(std::uint64_t ran_ms) {
  if (ran_ms >= kSoundMs) failures_ = 0;
  const std::uint32_t before = failures_++;
  return before == 0 ? 0 : std::min(kFirstMs << std::min(before - 1, 10u), kMostMs);
}

Cluster::Cluster(std::vector<Node> nodes, ClusterOptions options, net::Loop* loop)
    : options_(std::move(options)), nodes_(std::move(nodes)), cares_(nodes_.size()) {
  run_on(loop);
}

Cluster::~Cluster() {
  kill(all());
}

void Cluster::run_on(net::Loop* loop) {
  // The timers that wake a starved member end here, so it must go on now.
  for (std::size_t i = 0; i < size(); ++i)
    if (nodes_[i].state == "starved") (void)resume(i);
  tasks_.reset();
  loop_ = loop;
  if (loop != nullptr) tasks_ = std::make_unique<kj::TaskSet>(static_cast<ErrorHandler&>(*this));
}

net::Loop& Cluster::loop() {
  CHECK(loop_ != nullptr, "the cluster has no loop");
  return *loop_;
}

/// The interface asks for this function. Timers do not fail.
void Cluster::taskFailed(kj::Exception&&) {}

// ---- Processes ----

Status Cluster::start_all() {
  for (const std::string& folder : {options_.data, options_.logs}) {
    std::error_code error;
    std::filesystem::create_directories(folder, error);
    if (error) return {Code::kIo, folder + ": " + error.message()};
  }
  Status status;
  for (std::size_t i = 0; i < size(); ++i) {
    const Status started = start(i);
    if (!started.is_ok()) status = started;
  }
  return status;
}

/// Makes the certificate of the member, if it needs one and has none.
Status Cluster::certify(std::size_t i) const {
  if (options_.certs.empty() || std::filesystem::exists(options_.certs + "/" + name(i)))
    return Status::ok();
  return client::make_certificate_files(
      options_.certs, {.is_member = true, .name = name(i), .hosts = {"127.0.0.1", "localhost"}});
}

Status Cluster::start(std::size_t i) {
  if (runs(i)) return Status::ok();
  if (const Status certified = certify(i); !certified.is_ok()) return certified;
  Node& node = nodes_[i];
  // A member that inherits our connections keeps them open after we have closed them. Then the
  // other side waits for ever.
  syscall(SYS_close_range, 3u, ~0u, CLOSE_RANGE_CLOEXEC);
  cares_[i].log_bytes = end_of_log(log_path(i));
  const auto process = spawn({arguments(i), log_path(i), true, false, options_.launcher});
  if (process.is_ok()) {
    node.process = process.value();
    node.state = "running";
    node.exit_code = -1;
    cares_[i].started_ms = now_ms();
  } else {
    node.last_exit = process.status().detail();
    node.last_error.clear();
    node.state = "crashed";
    if (options_.restarts) start_later(i, Backoff::kMostMs);
  }
  options_.on_change(node);
  return process.status();
}

void Cluster::start_later(std::size_t i, std::uint64_t ms) {
  tasks_->add(loop().timer().afterDelay(ms * kj::MILLISECONDS).then([this, i] {
    // In the meantime somebody may have started the node, or stopped it on purpose.
    if (nodes_[i].state == "crashed") (void)start(i);
  }));
}

void Cluster::ended(std::size_t i, int wait_status) {
  Node& node = nodes_[i];
  node.process = {};
  node.exit_code = WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : 128 + WTERMSIG(wait_status);
  node.last_exit = words_of_exit(wait_status);
  ++cares_[i].holds;
  const bool was_asked = node.state == "stopping";
  const bool has_failed = !was_asked && WIFEXITED(wait_status) && node.exit_code != 0;
  node.last_error = has_failed ? last_error_in(log_path(i), cares_[i].log_bytes) : "";
  node.state = was_asked ? "down" : "crashed";
  if (!was_asked && options_.restarts) {
    ++node.restarts;
    start_later(i, cares_[i].backoff.ended(now_ms() - cares_[i].started_ms));
  }
  options_.on_change(node);
}

bool Cluster::runs(std::size_t i) {
  const pid_t pid = nodes_[i].process.pid;
  int wait_status = 0;
  if (pid != 0 && waitpid(pid, &wait_status, WNOHANG) == pid) ended(i, wait_status);
  return static_cast<bool>(nodes_[i].process);
}

void Cluster::reap() {
  for (std::size_t i = 0; i < size(); ++i) (void)runs(i);
}

void Cluster::signal(std::size_t i, int number) {
  if (runs(i)) ::kill(nodes_[i].process.pid, number);
}

void Cluster::kill(const std::vector<std::size_t>& members) {
  for (const std::size_t i : members) {
    const bool is_there = runs(i);
    nodes_[i].state = is_there ? "stopping" : "down";
    if (is_there) ::kill(nodes_[i].process.pid, SIGKILL);
  }
  for (const std::size_t i : members) {
    const pid_t pid = nodes_[i].process.pid;
    if (pid == 0) continue;
    int wait_status = 0;
    while (waitpid(pid, &wait_status, 0) < 0 && errno == EINTR) {
    }
    ended(i, wait_status);
  }
}

void Cluster::stop(const std::vector<std::size_t>& members, std::uint64_t timeout_ms) {
  constexpr std::uint64_t kLookMs = 10;
  for (const std::size_t i : members) {
    ++cares_[i].holds;
    nodes_[i].state = runs(i) ? "stopping" : "down";
    signal(i, SIGTERM);
    signal(i, SIGCONT);  // a stopped process handles SIGTERM only after it goes on
  }
  const std::uint64_t end_ms = now_ms() + timeout_ms;
  const auto run = [this](std::size_t i) { return runs(i); };
  while (std::any_of(members.begin(), members.end(), run) && now_ms() < end_ms) sleep_ms(kLookMs);
  kill(members);
}

Status Cluster::hold(std::size_t i, const char* state, int number) {
  Node& node = nodes_[i];
  if (!runs(i))
    return {Code::kInvalidArgument, node.name + " does not run; `restart` starts it again"};
  ++cares_[i].holds;
  node.state = state;
  signal(i, number);
  return Status::ok();
}

Status Cluster::pause(std::size_t i) {
  return hold(i, "paused", SIGSTOP);
}
Status Cluster::resume(std::size_t i) {
  return hold(i, "running", SIGCONT);
}

Status Cluster::starve(std::size_t i, std::uint32_t percent) {
  const Status held = hold(i, "starved", SIGCONT);
  if (held.is_ok()) starve_on(i, kStarvePeriodMs * percent / 100, cares_[i].holds);
  return held;
}

/// One period: the member is stopped, and runs for `awake_ms` at the end. Then the next period
/// begins.
void Cluster::starve_on(std::size_t i, std::uint64_t awake_ms, std::uint64_t hold) {
  if (cares_[i].holds != hold) return;
  signal(i, SIGSTOP);
  tasks_->add(loop()
                  .timer()
                  .afterDelay((kStarvePeriodMs - awake_ms) * kj::MILLISECONDS)
                  .then([this, i, awake_ms, hold] {
                    if (cares_[i].holds == hold) signal(i, SIGCONT);
                    return loop().timer().afterDelay(awake_ms * kj::MILLISECONDS);
                  })
                  .then([this, i, awake_ms, hold] { starve_on(i, awake_ms, hold); }));
}

char Cluster::kernel_state(std::size_t i) {
  if (!runs(i)) return '-';
  std::ifstream file("/proc/" + std::to_string(nodes_[i].process.pid) + "/stat");
  std::string stat;
  std::getline(file, stat);
  const auto end = stat.rfind(')');  // the end of the program's name, which may hold anything
  return end == std::string::npos || end + 2 >= stat.size() ? '-' : stat[end + 2];
}

// ---- What is known without asking a member ----

std::vector<std::size_t> Cluster::all() const {
  std::vector<std::size_t> members;
  for (std::size_t i = 0; i < size(); ++i) members.push_back(i);
  return members;
}

std::vector<std::string> Cluster::names() const {
  std::vector<std::string> names;
  for (const Node& node : nodes_) names.push_back(node.name);
  return names;
}

std::vector<std::string> Cluster::endpoints() const {
  std::vector<std::string> endpoints;
  for (const Node& node : nodes_) endpoints.push_back(node.endpoint());
  return endpoints;
}

std::string Cluster::initial_cluster(std::size_t count) const {
  std::string members;
  for (const Node& node : std::span(nodes_).first(std::min(count, size())))
    members += (members.empty() ? "" : ",") + node.name + "=" + options_.peer_host + ":" +
               std::to_string(node.peer_port) + "@" + node.endpoint();
  return members;
}

std::vector<std::string> Cluster::arguments(std::size_t i) const {
  const Node& node = nodes_[i];
  std::vector<std::string> words = {options_.server,
                                    "--name",
                                    node.name,
                                    "--data-dir",
                                    data_dir(i),
                                    "--cluster-token",
                                    options_.token,
                                    "--initial-cluster",
                                    initial_cluster(node.knows),
                                    "--listen-client",
                                    node.endpoint(),
                                    "--listen-peer",
                                    node.peer_address(),
                                    "--listen-http",
                                    "127.0.0.1:" + std::to_string(node.http_port),
                                    "--allow-faults"};
  if (options_.time_scale != 1)
    words.insert(words.end(), {"--time-scale", std::to_string(options_.time_scale)});
  if (options_.etcd) words.insert(words.end(), {"--listen-etcd", node.etcd_endpoint()});
  if (!options_.certs.empty()) words.insert(words.end(), {"--certs", options_.certs});
  if (node.auto_joins) words.emplace_back("--auto-join");
  // It is always given, so that HOLDFAST_JOIN does not count.
  words.emplace_back(options_.founds_itself && !node.joins ? "--join=false" : "--join");
  if (node.is_old && options_.old_server.empty()) words.emplace_back("--max-cluster-version=1");
  if (node.is_old && !options_.old_server.empty()) words.front() = options_.old_server;
  words.insert(words.end(), options_.flags.begin(), options_.flags.end());
  return words;
}

base::Result<std::size_t> Cluster::add_node() {
  auto made = make_nodes(1, {}, size() + 1);
  if (!made.is_ok()) return made.status();
  made.value().front().joins = true;
  nodes_.push_back(std::move(made.value().front()));
  cares_.emplace_back();
  return size() - 1;
}

}  // namespace lab

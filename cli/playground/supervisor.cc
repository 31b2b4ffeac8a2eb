#include "cli/playground/supervisor.h"

#include <linux/close_range.h>
#include <signal.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <random>

#include "base/cause.h"
#include "base/clock.h"
#include "cli/playground/page_load.h"
#include "cli/playground/plan.h"
#include "cli/playground/playground.h"
#include "lab/caller.h"
#include "net/accounts.h"

namespace client::ctl::playground {
namespace {

/// How often the supervisor looks for signals, requests and nodes that have ended.
constexpr std::uint32_t kLookMs = 10;

int open_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (int signal : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals, signal);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  return signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
}

/// 0: there is no such file.
std::uint64_t inode_of(const std::string& path) {
  struct stat file = {};
  return stat(path.c_str(), &file) == 0 ? file.st_ino : 0;
}

/// Closes what the caller of `up` had open, such as its pipes and locks. Only the lock of the
/// playground stays, and the members do not inherit it.
void keep_only(unsigned lock) {
  constexpr unsigned kFirst = STDERR_FILENO + 1;
  if (lock > kFirst) syscall(SYS_close_range, kFirst, lock - 1, 0);
  syscall(SYS_close_range, std::max(lock + 1, kFirst), ~0U, 0);
  syscall(SYS_close_range, kFirst, ~0U, CLOSE_RANGE_CLOEXEC);
}

/// Root, this account, and the one that has called it through sudo.
std::string owners() {
  const char* caller = std::getenv("SUDO_UID");
  return "0," + std::to_string(::geteuid()) + (caller == nullptr ? "" : "," + std::string(caller));
}

/// Writes a line to the supervisor's log, which is its stderr.
void note(const std::string& text) {
  std::fprintf(stderr, "%s\n", text.c_str());
  std::fflush(stderr);
}

}  // namespace

lab::ClusterOptions cluster_options(const State& state) {
  lab::ClusterOptions options;
  options.server = state.server;
  options.data = state.data;
  options.logs = state.data + "/logs";
  options.token = state.token;
  options.flags = state.server_flags;
  options.time_scale = state.time_scale;
  if (state.time_scale != 1) {
    options.flags = merged_flags(state.server_flags, {"--time-scale"});
    options.flags.pop_back();  // the cluster adds it, with its value
  }
  options.restarts = true;
  options.etcd = true;
  options.certs = state.certs;
  return options;
}

Supervisor::Supervisor(State state, ControlSocket socket)
    : state_(std::move(state)),
      signals_(open_signals()),
      socket_(std::move(socket)),
      lock_file_(inode_of(state_.directory + "/lock")),
      cluster_(state_.nodes, cluster_options(state_), &loop_),
      troubles_(cluster_, std::random_device()(), state_.keep_data),
      power_(cluster_, troubles_),
      feed_(loop_, cluster_, troubles_) {
  state_.supervisor = lab::find_process(getpid()).value_or(lab::ProcessId{});
  cluster_.options().on_change = [this](const lab::Node& node) {
    note(node.name + " is " + node.state +
         (node.process ? ", pid " + std::to_string(node.process.pid) : ": " + node.last_exit));
    save();
  };
}

/// False once somebody has deleted the directory. Its path may then be that of another playground.
/// This process holds the lock file open, so no new file gets its inode.
bool Supervisor::owns_directory() const {
  return inode_of(state_.directory + "/lock") == lock_file_;
}

void Supervisor::save() {
  if (!owns_directory()) return;
  state_.nodes = cluster_.nodes();
  const auto status = write_file(state_.state_path(), to_json(state_));
  if (!status.is_ok()) note(status.to_string());
}

/// The loop calls this every few milliseconds, also while an order is carried out. So it must not
/// carry out orders itself: it only puts them into the queue.
void Supervisor::look() {
  signalfd_siginfo info{};
  while (read(signals_, &info, sizeof info) == static_cast<ssize_t>(sizeof info)) is_ending_ = true;
  if (!owns_directory()) {
    is_ending_ = true;
    cluster_.options().restarts = false;
  }
  cluster_.reap();
  feed_.turn();
  while (auto request = socket_.take()) {
    if (request->line() != "list") {
      const auto held = std::make_shared<Request>(std::move(*request));
      waiting_.push_back({held->line(), [held](const auto& answer) { held->answer(answer); }});
      continue;
    }
    state_.faults.clear();
    for (const lab::Standing& each : troubles_.standing()) {
      if (std::ranges::count(state_.faults, each.order) == 0) state_.faults.push_back(each.order);
    }
    state_.nodes = cluster_.nodes();
    std::string json = to_json(state_);
    json.pop_back();  // removes the end of the line, which answer() adds again
    request->answer(json);
  }
}

void Supervisor::run() {
  const auto started = cluster_.start_all();
  if (!started.is_ok()) note(started.to_string());
  if (!state_.etcd.empty()) {
    // Its members get new ports, and hold only the keys of the page.
    std::error_code ignored;
    if (!state_.is_users_folder) std::filesystem::remove_all(state_.data + "/etcd", ignored);
    auto etcd = EtcdBeside::start(loop_, state_.etcd, state_.data + "/etcd", cluster_.size());
    if (etcd.is_ok()) {
      etcd_ = std::move(etcd).value();
      feed_.compare_with(etcd_->ports());
    } else {
      note(etcd.status().to_string());
    }
  }
  loop_.every(kLookMs, [this] { look(); });
  while (!is_ending_) {
    troubles_.go_on();
    if (waiting_.empty()) {
      if (auto step = feed_.take_step()) {
        (void)grant(std::move(*step));  // the story tells of a failure
        save();
      }
      cluster_.sleep_ms(kLookMs);
      continue;
    }
    const Waiting next = std::move(waiting_.front());
    waiting_.pop_front();
    const auto answer = carry_out(next);
    save();
    next.answer(answer);
  }
  take_down();
}

base::Result<std::string> Supervisor::carry_out(const Waiting& request) {
  const std::string& line = request.line;
  if (line == "down" || line == "halt") {
    is_ending_ = true;
    removes_files_ = line == "down";
    return std::string("going down");
  }
  if (line == "ready") return not_ready();
  if (line == "serving") return not_serving();
  if (line == "page") return open_page();
  if (line.starts_with(kPowerWord)) return switch_power(line);
  const auto order = lab::parse_order(line);
  return order.is_ok() ? grant({order.value(), request.from}) : order.status();
}

base::Result<std::string> Supervisor::switch_power(const std::string& line) {
  note(line);
  const std::uint64_t began_ms = base::wall_ms();
  feed_.begin_order();
  auto done = power_.carry_out(line);
  const std::vector<lab::Standing> standing = troubles_.standing();
  std::optional<Wish> kill;
  if (!standing.empty() && standing.back().since_ms >= began_ms)
    kill = Wish{lab::parse_order(standing.back().order).value()};
  feed_.end_order(std::move(kill));
  return done;
}

/// Carries the order out, and adds it to the story. A command gets its error itself.
base::Result<std::string> Supervisor::grant(Wish wish) {
  note(wish.order.text());
  feed_.begin_order();
  auto done = carry_out(lab::Order(wish.order), wish.order);
  if (done.is_ok()) {
    feed_.end_order(std::move(wish));
  } else if (wish.from == Wish::From::kCommand) {
    feed_.end_order(std::nullopt);
  } else {
    feed_.end_order(std::move(wish), base::cause_of(done.status()));
  }
  return done;
}

base::Result<std::string> Supervisor::carry_out(const lab::Order& order, lab::Order& named) {
  if (order.sets_clients()) {
    feed_.set_clients(order.clients());
    return std::to_string(order.clients()) + " clients write while somebody watches the page";
  }
  if (order.act == &lab::offer_act()) {
    const base::Status begun = feed_.offer(order);
    if (!begun.is_ok()) return begun;
    return std::string("the load has begun");
  }
  if (etcd_ == nullptr) return troubles_.carry_out(order, &named);
  const auto leader = lab::leader_of(cluster_.statuses());
  auto done = troubles_.carry_out(order, &named);
  etcd_->follow(troubles_.standing(), leader);
  return done;
}

std::string Supervisor::not_ready() {
  // First the questions: a member may end while it is asked.
  const lab::Statuses statuses = cluster_.statuses();
  for (const lab::Node& node : cluster_.nodes())
    if (!node.process) return node.name + " does not run: " + node.last_end();
  if (!is_founded_) {
    constexpr std::uint64_t kFoundingMs = 2000;  // the caller asks again
    const base::Status status = cluster_.found(kFoundingMs);
    is_founded_ = status.is_ok();
    if (!is_founded_) return status.detail();
  }
  const std::string adding = add_learner(statuses);
  if (!adding.empty()) return adding;
  const std::string missing = lab::missing(cluster_.nodes(), statuses, lab::Well::kLed);
  return missing.empty() ? not_serving() : missing;
}

/// What is still needed if not all members come. Empty: nothing.
std::string Supervisor::not_serving() {
  if (!lab::leader_of(cluster_.statuses())) return "nobody leads";
  const std::string moving = store_addresses();
  if (!moving.empty() || state_.etcd.empty()) return moving;
  return etcd_ != nullptr && etcd_->leader() ? ""
                                             : "etcd, which is to run beside it, has no leader";
}

/// Kept data has the old ports of a member that had to take others. Returns what it did; empty: all
/// addresses are right.
std::string Supervisor::store_addresses() {
  lab::Caller caller(cluster_);
  const auto listed = caller.wait(caller.client().members({}));
  for (const auto& member : listed.members) {
    const auto node = std::ranges::find(cluster_.nodes(), member.name, &lab::Node::name);
    if (node == cluster_.nodes().end() ||
        (member.peer_address == node->peer_address() && member.client_address == node->endpoint()))
      continue;
    client::MemberChange change;
    change.kind = client::MemberChange::Kind::kUpdate;
    change.name = node->name;
    change.peer_address = node->peer_address();
    change.client_address = node->endpoint();
    change.force = true;  // all members know the new addresses from their flags
    const base::Status status = caller.wait(caller.client().members(change)).status;
    return change.name + " moves to new ports" + (status.is_ok() ? "" : ": " + status.to_string());
  }
  return listed.status.is_ok() ? "" : listed.status.to_string();
}

/// Adds the first learner that the cluster does not have yet. Returns what it did, or who else is
/// no member; empty: all are members, or nobody leads.
std::string Supervisor::add_learner(const lab::Statuses& statuses) {
  const auto leader = lab::leader_of(statuses);
  if (!leader) return "";
  const std::vector<client::PeerStatus>& members = statuses[*leader]->peers;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const lab::Node& node = cluster_.node(i);
    const bool is_member =
        i == *leader || std::any_of(members.begin(), members.end(),
                                    [&](const auto& each) { return each.name == node.name; });
    if (is_member) continue;
    // It was removed, but may still hear the leader.
    if (!node.joins) return node.name + " is no member";
    client::MemberChange change;
    change.kind = client::MemberChange::Kind::kAdd;
    change.name = node.name;
    change.peer_address = node.peer_address();
    change.client_address = node.endpoint();
    change.learner = true;
    lab::Caller caller(cluster_);
    const auto outcome = caller.wait(caller.client().members(change));
    if (outcome.status.is_ok()) return node.name + " is added as a learner";
    return node.name + " cannot be added: " + outcome.status.to_string();
  }
  return "";
}

/// The page stays open until the playground ends.
base::Result<std::string> Supervisor::open_page() {
  if (page_ != nullptr) return page_->address();
  using Answer = base::Result<std::string>;
  auto page = PageDoor::open(
      loop_,
      {.members = cluster_.size(),
       .clients = PageLoad::kClients,
       .frames = &feed_.frames(),
       .watched = [this] { feed_.watched(); },
       .carry_out =
           [this](std::string order) {
             auto [promise, fulfiller] = kj::newPromiseAndFulfiller<Answer>();
             const auto held = std::make_shared<decltype(fulfiller)>(kj::mv(fulfiller));
             waiting_.push_back({std::move(order),
                                 [held](const Answer& answer) { (*held)->fulfill(Answer(answer)); },
                                 Wish::From::kClick});
             return kj::mv(promise);
           },
       .call_key = [this](const KeyCall& call) { return feed_.call_key(call); },
       .play = [this](const auto&... what) { feed_.play(what...); },
       .stop = [this] { feed_.stop(); },
       .saved = [this] { return feed_.saved(); },
       .time_scale = state_.time_scale});
  if (!page.is_ok()) return page.status();
  page_ = std::move(page).value();
  feed_.open();
  return page_->address();
}

void Supervisor::take_down() {
  constexpr std::uint64_t kDownMs = 3000;  // nodes that still run after this time are killed
  note("going down");
  page_ = nullptr;  // it would take the end of the members for a failure
  etcd_ = nullptr;
  cluster_.stop(cluster_.all(), kDownMs);
  if (!owns_directory()) return;
  unlink(state_.socket_path().c_str());
  state_.supervisor = lab::ProcessId{};
  save();
  if (!removes_files_) return;
  std::error_code error;
  if (!state_.keep_data) std::filesystem::remove_all(state_.data, error);
  unlink(state_.state_path().c_str());
  remove_if_empty(
      state_.directory);  // data that is kept inside it stays, and the directory with it
}

int run_supervisor(int argc, char** argv) {
  if (argc != 4) return 2;
  keep_only(static_cast<unsigned>(std::strtoul(argv[3], nullptr, 10)));
  auto state = load(argv[2]);
  if (!state.is_ok()) {
    note(state.status().to_string());
    return 1;
  }
  if (const base::Status controls = take_control(state.value()); !controls.is_ok()) {
    note(controls.to_string());
    return 1;
  }
  ::setenv(net::kOwnersVariable, state->is_shared ? "" : owners().c_str(), 1);
  auto socket = ControlSocket::listen(argv[2]);
  if (!socket.is_ok()) {
    note(socket.status().to_string());
    return 1;
  }
  Supervisor(std::move(state).value(), std::move(socket).value()).run();
  return 0;
}

}  // namespace client::ctl::playground

#include "tests/cluster/nodes.h"

#include <gtest/gtest.h>
#include <sys/wait.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <random>

#include "lab/caller.h"
#include "tests/cluster/lateness.h"
#include "tests/cluster/socket.h"

namespace cluster {
namespace {

constexpr std::uint32_t kAskMs = 5000;
/// For a question to all members: one that is paused holds up the answers of the others so long.
constexpr std::uint32_t kAskAllMs = 1000;

}  // namespace

Nodes::Nodes(std::size_t count, std::vector<std::string> flags,
             const std::function<void(Nodes&)>& prepare) {
  auto nodes = lab::make_nodes(count);
  if (!nodes.is_ok()) ADD_FAILURE() << nodes.status().to_string();
  lab::ClusterOptions options;
  options.server = holdfastd_path();
  options.data = options.logs = scratch_.path();
  options.token = std::to_string(std::random_device()());
  options.flags = std::move(flags);
  options.time_scale = time_scale();
  options.founds_itself = true;
  options.launcher = holdfast_path();  // GoogleTest's main() cannot start members
  options.on_change = [](const lab::Node& node) {
    if (node.state == "crashed") note_death();
  };
  members_ = std::make_unique<lab::Cluster>(
      nodes.is_ok() ? std::move(nodes).value() : std::vector<lab::Node>(), std::move(options));
  if (prepare) prepare(*this);
  for (std::size_t i = 0; i < size(); ++i) start(i);
}

Nodes::~Nodes() {
  if (testing::Test::HasFailure()) std::fprintf(stderr, "%s\n", last_words(40).c_str());
}

/// Runs `question` on the event loop that the members already use, or on a new one.
template <class Question>
auto Nodes::ask(const Question& question) {
  if (members_->has_loop()) return question();
  struct OnLoop {
    explicit OnLoop(lab::Cluster& those) : members(those) { members.run_on(&loop); }
    ~OnLoop() { members.run_on(nullptr); }
    net::Loop loop;
    lab::Cluster& members;
  } on_loop(*members_);
  return question();
}

void Nodes::start(std::size_t i) {
  ASSERT_FALSE(members_->runs(i)) << name(i) << " runs already";
  const base::Status started = members_->start(i);
  ASSERT_TRUE(started.is_ok()) << started.to_string();
}

std::size_t Nodes::join() {
  const auto joined = members_->add_node();
  if (!joined.is_ok()) {
    ADD_FAILURE() << joined.status().to_string();
    return size();
  }
  start(joined.value());
  return joined.value();
}

int Nodes::terminate(std::size_t i, std::uint64_t timeout_ms) {
  members_->stop({i}, timeout_ms);
  return exit_code(i);
}

void Nodes::signal(std::size_t i, int number) {
  members_->signal(i, number);
  siginfo_t change{};
  if (number == SIGSTOP && runs(i))
    waitid(P_PID, static_cast<id_t>(pid(i)), &change, WSTOPPED | WEXITED | WNOWAIT);
}

bool Nodes::wait_ready(std::uint64_t timeout_ms) {
  return note_wait(ask([&] { return members_->wait_until(lab::Well::kLed, timeout_ms).is_ok(); }));
}

bool Nodes::wait_caught_up() {
  const client::Outcome read = ask([&] {
    lab::Caller caller(*members_, kPatienceMs);
    return caller.wait(caller.client().get("any"));
  });
  EXPECT_TRUE(read.status.is_ok()) << read.status.to_string();
  const auto has_all = [&](std::size_t i) {
    if (!runs(i)) return true;
    const auto said = status(i);
    return said && said->ready &&
           std::min(said->durable, said->header.applied) >= read.header.applied;
  };
  return read.status.is_ok() &&
         wait_until([&] { return std::ranges::all_of(members_->all(), has_all); });
}

bool Nodes::wait_logged(std::size_t i, const std::string& text) const {
  return wait_until([&] { return log(i).find(text) != std::string::npos; });
}

bool Nodes::wait_logged(const std::string& text) const {
  const auto has_it = [&](std::size_t i) { return log(i).find(text) != std::string::npos; };
  return wait_until([&] { return std::ranges::any_of(members_->all(), has_it); });
}

std::optional<client::MemberStatus> Nodes::status(std::size_t i) {
  auto status = ask([&] { return members_->status(i, kAskMs); });
  note_wait(status.has_value());
  return status;
}

std::optional<std::size_t> Nodes::leader() {
  std::optional<std::size_t> leader;
  (void)wait_until([&] {
    leader = ask([&] { return lab::leader_of(members_->statuses(kAskAllMs)); });
    return leader.has_value();
  });
  return leader;
}

std::size_t Nodes::await_leader() {
  const std::optional<std::size_t> found = leader();
  EXPECT_TRUE(found.has_value()) << "no member leads";
  return found.value_or(0);
}

client::MemberStatus Nodes::await_status(std::size_t i) {
  std::optional<client::MemberStatus> said;
  EXPECT_TRUE(wait_until([&] { return (said = status(i)).has_value(); }))
      << name(i) << " does not answer";
  return said.value_or(client::MemberStatus());
}

bool Nodes::hang_disk(std::size_t i, bool on) {
  using Kind = client::FaultChange::Kind;
  const client::FaultChange change{on ? Kind::kSet : Kind::kClear, "hang-log-sync", {}, 0};
  return ask([&] { return members_->fault(i, change).is_ok(); });
}

std::string Nodes::environment() const {
  std::string all;
  for (const auto& one : endpoints()) all += (all.empty() ? "" : ",") + one;
  return "HOLDFAST_ENDPOINTS=" + all;
}

Ended Nodes::holdfast(std::vector<std::string> arguments, std::uint64_t timeout_ms,
                      const std::string& input) {
  arguments.insert(arguments.begin(), holdfast_path());
  const std::string patience = std::to_string(4 * time_scale());
  Ended ended =
      run(arguments, {environment(), "HOLDFAST_TIMEOUT=20s", "HOLDFAST_TIME_SCALE=" + patience},
          timeout_ms * time_scale(), input);
  // These exit codes also stand for refusals, but a refusal comes at once.
  if ((ended.exit_code == 4 || ended.exit_code == 5) && ended.took_ms >= kAskMs) note_wait(false);
  return ended;
}

Ended Nodes::holdfast_in_vain(std::vector<std::string> arguments) {
  arguments.insert(arguments.begin(), holdfast_path());
  return run(arguments, {environment()});
}

std::string Nodes::last_words(std::size_t lines) const {
  std::string text;
  for (std::size_t i = 0; i < size(); ++i) {
    const std::string all = log(i);
    std::size_t from = all.size();
    for (std::size_t n = 0; n <= lines && from != 0 && from != std::string::npos; ++n)
      from = all.rfind('\n', from - 1);
    text += "--- " + name(i) + ", the end of its log:\n" +
            all.substr(from == std::string::npos ? 0 : from);
  }
  return text;
}

namespace {

/// Joins the data of an HTTP body that is sent in chunks (RFC 9112).
std::string joined_chunks(const std::string& body) {
  std::string text;
  for (std::size_t at = 0; at < body.size();) {
    const std::size_t line = body.find("\r\n", at);
    const std::size_t size = std::strtoull(body.c_str() + at, nullptr, 16);
    if (line == std::string::npos || size == 0) break;
    text += body.substr(line + 2, size);
    at = line + 2 + size + 2;
  }
  return text;
}

}  // namespace

Page http_get(std::uint16_t port, const std::string& path) {
  Socket socket(port);
  socket.send("GET " + path + " HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
  const std::string answer = socket.receive_until_closed(20'000);
  Page page;
  if (!answer.starts_with("HTTP/1.1 ")) return page;
  page.code = std::atoi(answer.c_str() + 9);
  const auto body = answer.find("\r\n\r\n");
  if (body == std::string::npos) return page;
  page.body = answer.substr(body + 4);
  const bool chunked = answer.find("Transfer-Encoding: chunked") < body;
  if (chunked) page.body = joined_chunks(page.body);
  return page;
}

std::optional<double> metric(std::uint16_t http_port, const std::string& name) {
  const std::string page = http_get(http_port, "/metrics").body;
  const auto at = page.find("\n" + name + " ");
  if (at == std::string::npos) return std::nullopt;
  return std::stod(page.substr(at + name.size() + 2));
}

}  // namespace cluster

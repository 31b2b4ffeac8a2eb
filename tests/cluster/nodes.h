// A cluster of real holdfastd processes for GoogleTest. It wraps lab/cluster.h: an operation that
// fails is a failure of the test. Main thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/client.h"
#include "lab/cluster.h"
#include "tests/cluster/command.h"

namespace cluster {

/// Only one event loop can exist on a thread at a time, and many tests have their own. So each
/// question to a member runs on a loop that exists only for this question. While a test's loop
/// exists on this thread, ask no member, unless members() runs on that loop.
class Nodes {
 public:
  /// Starts `count` members. Each gets `flags`. `prepare` is called before the first one starts,
  /// for example to fill the data directories.
  explicit Nodes(std::size_t count, std::vector<std::string> flags = {},
                 const std::function<void(Nodes&)>& prepare = {});
  ~Nodes();
  Nodes(const Nodes&) = delete;
  Nodes& operator=(const Nodes&) = delete;

  lab::Cluster& members() { return *members_; }
  std::size_t size() const { return members_->size(); }
  /// Starts a member that does not run.
  void start(std::size_t i);
  /// From its next start on, the member waits until it is added to a cluster. For a member with an
  /// empty directory, after a recovery.
  void let_join(std::size_t i) { members_->let_join(i); }
  /// From its next start on, the flags of the member name only the first `count` members.
  void let_know(std::size_t i, std::size_t count) { members_->let_know(i, count); }
  /// Makes the members know each other by a host name, which they have to resolve. To be called in
  /// `prepare`.
  void use_names() { members_->options().peer_host = "localhost"; }
  /// Makes the members wait for each other four times longer. For tests that overload the machine,
  /// and check that no member is elected. To be called in `prepare`.
  void make_patient() { members_->options().time_scale *= 4; }
  /// Starts one more node, which waits to be added. Returns its index.
  std::size_t join();
  /// Sends SIGKILL and waits for the end. Does nothing if the member does not run.
  void kill(std::size_t i) { members_->kill({i}); }
  /// Sends SIGTERM, and SIGKILL after timeout_ms. Returns the exit code, or 128 + the signal's
  /// number.
  int terminate(std::size_t i, std::uint64_t timeout_ms);
  /// After SIGSTOP, waits until all threads of the member have stopped.
  void signal(std::size_t i, int number);
  /// Whether the member runs. Also notices a member that ended by itself.
  bool runs(std::size_t i) { return members_->runs(i); }
  /// The exit code of a member that has ended; -1 if it runs or never ran.
  int exit_code(std::size_t i) const { return members_->node(i).exit_code; }

  /// Waits until every running node answers and names the same leader, and that leader is ready.
  [[nodiscard]] bool wait_ready(std::uint64_t timeout_ms = kPatienceMs);
  /// Waits until every running member is ready, and has synced and applied each write that was
  /// acknowledged so far. An acknowledgement promises that of no single member, not even the
  /// leader.
  [[nodiscard]] bool wait_caught_up();
  /// Waits until the log of member `i`, or of any member, has this text. A thread of its own writes
  /// the lines, so they may come after the reply.
  [[nodiscard]] bool wait_logged(std::size_t i, const std::string& text) const;
  [[nodiscard]] bool wait_logged(const std::string& text) const;
  /// The index of the member that says it leads; of several, the one in the highest term. Waits
  /// until some member does, since an election may be under way. Nothing: none did in time.
  std::optional<std::size_t> leader();
  /// The same where there must be a leader. If none comes, the test fails.
  std::size_t await_leader();
  /// What the member reports about itself; nothing if it does not answer within five seconds. This
  /// is a published copy, which may lack an acknowledged write. Take an index from a reply instead.
  std::optional<client::MemberStatus> status(std::size_t i);
  /// The same where the member must answer. If it never does, the test fails.
  client::MemberStatus await_status(std::size_t i);
  [[nodiscard]] bool hang_disk(std::size_t i, bool on);

  std::vector<std::string> endpoints() const { return members_->endpoints(); }
  /// "HOLDFAST_ENDPOINTS=…" with the endpoints of all members, for a child process.
  std::string environment() const;
  /// Runs `holdfast` with these arguments and the endpoints of this cluster. It waits for a leader
  /// four times longer than by default, since an election may take long on a busy machine.
  Ended holdfast(std::vector<std::string> arguments, std::uint64_t timeout_ms = kPatienceMs,
                 const std::string& input = "");
  /// The same with the default limits, for calls that this cluster cannot serve now.
  Ended holdfast_in_vain(std::vector<std::string> arguments);

  /// The address under which the other members reach this one, as `member add` needs it.
  std::string peer_address(std::size_t i) const { return members_->node(i).peer_address(); }
  std::string client_address(std::size_t i) const { return members_->node(i).endpoint(); }
  std::uint16_t client_port(std::size_t i) const { return members_->node(i).client_port; }
  std::uint16_t peer_port(std::size_t i) const { return members_->node(i).peer_port; }
  std::uint16_t http_port(std::size_t i) const { return members_->node(i).http_port; }
  /// The values of `--cluster-token` and `--initial-cluster`.
  const std::string& token() const { return members_->options().token; }
  std::string initial_cluster() const { return members_->initial_cluster(); }
  std::string data_dir(std::size_t i) const { return members_->data_dir(i); }
  std::string log(std::size_t i) const { return read_file(members_->log_path(i)); }
  pid_t pid(std::size_t i) const { return members_->node(i).process.pid; }
  const std::string& name(std::size_t i) const { return members_->name(i); }
  /// The last lines of all members' logs, for messages of failed tests.
  std::string last_words(std::size_t lines = 15) const;

 private:
  template <class Question>
  auto ask(const Question& question);

  const Scratch scratch_;
  std::unique_ptr<lab::Cluster> members_;
};

/// An HTTP answer from 127.0.0.1. Code 0 means that no answer came within 20 s.
struct Page {
  int code = 0;
  std::string body;
};
Page http_get(std::uint16_t port, const std::string& path);
/// What a member says of one of its metrics without labels; nothing if it does not answer.
std::optional<double> metric(std::uint16_t http_port, const std::string& name);

}  // namespace cluster

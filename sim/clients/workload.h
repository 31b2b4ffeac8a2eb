// The clients of a run. Client reads and writes single keys and records the history that is checked
// at the end. What all clients share is in Workload. Clients with a special task are in holders.h,
// writers.h, watchers.h, readers.h, strangers.h and managed_clients.h. Runs on the thread of the
// simulation.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/random.h"
#include "kv/types.h"
#include "sim/checks/checks.h"
#include "sim/clients/judge.h"
#include "sim/clients/operations.h"
#include "sim/member/node.h"
#include "sim/world/history.h"

namespace sim {

/// What all clients share. Invariant: if operation `i` of the history is a write, `writes[i]` is
/// that write as it stands in the log.
struct Workload {
  EventQueue& queue;
  Journal& journal;
  Checks& checks;
  const Options& options;
  Nodes& nodes;
  base::Random random;
  Judge judge;
  History history{};
  std::vector<kv::Write> writes{};
  std::uint64_t next_value = 1;
  std::uint64_t value_bytes = 0;  // of all values so far
  base::Revision compacted{};     // the highest revision that a client has asked to compact
  bool stopping = false;
  /// The newest sequence numbers that clients write under, for the strangers (strangers.h).
  std::deque<std::pair<base::SessionId, std::uint64_t>> in_use{};
  std::uint64_t clients_at_work = options.clients;  // clients with higher ids rest
  /// The number of the next operation.
  std::size_t next_operation() const { return history.size(); }

  void use(base::SessionId session, std::uint64_t sequence);
  /// Runs `work` after `pause`. In some runs all clients rest now and then. What happens next, such
  /// as an election, then meets logs to which nothing was added for a while.
  void later(Time pause, std::function<void()> work);
  /// The name of a key. All names change now and then, so that the history of each key stays short
  /// enough to be checked.
  std::string key(std::uint64_t number) const;
  std::string key_prefix() const;
  std::string new_value();
};

/// A client that does one operation at a time, and tries each until its outcome is known. Sometimes
/// it gives up. The operation then stays open in the history, and the client begins a new session.
/// Invariant: all tries of one write have the same session and sequence number.
class Client {
 public:
  Client(Workload& workload, std::uint64_t id);

  void begin();
  /// Reads these keys, which must be sorted, and all between them, even if the workload is
  /// stopping. Calls `done` when the read is answered.
  void read_everything(const std::vector<std::string>& keys, std::function<void()> done);

 private:
  using Attempt = std::uint64_t;

  void next();
  void open_session();
  void choose();
  void attempt();
  void send(Attempt attempt);
  void deliver(std::size_t target, const Node::Answer& answer);
  void on_answer(Attempt attempt, const server::RequestOutcome& outcome);
  void on_timeout(Attempt attempt);
  void try_again(Time delay);
  void give_up();
  void complete(const server::RequestOutcome& outcome);
  void resolved(const kv::Reply& reply);
  void leave_session();
  Operation& operation() { return operations_.current(); }

  Workload& workload_;
  const std::uint64_t id_;
  base::Random random_;
  Operations operations_{workload_, id_, random_};
  std::size_t target_ = 0;
  server::Seen seen_;  // the newest position that any answer has shown
  base::SessionId session_;
  std::uint64_t sequence_ = 0;
  bool opening_ = false;       // the present attempt opens a session
  Attempt first_attempt_ = 0;  // of the current operation; answers to earlier ones are ignored
  Attempt attempt_ = 0;
  bool busy_ = false;
  bool resolving_ = false;  // it is asking for the outcome of the operation
  std::function<void()> done_;
};

}  // namespace sim

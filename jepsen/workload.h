// What the clients of a run do: the calls of each workload, and how their answers are written into
// the history. Loop thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <kj/async.h>

#include "base/random.h"
#include "jepsen/api.h"
#include "jepsen/cases.h"
#include "jepsen/history/event.h"
#include "kv/types.h"

namespace jepsen {

/// One operation of a client.
struct Action {
  std::string f;
  Value value;         // of the event at the invocation
  bool stale = false;  // reads whatever a single member has
  /// Makes the calls. Returns the outcome of the one that decides.
  std::function<kj::Promise<client::Outcome>(Store& store)> call;
  /// Fills in what the answer said. It may turn the end into a `fail` that has observed a value.
  /// Only called if the outcome is ok.
  std::function<void(const client::Outcome& outcome, Event& end)> tell;
};

/// What a client is there for. Clients that only read see what a deposed leader still says. Clients
/// that stick to one member see what only that member says.
enum class Role : std::uint8_t { kAll, kReads, kSticks };

/// The values that all calls of a run write. Invariant: no value is given out twice.
struct Values {
  std::int64_t last = 0;
  std::int64_t next() { return ++last; }
};

struct WorkloadOptions {
  std::uint32_t keys = 8;                // how many are in use at a time
  std::uint32_t operations_a_key = 200;  // after so many, another key takes its place
  std::uint64_t seed = 1;
  /// Null: the calls are plain. Otherwise some are awkward, and this counts them.
  Cases* cases = nullptr;
  bool may_damage = false;  // calls may be such that a store with a known bug diverges
};

class Workload {
 public:
  virtual ~Workload() = default;
  /// Writes of keys that belong to no operation. They are made before the first call.
  virtual std::vector<kv::Transaction> preparations() const { return {}; }
  virtual Action next(base::Random& random, Role role) = 0;
  /// Is told the end of each call that has succeeded, or has observed a value.
  virtual void learn(const Event& /*end*/) {}
  /// Makes no more calls of some keys. If a fault has lost their last writes, the last reads then
  /// show that.
  virtual void leave_keys() {}
  /// The reads that are made once all faults have ended.
  virtual std::vector<Action> last_reads() = 0;
  /// Translates a change of the store into the key and value that operations of this workload have.
  /// So what watches report can be compared with what clients wrote. Nothing: the change belongs to
  /// another workload.
  virtual std::optional<std::pair<Value, std::int64_t>> change(const kv::Event& event) const = 0;
};

/// Returns null if there is no workload of that name.
std::unique_ptr<Workload> make_workload(const std::string& name, Values& values,
                                        const WorkloadOptions& options);
struct WorkloadText {
  const char* name;
  const char* what;
  /// The checkers that must have found something to check.
  std::vector<std::string> checkers;
  /// What it needs that etcd's API lacks; null: nothing.
  const char* needs = nullptr;
};
const std::vector<WorkloadText>& workload_texts();
inline bool has_watches(const std::string& workload) {
  return workload == "watch" || workload == "mixed";
}
/// Whether the user's --client can make its calls.
inline bool suits_clients(const std::string& workload) {
  return workload == "register" || workload == "set" || workload == "append" || workload == "txn";
}
/// Whether the workload compacts the store, if it may.
inline bool compacts(const std::string& workload) {
  return workload == "watch" || workload == "txn";
}
/// Null if there is no workload of that name.
const WorkloadText* find_workload(const std::string& name);

}  // namespace jepsen

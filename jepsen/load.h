// The clients of a run. They make calls, and write into the history what they ask and what they are
// told. Loop thread.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <kj/async.h>

#include "jepsen/harness.h"
#include "jepsen/workload.h"

namespace jepsen {

/// How the clients reach the store (drivers/).
class Callers {
 public:
  virtual ~Callers() = default;
  virtual Role role_of(std::size_t client) const = 0;
  /// Returns the end of the call. The `index` of the invocation is its place in the history.
  virtual kj::Promise<Event> call(std::size_t client, const Action& action, Event invocation) = 0;
};

/// Each client has one call under way at a time. All clients call at the same moments, because only
/// calls that overlap can show an error in their order.
///
/// Invariants:
/// - An invocation is written down before its call is sent, and an end after the answer was
///   understood.
/// - After an unknown end, the client goes on under another process number. The checkers allow each
///   process one call at a time, and the call with the unknown end may still be under way.
class Load final : private kj::TaskSet::ErrorHandler {
 public:
  Load(Harness& harness, Callers& callers, Workload& workload);
  ~Load();

  void begin();
  /// Begins no more calls, and waits for those under way. Returns whether they have ended.
  bool end();
  /// Makes the last reads of the workload. Each is repeated
  /// until it is answered, or until timeout_ms are over. Returns false if some were not answered.
  bool last_reads(std::uint64_t timeout_ms);
  /// Lets one client go on with them, after the first `done`, until it gets no answer. Returns
  /// whether it has made all.
  bool try_last_reads(std::size_t client, std::size_t& done);

  /// "120 ok, 3 failed, 1 unknown"
  std::string progress() const;
  /// How many calls that write have ended ok.
  std::uint64_t writes() const { return writes_; }
  /// Whether a call has ended ok at a client with the variables of that node.
  bool has_served(std::size_t node) const { return served_.contains(node); }
  const std::string& last_write_error() const { return last_write_error_; }

 private:
  struct Worker {
    std::size_t client = 0;
    std::int64_t process = 0;
    base::Random random{0};
    std::uint64_t due_ns = 0;
  };

  kj::Promise<void> go_on(Worker& worker);
  kj::Promise<bool> perform(Worker& worker, Action action);
  bool is_answered(Worker& worker, const Action& action);
  void answered(std::size_t client, std::uint64_t write_began_ns);
  bool ended(Worker& worker, Event end);
  void taskFailed(kj::Exception&& exception) override;

  Harness& harness_;
  Callers& callers_;
  Recorder& recorder_;
  Workload& workload_;
  const RunArguments& options_;
  std::vector<std::unique_ptr<Worker>> workers_;
  std::uint64_t ok_ = 0, failed_ = 0, unknown_ = 0, writes_ = 0;
  std::string last_write_error_;
  std::set<std::size_t> served_;
  bool stopping_ = false;
  kj::TaskSet tasks_;
};

}  // namespace jepsen

// Drives a run with one of the workloads, whose calls the user's client makes.
#include <algorithm>
#include <map>
#include <utility>

#include "base/excerpt.h"
#include "jepsen/driver.h"
#include "jepsen/drivers/client_callers.h"
#include "jepsen/history/history.h"
#include "jepsen/history/json_lines.h"
#include "jepsen/nodes/cuts.h"

namespace jepsen {
namespace {

/// What a read of one key, list or set has found.
const Value& found_by(const Event& read) {
  if (read.f == "members") return read.value;
  return read.f == "txn" ? read.value.items[0].items[2] : read.value.items[1];
}

class ClientDriver final : public Driver {
 public:
  ClientDriver(Harness& harness, System& system)
      : harness_(harness),
        workload_(
            make_workload(harness.how.workload, values_,
                          {harness.how.keys, harness.how.operations_a_key, harness.how.seed})),
        callers_(harness, system),
        load_(harness, callers_, *workload_) {
    await_store();
    if (!harness.goes_on()) return;
    harness.progress = [this] { return load_.progress(); };
    harness.written_ns.resize(harness.how.nodes);
    harness.leave_keys = [this] { workload_->leave_keys(); };
    load_.begin();
  }
  ~ClientDriver() noexcept override = default;

  void await_recovery() override {
    const auto has_written = [this, before = load_.writes()] {
      return load_.writes() > before || !harness_.goes_on();
    };
    if (!harness_.wait_until(has_written, kStartsMs))
      give_up("the store takes no write, although no fault is in force", load_.last_write_error());
  }

  void end() override {
    // The store gets time to notice that its faults are over, and then to pass on its last writes.
    constexpr std::uint64_t kNoticesMs = 5000, kCalmMs = 2000;
    await_recovery();
    if (harness_.how.all_faults() != "none") (void)harness_.let_run(kNoticesMs);
    if (!load_.end() || !harness_.goes_on()) return;
    harness_.say(harness_.progress() + "; last reads");
    if (!harness_.let_run(kCalmMs)) return;
    harness_.recorder.note("harness", "last-reads", Value::nil());
    if (!load_.last_reads(kStartsMs))
      return give_up("the store does not answer the last reads", "");
    read_at_each_node();
  }

 private:
  /// Each node may hold something else. One that has never served, such as a follower, gets one
  /// try.
  void read_at_each_node() {
    constexpr std::uint64_t kPauseMs = 200;
    std::map<std::size_t, std::size_t> done;  // by the nodes that have reads left
    for (std::size_t i = 0; i < std::min(harness_.how.nodes, harness_.how.clients); ++i)
      done[i] = 0;
    bool has_told = false;
    const auto have_answered = [&] {
      for (auto at = done.begin(); at != done.end();) {
        const bool is_over =
            load_.try_last_reads(at->first, at->second) || !load_.has_served(at->first);
        at = is_over ? done.erase(at) : std::next(at);
      }
      if (!done.empty() && !std::exchange(has_told, true))
        harness_.say("waiting for " + name_of_node(done.begin()->first) + " to serve again");
      return done.empty() || !harness_.let_run(kPauseMs);
    };
    if (harness_.wait_until(have_answered, kStartsMs)) return;
    for (const auto& [node, count] : done)
      harness_.recorder.note("harness", "silent", Value::text_of(name_of_node(node)));
  }

  void give_up(const std::string& what, const std::string& error) {
    harness_.abandon(what + (error.empty() ? "" : " (" + error + ")") + "; read " +
                     harness_.how.out + "/logs, or raise --time-scale if it needs longer");
  }

  /// Reads until each node has answered, or one has and the others have had a moment. The history
  /// has none of these reads.
  void await_store() {
    constexpr std::uint64_t kOthersMs = 3000;
    std::vector<kj::Promise<void>> tries;
    const std::size_t count = std::min(harness_.how.nodes, harness_.how.clients);
    for (std::size_t i = 0; i < count; ++i) tries.push_back(try_read(i).eagerlyEvaluate(nullptr));
    const auto serves = [this] { return served_ > 0 || !harness_.goes_on(); };
    if (!harness_.wait_until(serves, kOthersMs)) {
      harness_.say("waiting for the first read to succeed" + (why_.empty() ? "" : ": " + why_));
      if (!harness_.wait_until(serves, kStartsMs - kOthersMs))
        give_up("the store never served a read", why_);
    }
    (void)harness_.wait_until([&] { return served_ == count || !harness_.goes_on(); }, kOthersMs);
    is_trying_ = false;
    (void)harness_.wait_until([&] { return ended_ == count || !harness_.goes_on(); }, kPatienceMs);
  }

  kj::Promise<void> try_read(std::size_t client) {
    if (!is_trying_ || !harness_.goes_on()) return ++ended_, kj::READY_NOW;
    const Action read = workload_->last_reads().front();
    const Event call{.process = static_cast<std::int64_t>(client),
                     .type = Type::kInvoke,
                     .f = read.f,
                     .value = read.value};
    return callers_.call(client, read, call).then([this, client](const Event& end) {
      if (end.type == Type::kOk) {
        ++served_, ++ended_;
        expect_nothing(found_by(end));
        return kj::Promise<void>(kj::READY_NOW);
      }
      why_ = end.error == kNoAnswer ? end.error + "; does it flush each line?"
             : end.error.empty()    ? std::string("the client answers ") + name_of(end.type)
                                    : end.error;
      return harness_.loop.timer().afterDelay(100 * kj::MILLISECONDS).then([this, client] {
        return try_read(client);
      });
    });
  }

  /// The checkers would blame the store for what an earlier run has left.
  void expect_nothing(const Value& found) {
    const bool is_empty = found.is_list() ? found.items.empty() : found.number == kAbsent;
    if (is_empty || harness_.is_abandoned()) return;
    harness_.abandon("the first read returns " + base::excerpt(to_json(found)) +
                     ", although nothing was written. Answer null for an absent key, and keep data "
                     "in $JEPSEN_DIR, or put $JEPSEN_PREFIX before each key");
  }

  Harness& harness_;
  Values values_;
  std::unique_ptr<Workload> workload_;
  ClientCallers callers_;
  Load load_;
  bool is_trying_ = true;
  std::size_t served_ = 0, ended_ = 0;  // of the clients that try the first read
  std::string why_;                     // it has last failed
};

}  // namespace

std::unique_ptr<Driver> drive_client(Harness& harness, System& system) {
  return std::make_unique<ClientDriver>(harness, system);
}

}  // namespace jepsen

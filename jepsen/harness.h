// What all parts of a run share: its arguments, its loop and its history. Main thread.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "jepsen/arguments.h"
#include "jepsen/cases.h"
#include "jepsen/cpu_notes.h"
#include "jepsen/recorder.h"
#include "net/loop.h"

namespace jepsen {

/// How long a cluster may take to recover, and a command to exit. Only a failing run waits so long.
inline constexpr std::uint64_t kPatienceMs = 60'000;

/// How long the user's own store may take to start, and to serve again after a fault.
inline constexpr std::uint64_t kStartsMs = 30'000;

/// From now on SIGINT, SIGTERM and SIGHUP let the run end in order.
void catch_interruptions();
bool is_interrupted();

/// All times that it takes are multiplied by the time scale. Waiting runs the loop.
class Harness {
 public:
  Harness(const RunArguments& arguments, Recorder opened);

  /// Tells the people who wait.
  void say(const std::string& text) const;
  /// The store has broken a promise: the run is invalid.
  void wrong(const std::string& who, const std::string& what);
  /// The test itself has failed: the run is unknown, unless a checker finds it invalid.
  void abandon(const std::string& why);
  bool is_abandoned() const { return is_abandoned_; }
  /// Writes the last note.
  void end();

  /// Whether more faults are wanted.
  bool goes_on() const {
    return !is_abandoned_ && !has_load_ended && !is_interrupted() && recorder.status().is_ok();
  }
  bool wait_until(const std::function<bool()>& is_done, std::uint64_t timeout_ms);
  /// Returns goes_on(), early if that is false.
  bool let_run(std::uint64_t ms);

  const RunArguments& how;
  net::Loop loop;
  Recorder recorder;
  Cases cases;
  std::uint64_t rests_until_ns = 0;  // the clients of a workload make no call until then

  // What the Driver tells.
  bool has_load_ended = false;
  std::function<std::string()> progress = [] { return ""; };
  std::function<std::uint64_t()> compactable;  // as in lab::Scene
  /// Only with --client: for each node, when the latest write began that it has acknowledged.
  std::vector<std::uint64_t> written_ns;
  std::function<void()> leave_keys = [] {};  // as in Workload

 private:
  CpuNotes cpu_;
  bool is_abandoned_ = false;
};

}  // namespace jepsen

// What ends with a process of a simulated node (node.h). Only the sources of Node include
// this.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "server/status/apply_backlog.h"
#include "sim/member/node.h"
#include "sim/member/pipeline_host.h"

namespace sim {

inline constexpr std::uint64_t kTickMs = 10;
/// From a failed write to the end of the process. The server's watchdog allows this time.
inline constexpr Time kGrace = 300 * kMillisecond;
/// The reason of a spurious refusal (Options::spurious_refusals).
inline constexpr char kNoRoomForAMoment[] = "no room for a moment";

/// Everything that ends with the process.
struct Node::Process {
  const std::shared_ptr<bool> alive = std::make_shared<bool>(true);
  raft::ProcessId id;
  std::unique_ptr<LogDisk> log;
  std::unique_ptr<ApplyWorker> apply;
  std::unique_ptr<SnapshotWorker> snapshots;
  std::unique_ptr<server::MemberLoop> member;
  std::unique_ptr<PipelineHost> pipeline;
  std::vector<health::Condition> conditions;  // as the loop has last published them
  std::vector<std::function<void()>> inbox;   // what has arrived during a pause
  server::ApplyBacklog backlog;
  std::map<std::uint64_t, Answer> answers;
  std::vector<std::pair<std::uint64_t, server::RequestOutcome>> finished;  // in this turn
  std::uint64_t next_request = 1;
  std::optional<base::Index> installed;  // a snapshot that was installed in this turn
  std::optional<Time> wakes_at;     // when the timer of the loop expires, by the clock of the node
  std::uint64_t timers = 0;         // how often it was set; only the newest one counts
  std::uint64_t round_us = 0;       // when the last round of health reports began
  std::uint64_t apply_used_us = 0;  // processor time, of long entries only
  enum class Digest : std::uint8_t { kRight, kNextIsWrong, kWasWrong };
  Digest digest = Digest::kRight;
  base::Index scrubbed;                       // the last scrub that it has finished
  std::set<base::MemberId> members, removed;  // by the committed configurations that it has seen
  bool is_superseded = false;                 // a member has told it of a newer generation
  bool state_failed = false;
  raft::CoreSummary summary;  // as it was after the last turn; only a turn changes it
  bool ending = false;        // the process will end by itself soon

  ~Process() { *alive = false; }
};

template <class Event>
void Node::take(Event event) {
  post([this, event = std::move(event)]() mutable {
    turn([&] { process_->member->take(std::move(event)); });
  });
}

}  // namespace sim

// One node of the cluster: its disks, and the process that runs on them now. The process has a real
// server::MemberLoop. LogDisk, ApplyWorker and SnapshotWorker stand for the threads of the server.
// Node itself stands for the loop thread: it gives the loop its turns, and carries its messages and
// answers. Disks outlive a process. Runs on the thread of the simulation.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "raft/copy_fence.h"
#include "server/loop/member_loop.h"
#include "server/pipeline/call.h"
#include "server/replica/replica.h"
#include "server/replica/requests.h"
#include "sim/checks/checks.h"
#include "sim/member/apply_worker.h"
#include "sim/member/log_disk.h"
#include "sim/member/snapshot_worker.h"
#include "sim/world/event_queue.h"
#include "sim/world/ids.h"
#include "sim/world/journal.h"
#include "sim/world/options.h"
#include "storage/log/memory_log.h"
#include "storage/state/memory_engine.h"

namespace sim {

class Network;
class PipelineHost;

enum class Crash : std::uint8_t { kKill, kPowerCut };
/// How synced data is lost. If the process was killed (and power was not cut), it notices the first
/// kNoticedLosses of these at its next start.
enum class Loss : std::uint8_t {
  kNewest,     // the newest batches vanish
  kDamage,     // a batch becomes unreadable, and all later ones are lost with it
  kAlter,      // a bit of an entry flips
  kWatermark,  // the watermark is gone
  kWipe,       // the whole log and the watermark are gone
  kUnmarked,   // the newest batches after a power cut; perhaps only the peers know
  kVote,       // the newest batch, and with it the member's last vote
};
inline constexpr std::uint64_t kNoticedLosses = 5;

/// The data directory of a member, on disks in memory.
struct Directory {
  std::shared_ptr<storage::MemoryLogDisk> log;
  std::shared_ptr<storage::MemoryStateDisk> state;
};

/// Whether the newest configuration in this directory has no other voter. An old directory of this
/// kind elects itself before any peer can object (docs/limits.md), so no fault puts one back.
bool takes_itself_for_the_only_voter(const Directory& directory, const kv::Limits& limits);

/// What a node uses and tells outside of itself.
struct NodeSurroundings {
  EventQueue* queue = nullptr;
  Journal* journal = nullptr;
  Checks* checks = nullptr;
  base::ClusterId of_token{0xc1};
  // For forwarded calls. Null: no process serves as this member.
  Network* network = nullptr;
  std::function<PipelineHost*(base::MemberId)> pipeline_of;
  std::function<void(raft::Message)> send;
  std::function<void(base::MemberId to, const std::string& rows)> send_rows;
  std::function<std::vector<raft::BulkLane>()> lanes = [] { return std::vector<raft::BulkLane>(); };
  /// The running members that have seen this one removed, and so refuse its certificate.
  std::function<std::vector<base::MemberId>(base::MemberId)> refusing = [](base::MemberId) {
    return std::vector<base::MemberId>();
  };
  /// Told of each trace event by its kind, and "condition" when the node finds one that stands.
  std::function<void(std::size_t node, std::string_view what)> noted;
  /// Told when the process has ended by itself.
  std::function<void(std::size_t node)> ended;
};

/// Invariant: nothing that an ended process had asked for reaches a later process.
class Node : private server::Transport,
             private server::ClientPort,
             private server::TraceSink,
             private server::ReadingsPort,
             private server::MemberPort {
 public:
  using Answer = std::function<void(const server::RequestOutcome& outcome)>;

  Node(std::size_t number, const Options& options, const raft::Configuration& configuration,
       std::uint64_t seed, NodeSurroundings surroundings);
  ~Node() override;

  /// The id of the member that this node is now. A new machine may have brought a new id.
  base::MemberId id() const { return log_disk_->identity().member; }

  bool running() const { return process_ != nullptr; }
  /// Whether a process has ever opened the directory that the node has now.
  bool has_run() const { return log_disk_->epoch() > 0; }
  bool paused() const { return paused_; }
  /// Whether the process runs and is about to end by itself.
  bool ends_soon() const;
  /// Whether the process runs and a sync of its log hangs.
  bool log_hangs() const;
  /// Requires: running().
  raft::CoreSummary summary() const;
  raft::ProcessId process() const;
  server::ReplicaStatus status() const;
  bool leads() const;
  /// As server::StatusPort has it.
  health::WritePath write_path() const;
  /// What its observer lists. Nothing if the process does not answer.
  std::vector<health::Condition> conditions() const;
  /// Its answer to `holdfast status`. Its client address is its name.
  base::Result<schema::MemberStatus> member_status() const;
  /// The index of the newest configuration in the log. For a node that does not run: as it was when
  /// the process ended.
  base::Index configuration_index() const;
  /// Whether the state is lost and has not been rebuilt yet, from the log or by a snapshot.
  bool lost_state() const { return lost_state_; }
  bool lost_data() const { return surroundings_.checks->lost_data(place_); }

  void start();
  void crash(Crash how);
  /// An orderly shutdown: the process refuses requests, hands over its leadership, and ends after a
  /// while.
  void shut_down();
  /// Requires: not running. Returns false if there was nothing to lose.
  bool lose_data(Loss how);
  /// Loses synced data in such a way that only peers can tell. What is left ends below `known`, the
  /// ordinal that every peer remembers, and nothing on the disk says that there was more. Requires:
  /// not running. Returns false if that is not possible now.
  bool lose_flushes(base::Ordinal known);
  /// Whether the member itself has recorded that it lost data.
  bool knows_its_loss() const { return log_disk_->quarantine().has_value(); }
  /// Requires: not running.
  void lose_state();
  /// Makes the state durable now, as the engine does when it has taken in enough.
  void flush_state();
  /// From now on the state cannot be read. A running process may not notice at once.
  void spoil_state();
  /// The next scrub of this process gives a wrong digest. Requires: running().
  void spoil_next_scrub();
  /// While this is set, every read and write of the state fails, as if its disk were broken.
  void fail_state_disk(bool fails);
  /// Keeps a copy of the directory as it is now, for roll_back().
  void copy_disks();
  /// Puts the last copy in the place of the directory; each copy can be used once. Requires: not
  /// running. Returns false if there is no copy, or if the directory was replaced since.
  bool roll_back();
  /// Gives the node a new, empty directory with this member id, which may be the same as before. An
  /// operator has to make it a member. Requires: not running.
  void replace_disks(base::Incarnation incarnation, base::MemberId id);
  /// What would be left of the directory if the process crashed now.
  Directory directory_after_crash(base::Random& random) const;
  /// Gives the node a directory that an earlier generation left, perhaps with data. `left_behind`:
  /// the directory still belongs to the earlier generation. Clients use other addresses by now, so
  /// they get no answer from this node. Requires: the node has never run.
  void inherit(Directory directory, bool left_behind);
  /// A snapshot of the present state; nullopt: the node has none to show.
  std::optional<kv::StateSnapshot> freeze();
  const storage::Identity& identity() const { return log_disk_->identity(); }
  /// Another node takes over the member id with a new directory. This one goes on with its own.
  void displace();
  base::Incarnation incarnation() const { return log_disk_->identity().incarnation; }

  // The network calls these.
  void receive(raft::Message message);
  void receive_rows(base::MemberId from, std::string rows);
  void link_up(base::MemberId peer);
  void link_down(base::MemberId peer);
  /// The peer has told its generation, in the answer to a dial.
  void hear_generation(base::MemberId peer, std::uint64_t generation);
  /// Nothing: no process runs, or its directory is empty.
  std::optional<std::uint64_t> generation() const;
  /// Whether its process has seen that member removed, and not added again.
  bool refuses(base::MemberId member) const;

  // Clients call these, and each call takes the pipeline. `answer` is called once, unless the
  // process ends before. Require: running().
  void call(server::Call::Body body, Answer answer, const server::Seen& seen = {});
  void leases(server::LeaseQuestion question, Answer answer);
  /// The changes after a revision, from this node's state; nullopt: the node serves nobody now.
  std::optional<base::Result<kv::Changes>> changes(kv::Revision after, bool previous,
                                                   std::size_t slice_bytes);
  void read(kv::Transaction transaction, Answer answer, const server::Seen& seen = {});
  void read_serializable(kv::Transaction transaction, std::uint32_t max_staleness_ms, Answer answer,
                         const server::Seen& seen = {});
  /// An operator calls these and does not wait for an answer. Require: running().
  void change_members(server::MemberChange change);
  void move_leader(std::string to);
  /// Another node asks this one for its place.
  void claim(base::MemberId id, base::Incarnation incarnation);

  /// Null: clients cannot reach a process here.
  PipelineHost* pipeline();
  /// The highest revisions that its pipelines have told clients, since it last lost synced data.
  struct Told {
    base::Revision written;  // in answers to writes
    base::Revision shown;    // the same, or in any answer of the present process
    bool ack_flag = false;   // on its disk
    /// While writes are acknowledged without the flag: what `written` is after a crash.
    std::optional<base::Revision> before_overdue_flag;
  };
  Told& told() { return told_; }
  // The pipeline calls these.
  void submit(server::ClientRequest request, Answer answer);
  /// Runs `work` at once, or when a pause has ended.
  void post(std::function<void()> work);
  std::uint64_t boot_us() const { return kBootUs + local_now(); }
  std::uint64_t apply_waits_us() const;
  const Options& options() const { return options_; }
  const NodeSurroundings& surroundings() const { return surroundings_; }

  /// The newest cluster version that the installed program can apply. Processes keep the program
  /// with which they began. One that is too old ends, and an operator then installs the new one.
  kv::ClusterVersion program() const { return program_; }
  void install_program(kv::ClusterVersion max) { program_ = max; }
  bool has_run_new_program() const { return has_run_new_program_; }

  // Faults.
  void pause();
  void resume();
  /// With less free space than this, the volume counts as full.
  static constexpr std::uint64_t kReserveBytes = 16 << 20;
  void set_free_bytes(std::uint64_t bytes) { free_bytes_ = bytes; }
  void set_clock_offset(std::int64_t offset_ms) {
    clock_offset_ms_ = offset_ms;
    kept_time_ = kept_time_ && offset_ms == 0;
  }
  std::uint64_t wall_ms() const;
  /// The wall clock also loses what it has gained by drift.
  void set_clock_right() {
    const auto gained = static_cast<std::int64_t>(local_now() - surroundings_.queue->now());
    set_clock_offset(-gained / static_cast<std::int64_t>(kMillisecond));
  }
  /// Whether the clocks of this node have always been right.
  bool kept_time() const { return kept_time_; }
  /// The timestamps of a displaced node's clock stay in the log.
  void succeed(const Node& displaced) { kept_time_ = displaced.kept_time_; }
  /// From now on both clocks of the node gain this much, in millionths of the time. Requires: a
  /// value in (-1'000'000, 1'000'000].
  void set_clock_rate(std::int64_t gain_ppm);
  DiskBehaviour& disk() { return disk_behaviour_; }
  ApplyBehaviour& engine() { return apply_behaviour_; }
  /// Whether a snapshot is being installed.
  bool installs() const;
  /// Call this after a change of disk() or engine(): work that hung goes on.
  void wake();

 private:
  struct Process;
  /// What the node's clock shows when the run begins.
  static constexpr std::uint64_t kBootUs = 1'000'000;

  raft::Options core_options(base::Opening opening);
  void make_process(std::unique_ptr<storage::MemoryLog> log,
                    std::unique_ptr<kv::StateMachine> machine, raft::Recovered recovered);
  void make_pipeline(bool began_empty);
  LogCompletions log_completions();
  ApplyCompletions apply_completions();
  SnapshotCompletions snapshot_completions();
  void turn(const std::function<void()>& events);
  /// Passes an event to the loop, in a turn of its own.
  template <class Event>
  void take(Event event);
  void complete(server::Completion completion);
  /// Sets the timer for the next turn, by the clock of this node.
  void sleep(std::uint32_t ms);
  void wake_by_timer();
  void hear_other_cluster(raft::Message message);
  void follow_removals(const raft::CoreStatus& core);
  void tick_door();
  void end_later(Time delay, bool orderly);
  void end_process();
  /// Opens the state as the server does at its start, with the server's verdict on a failure.
  /// Returns null if the disk is at fault. Then the process ends.
  std::unique_ptr<kv::StateMachine> open_state();
  /// Does what storage::StateGuard does in the server: decides whether a failure is the fault of
  /// the state or of its disk.
  base::Status judge_state(const base::Status& failure);
  void set_state_aside();
  void scrub(kv::StateSnapshot frozen);
  void end_by_state(const base::Status& failure);
  void replace_old_program();
  void count_crash(const raft::CoreStatus& core);
  /// The time on the node's own clock, which may run fast or slow. It never goes back.
  Time local_now() const;
  Answer count_answer();
  Answer linearizable(Answer answer);

  // Transport, ClientPort, TraceSink
  void send(raft::Message message) override;
  std::vector<raft::BulkLane> take_lanes() override { return surroundings_.lanes(); }
  void members_changed(const raft::Configuration&) override {}  // the network reaches everybody
  void finish(std::uint64_t request, server::RequestOutcome outcome) override;
  void trace(const raft::TraceEvent& event) override;

  // ReadingsPort, and the readings of each turn
  server::Room room() const;
  server::RoundReadings read_round() const override;
  server::OwnReading read_self(const server::ReplicaStatus&, std::uint64_t) const override;
  std::vector<server::CallingStore> calling_stores() const override { return {}; }

  // MemberPort
  void begin_round() override;
  void publish(server::LoopStatus status, bool is_news) override;
  void send_rows(base::MemberId to, const std::string& rows) override {
    surroundings_.send_rows(to, rows);
  }
  std::string name_of(base::MemberId id) const override;
  void condition_changed(const health::Condition& condition, bool stands) override;
  void discard_state(const std::string& reason) override;
  void fenced(const std::string& reason) override;
  void refused(const raft::Message&, server::GenerationFence&) override;
  void sample_history() override;
  void note_history(std::uint64_t, bool) override {}
  void compacted_for_room(const std::string& reason, base::Term) override;

  const std::size_t number_;
  /// Its number for the checks; differs from number_ once it was displaced.
  std::size_t place_ = number_;
  bool displaced_ = false;
  const Options& options_;
  raft::Configuration configuration_;  // what the member knows before its log names a configuration
  const NodeSurroundings surroundings_;
  base::Random random_;
  std::shared_ptr<storage::MemoryLogDisk> log_disk_;
  std::shared_ptr<storage::MemoryStateDisk> state_disk_;
  DiskBehaviour disk_behaviour_;
  ApplyBehaviour apply_behaviour_;
  std::shared_ptr<storage::MemoryLogDisk> log_copy_;
  std::shared_ptr<storage::MemoryStateDisk> state_copy_;
  std::int64_t clock_offset_ms_ = 0;
  bool kept_time_ = true;
  std::int64_t clock_gain_ppm_ = 0;
  Time clock_set_at_ = 0;      // when the gain was last changed
  Time clock_shown_then_ = 0;  // what the node's clock showed at that moment
  kv::ClusterVersion program_ = options_.upgrades ? options_.old_program : kv::kMaxClusterVersion;
  bool has_run_new_program_ = false;
  bool paused_ = false;
  std::uint64_t free_bytes_ = UINT64_MAX;
  base::Index last_configuration_index_;  // when the process last ended
  bool lost_state_ = false;
  bool left_behind_ = false;
  bool state_is_marked_ = false;  // the next start sets the state aside
  Told told_;
  std::unique_ptr<Process> process_;
};

using Nodes = std::vector<std::unique_ptr<Node>>;

}  // namespace sim

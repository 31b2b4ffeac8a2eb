// How a process of a node begins and ends, and what happens to its disks while none runs.
#include "sim/member/node.h"

#include <utility>

#include "base/check.h"
#include "kv/state_machine.h"
#include "sim/member/node_process.h"
#include "storage/directory/data_directory.h"

namespace sim {
namespace {

/// Whether the member must notice this loss. The newest batch may only have recorded that the log
/// was cut. Then nothing is lost with it.
Notice noticed_if(Loss how) {
  if (how == Loss::kUnmarked) return Notice::kPerhaps;
  return how == Loss::kNewest || how == Loss::kDamage ? Notice::kIfOrdinalFell : Notice::kSurely;
}

/// The server's limits for members that get little done, and have few clients.
server::AdmissionLimits admission_limits(bool shedding) {
  server::AdmissionLimits limits;
  limits.least_calls = 16;
  limits.most_calls = 1024;
  limits.wait_ms = 100;
  limits.sheds = shedding;
  return limits;
}

}  // namespace

Node::Node(std::size_t number, const Options& options, const raft::Configuration& configuration,
           std::uint64_t seed, NodeSurroundings surroundings)
    : number_(number),
      options_(options),
      configuration_(configuration),
      surroundings_(std::move(surroundings)),
      random_(seed),
      state_disk_(std::make_shared<storage::MemoryStateDisk>()),
      disk_behaviour_{options.sync_delay, options.cut_delay},
      apply_behaviour_{options.apply_delay, options.install_delay, options.request_cost,
                       options.flushes_often} {
  apply_behaviour_.watched = (options.watched >> (number % 64) & 1) != 0;
  log_disk_ = std::make_shared<storage::MemoryLogDisk>(storage::Identity{
      surroundings_.of_token, first_id_of(number), base::Incarnation(random_.next() | 1)});
}

Node::~Node() = default;

raft::CoreSummary Node::summary() const {
  return process_->member->is_turning() ? process_->member->replica().summary() : process_->summary;
}

raft::ProcessId Node::process() const {
  return process_->id;
}

server::ReplicaStatus Node::status() const {
  return process_->member->replica().status();
}

bool Node::ends_soon() const {
  return running() && (process_->ending || disk_behaviour_.fails || disk_behaviour_.full);
}

bool Node::log_hangs() const {
  return running() && process_->log->hung();
}

base::Index Node::configuration_index() const {
  return running() ? summary().configuration_index : last_configuration_index_;
}

bool Node::leads() const {
  return running() && summary().role == raft::Role::kLeader;
}

// ---- Begin and end ----

void Node::start() {
  CHECK(!running());
  Journal& journal = *surroundings_.journal;
  if (log_disk_->cluster_version() > program_) replace_old_program();
  has_run_new_program_ = has_run_new_program_ || program_ == kv::kMaxClusterVersion;
  auto log = storage::MemoryLog::open(log_disk_, random_.next());
  CHECK(log.is_ok(), log.status().to_string());
  const base::Ordinal held = log.value()->contents().recovered_ordinal;
  auto machine = open_state();
  if (machine == nullptr) return surroundings_.ended(number_);  // the supervisor tries again
  if (machine->position().cluster_version > log_disk_->cluster_version()) {
    journal.violation("node " + std::to_string(number_) +
                      " has a state of a version that its directory does not announce");
  }
  machine->before_upgrade([max = program_, &log = *log.value()](kv::ClusterVersion version) {
    return version > max ? base::Status(base::Code::kNewerFormat, "too old") : log.upgrade(version);
  });
  auto recovered = storage::reconcile(*log.value(), machine->position(), configuration_);
  if (!recovered) {
    journal.violation("node " + std::to_string(number_) +
                      " does not start: " + recovered.status().to_string());
    return;
  }
  if (options_.mistakes.ignore_quarantine) recovered->quarantined = false;
  journal.mix({1, number_, recovered->hard_state.term.value, recovered->applied.value});
  if (journal.wants_events()) journal.event({.by = member_name(id()), .what = "started"});
  if (journal.wants_lines()) {
    journal.line("n" + std::to_string(number_) + " starts in term " +
                 std::to_string(recovered->hard_state.term.value) + ", applied " +
                 std::to_string(recovered->applied.value) + ", log " +
                 std::to_string(recovered->first().value) + "+" +
                 std::to_string(recovered->metas.size()) +
                 (recovered->quarantined ? ", quarantined: " + recovered->quarantine_reason : ""));
  }
  surroundings_.checks->opened(place_, recovered.value(), held);
  // The log goes back far enough to rebuild the state: everything is applied again.
  if (recovered->applied.next() >= recovered->first()) lost_state_ = false;
  make_process(std::move(log).value(), std::move(machine), std::move(recovered).value());
  tick_door();
  turn([] {});
}

void Node::replace_old_program() {
  surroundings_.journal->count("old program refuses a newer cluster version");
  surroundings_.journal->line("n" + std::to_string(number_) + " needs the new program");
  program_ = kv::kMaxClusterVersion;
}

raft::Options Node::core_options(base::Opening opening) {
  raft::Options options = options_.raft;
  options.self = id();
  options.incarnation = log_disk_->identity().incarnation;
  options.opening = opening;
  options.max_cluster_version = program_;
  options.seed = opening.nonce ^ options.self.value;
  return options;
}

void Node::make_process(std::unique_ptr<storage::MemoryLog> log,
                        std::unique_ptr<kv::StateMachine> machine, raft::Recovered recovered) {
  const raft::Options core = core_options(log->opening());
  const bool began_empty = server::begins_empty(recovered, core.self, core.incarnation);
  server::MemberOptions member;
  member.replica.cluster = log_disk_->identity().cluster;
  member.replica.tick_ms = kTickMs;
  member.replica.log_bytes = options_.log_bytes << (options_.uneven_logs ? 4 * (place_ % 3) : 0);
  member.replica.scrub_every_ms = options_.scrub_every_ms;
  if (options_.compacts_for_room) member.replica.first_retention = kv::kFirstRetention;
  member.compact_when_full = options_.compacts_for_room;
  member.core = core;
  member.recovered = std::move(recovered);
  member.position = machine->position();
  member.observer.self = core.self;
  member.observer.epoch = core.opening.epoch;
  member.observer.limits.tick_ms = kTickMs;
  member.observes = options_.observers;
  paused_ = false;
  process_ = std::make_unique<Process>();
  process_->id = {core.incarnation, core.opening.nonce};
  process_->log =
      std::make_unique<LogDisk>(*surroundings_.queue, random_, disk_behaviour_, std::move(log),
                                options_.mistakes.acknowledge_before_sync, log_completions());
  process_->apply = std::make_unique<ApplyWorker>(
      *surroundings_.queue, random_, apply_behaviour_, std::move(machine),
      options_.mistakes.skip_entry && number_ == 0, apply_completions());
  process_->snapshots =
      std::make_unique<SnapshotWorker>(*surroundings_.queue, random_, *process_->apply,
                                       options_.chunk_bytes, snapshot_completions());
  const server::ReplicaPorts ports{
      process_->log.get(), process_->apply.get(), process_->snapshots.get(), this, this, this};
  process_->member = std::make_unique<server::MemberLoop>(std::move(member),
                                                          server::MemberPorts{ports, this, this});
  process_->summary = process_->member->replica().summary();
  make_pipeline(began_empty);
  process_->apply->report_leases();
}

void Node::make_pipeline(bool began_empty) {
  server::PipelineOptions options;
  options.began_empty = began_empty;
  options.self = id();
  options.managed_timeout_ms = static_cast<std::uint32_t>(options_.managed_timeout / kMillisecond);
  options.has_ack_flag = told_.ack_flag;
  options.ack_flag_ms = random_.between(0, 200);
  options.limits = options_.limits;
  options.turns = options_.turns;
  options.admission = admission_limits(options_.shedding);
  options.admission.calls_per_connection = options_.calls_per_connection;
  process_->pipeline =
      std::make_unique<PipelineHost>(*this, process_->alive, options, random_.next());
}

PipelineHost* Node::pipeline() {
  return running() && !left_behind_ ? process_->pipeline.get() : nullptr;
}

void Node::crash(Crash how) {
  if (!running()) return;
  surroundings_.journal->mix({2, number_, static_cast<std::uint64_t>(how)});
  surroundings_.journal->line("n" + std::to_string(number_) +
                              (how == Crash::kKill ? " is killed" : " loses power"));
  surroundings_.journal->count("crash");
  count_crash(status().core);
  if (log_disk_->unsynced() > 0) surroundings_.journal->count("crash with unsynced log");
  end_process();
  if (how == Crash::kKill) {
    log_disk_->kill(random_);
  } else {
    log_disk_->power_cut(random_);
  }
  if (state_disk_->unflushed() > 0) surroundings_.journal->count("crash with unflushed state");
  state_disk_->crash(random_);
}

void Node::count_crash(const raft::CoreStatus& core) {
  Journal& journal = *surroundings_.journal;
  journal.count("crash as " + std::string(raft::name_of(core.role)));
  if (core.configuration.joint()) journal.count("crash in a joint configuration");
  if (core.configuration.learners.size() > 0) journal.count("crash with a learner");
  if (core.quarantined) journal.count("crash in quarantine");
  if (core.needs_snapshot) journal.count("crash without a state");
  if (core.durable < core.last) journal.count("crash with entries that are not durable");
  if (core.applied < core.commit) journal.count("crash with entries that are not applied");
}

void Node::end_process() {
  last_configuration_index_ = summary().configuration_index;
  // Clients that wait for an answer are not told. They have time-outs.
  process_.reset();
  told_.written = std::exchange(told_.before_overdue_flag, {}).value_or(told_.written);
  told_.shown = told_.written;
  paused_ = false;
  disk_behaviour_.fails = false;
  surroundings_.checks->ended(place_);
}

bool Node::lose_data(Loss how) {
  CHECK(!running());
  const auto lose = [&] {
    switch (how) {
      case Loss::kNewest:
        return log_disk_->lose_newest(random_.between(1, 4));
      case Loss::kUnmarked:
        return log_disk_->lose_newest(4);
      case Loss::kDamage:
        return log_disk_->damage(random_.below(4));
      case Loss::kAlter:
        // A member need not notice damage to what was never synced.
        if (log_disk_->unsynced() > 0) return false;
        return log_disk_->alter_entry(base::Index(random_.between(1, 200)));
      case Loss::kWatermark:
        log_disk_->lose_watermark();
        return true;
      case Loss::kVote:
        if (!log_disk_->lose_newest(1)) return false;
        log_disk_->lose_watermark();
        return true;
      case Loss::kWipe:
        log_disk_->wipe();
        return true;
    }
    return false;
  };
  if (!lose()) return false;
  told_ = {};
  surroundings_.checks->data_lost(place_, noticed_if(how));
  surroundings_.journal->count("loss of synced data");
  surroundings_.journal->line("n" + std::to_string(number_) + " lost synced data, way " +
                              std::to_string(static_cast<int>(how)));
  return true;
}

bool Node::lose_flushes(base::Ordinal known) {
  CHECK(!running());
  const auto state = kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(
      std::make_shared<storage::MemoryStateDisk>(*state_disk_)));
  if (!state) return false;
  const base::Ordinal claimed = state.value()->position().log_ordinal;
  std::vector<std::shared_ptr<storage::MemoryLogDisk>> possible;
  for (std::size_t batches = 1; batches <= storage::MemoryLogDisk::kKept; ++batches) {
    auto shorter = std::make_shared<storage::MemoryLogDisk>(*log_disk_);
    const auto left = shorter->ignore_flushes(batches);
    if (!left || *left < claimed) break;
    if (*left < known) possible.push_back(std::move(shorter));
  }
  if (possible.empty()) return false;
  const Directory left{possible[random_.below(possible.size())], state_disk_};
  if (takes_itself_for_the_only_voter(left, options_.limits)) return false;
  log_disk_ = left.log;
  told_ = {};
  surroundings_.checks->data_lost(place_, Notice::kPerhaps);
  surroundings_.journal->count("loss that only peers can tell");
  if (state.value()->position().applied > log_disk_->last()) {
    surroundings_.journal->count("loss that only peers can tell, with a state ahead of the log");
  }
  surroundings_.journal->line("n" + std::to_string(number_) + " lost what its disk never flushed");
  return true;
}

void Node::lose_state() {
  CHECK(!running());
  state_disk_->wipe();
  state_is_marked_ = false;
  lost_state_ = true;
  surroundings_.journal->count("loss of the state");
  surroundings_.journal->line("n" + std::to_string(number_) + " lost its state");
}

void Node::copy_disks() {
  if (log_disk_->quarantine()) return;  // the copy would open in quarantine, and not go unnoticed
  if (!state_disk_->failure().is_ok()) return;
  log_copy_ = std::make_shared<storage::MemoryLogDisk>(*log_disk_);
  state_copy_ = std::make_shared<storage::MemoryStateDisk>(*state_disk_);
}

bool Node::roll_back() {
  CHECK(!running());
  if (log_copy_ == nullptr || log_copy_->identity().incarnation != incarnation()) return false;
  const Directory old{std::exchange(log_copy_, nullptr), std::exchange(state_copy_, nullptr)};
  // The copy was made while a process ran, so it is what a crash would have left at that moment.
  old.log->kill(random_);
  old.state->crash(random_);
  if (takes_itself_for_the_only_voter(old, options_.limits)) return false;
  log_disk_ = old.log;
  state_disk_ = old.state;
  state_is_marked_ = false;
  told_ = {};
  surroundings_.checks->data_lost(place_, Notice::kPerhaps);
  surroundings_.journal->count("roll-back of a directory");
  surroundings_.journal->line("n" + std::to_string(number_) + " is back at an old copy");
  return true;
}

void Node::replace_disks(base::Incarnation incarnation, base::MemberId id) {
  CHECK(!running());
  log_disk_ = std::make_shared<storage::MemoryLogDisk>(
      storage::Identity{log_disk_->identity().cluster, id, incarnation});
  state_disk_ = std::make_shared<storage::MemoryStateDisk>();
  state_is_marked_ = left_behind_ = false;
  configuration_ = raft::Configuration();
  last_configuration_index_ = base::Index();
  lost_state_ = false;
  told_ = {};
  surroundings_.checks->replaced(place_, id, incarnation);
  surroundings_.journal->count("directory replaced");
  surroundings_.journal->line("n" + std::to_string(number_) + " has a new directory");
}

void Node::displace() {
  place_ = surroundings_.checks->displaced(place_, incarnation());
  displaced_ = true;
  surroundings_.journal->count("directory replaced while its process goes on");
  surroundings_.journal->line("n" + std::to_string(number_) +
                              " goes on, though another directory is to take its place");
}

// ---- The clock ----

Time Node::local_now() const {
  const auto passed = static_cast<std::int64_t>(surroundings_.queue->now() - clock_set_at_);
  return clock_shown_then_ + static_cast<Time>(passed + passed * clock_gain_ppm_ / 1'000'000);
}

std::uint64_t Node::wall_ms() const {
  const auto shown = static_cast<std::int64_t>(kWallAtStartMs + local_now() / kMillisecond);
  return static_cast<std::uint64_t>(shown + clock_offset_ms_);
}

void Node::set_clock_rate(std::int64_t gain_ppm) {
  // The timer was set for the old rate.
  if (running() && gain_ppm != clock_gain_ppm_) {
    surroundings_.queue->after(0, [this, alive = process_->alive] {
      if (*alive) wake_by_timer();
    });
  }
  clock_shown_then_ = local_now();
  clock_set_at_ = surroundings_.queue->now();
  clock_gain_ppm_ = gain_ppm;
  kept_time_ = kept_time_ && gain_ppm == 0;
}

}  // namespace sim

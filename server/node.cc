// How the parts of a member are made and connected: the constructor of Node::Impl is the place to
// begin.
#include "server/node.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <optional>
#include <utility>

#include "base/clock.h"
#include "base/wire_names.h"
#include "server/detector/own_conditions.h"
#include "server/door/door_thread.h"
#include "server/process/certificates.h"
#include "server/process/machine_limits.h"
#include "server/process/preflight.h"
#include "server/replica/cluster_id.h"
#include "server/status/ack_flag_file.h"
#include "server/status/journal_file.h"
#include "server/status/shared.h"
#include "server/threads/apply_thread.h"
#include "server/threads/directory_probe.h"
#include "server/threads/disk_thread.h"
#include "server/threads/log_thread.h"
#include "server/threads/loop_thread.h"
#include "server/threads/watchdog.h"
#include "storage/directory/data_directory.h"
#include "storage/directory/discard.h"
#include "storage/format1/conversion.h"
#include "storage/rocks/volume_owner.h"
#include "storage/volume/volume.h"

namespace server {
namespace {

using base::Result;
using base::Status;

net::peer::LinksOptions links_options(const Config& config, std::uint64_t seed) {
  net::peer::LinksOptions options;
  options.cluster = config.cluster;
  options.self = config.self;
  options.name = config.name;
  options.listen = config.listen_peer;
  options.reached_at = config.find(config.self)->peer;
  options.etcd_address = config.etcd_address();
  options.seed = seed;
  options.silent_ms *= config.time_scale;
  for (const auto& member : config.members) {
    if (member.id != config.self) options.peers.push_back({member.id, member.peer});
  }
  return options;
}

/// The nonce of an opening is random.
raft::Configuration first_configuration(const Config& config, const storage::LogStore& log) {
  return with_new_id(initial_configuration(config.members), config.max_cluster_version,
                     log.opening().nonce);
}

std::string why_cannot_found(const Config& config) {
  if (config.pinned_cluster) {
    return config.name + " has the cluster-id " + base::to_hex(config.pinned_cluster.value) +
           ", so it founds no cluster. Mount its volume. For a new store, remove that setting";
  }
  if (!is_marked_as_waiting(config.data_dir)) return why_certificate_cannot_found(config);
  return config.name +
         " waits for the member that `holdfast snapshot restore` has filled. If no restore is "
         "under "
         "way, delete the file JOINS in its data directory, and restart it";
}

Status check_pin(const Config& config, const raft::Recovered& recovered) {
  const base::ClusterId own =
      own_cluster_id(storage::newest_configuration(recovered), recovered.applied, config.cluster);
  if (!own || !config.pinned_cluster || own == config.pinned_cluster) return Status::ok();
  return {base::Code::kWrongCluster,
          config.data_dir + " belongs to cluster " + base::to_hex(own.value) +
              ", and --cluster-id is " + base::to_hex(config.pinned_cluster.value) +
              ": check that the right volume is mounted. After a restore, change the setting"};
}

LoopOptions loop_options(const Config& config, const storage::LogStore& log,
                         raft::Recovered recovered, kv::Position position, FaultPlane& faults,
                         std::optional<FenceMark> fenced) {
  LoopOptions options;
  MemberOptions& member = options.member;
  member.join = config.join;
  member.compact_when_full = config.compact_when_full;
  options.fenced = std::move(fenced);
  member.replica.cluster = config.cluster;
  member.replica.tick_ms = config.tick_ms();
  const storage::Shares shares = storage::shares_at(config.data_dir);
  member.replica.log_bytes = std::min(config.log_bytes_max, shares.log_bytes);
  member.replica.pending_bytes = shares.pending_bytes;
  // The door refuses what is too much before it costs anything. So the replica takes all that the
  // door lets in, and has some room for operators.
  member.replica.pending_requests =
      config.protections.shedding ? AdmissionLimits().most_calls + 1000 : SIZE_MAX;
  member.replica.scrub_every_ms = config.scrub_ms;
  member.replica.first_configuration = first_configuration(config, log);
  member.observer.awaits_restore = is_marked_as_waiting(config.data_dir);
  member.observer.pinned = member.replica.pinned = config.pinned_cluster;
  member.replica.cannot_found = why_cannot_found(config);
  member.replica.first_retention = kv::kFirstRetention;
  member.core = core_options(config, log.opening(), log.identity().incarnation);
  member.recovered = std::move(recovered);
  member.position = std::move(position);
  options.links = links_options(config, member.core.seed);
  options.links.process = {log.identity().incarnation, log.opening().nonce};
  member.observer.self = config.self;
  member.observer.epoch = log.opening().epoch;
  member.observer.auto_join = config.auto_join;
  member.observer.election_ms = config.election_ms;
  member.observer.phi_threshold = config.phi_threshold;
  member.observer.time_scale = config.time_scale;
  member.observer.limits = condition_limits(config);
  if (config.allow_faults) options.links.faults = &faults.links();
  return options;
}

DoorOptions door_options(const Shared& shared, const ReplayPoint& rights, bool began_empty) {
  const Config& config = shared.config;
  const Protections& protections = config.protections;
  DoorOptions options;
  options.pipeline.self = config.self;
  options.pipeline.cluster_token = config.cluster_token;
  options.pipeline.election_ms = config.election_ms;
  options.pipeline.time_scale = config.time_scale;
  options.pipeline.managed_timeout_ms = config.etcd_timeout_ms();
  options.pipeline.has_ack_flag = has_ack_flag(shared.member_directory);
  options.pipeline.recovered_rights = rights;
  options.pipeline.began_empty = began_empty;
  options.pipeline.admission.sheds = protections.shedding;
  if (!protections.ceiling) options.buffer_bytes = SIZE_MAX;
  options.pipeline.turns = protections.turns;
  return options;
}

/// Whether the log can bring the whole state back, because it was never cut.
bool holds_everything(base::Index first_of_log, bool quarantined) {
  return first_of_log == base::Index(1) && !quarantined;
}

/// The state may have lost revocations that the log still has. A joint configuration does not
/// count: the member that it removes may be needed to complete it.
std::string revoked_at_opening(const raft::Recovered& recovered) {
  std::string revoked = recovered.configuration.revoked;
  for (const raft::EntryPtr& entry : recovered.entries) {
    if (entry->kind != raft::EntryKind::kConfiguration) continue;
    const auto configuration = raft::decode_configuration(entry->payload);
    if (configuration && !configuration->joint()) revoked = configuration->revoked;
  }
  return revoked;
}

/// What was revoked before this start is refused from the first connection on. Errors: as
/// check_certified_cluster().
Status judge_certificates(const Config& config, const raft::Recovered& recovered, LogSink& lines) {
  const std::string revoked = revoked_at_opening(recovered);
  refuse_certificates(revoked);
  const bool awaits_state =
      !recovered.applied && (config.join || recovered.quarantined || recovered.marker.index);
  return check_certified_cluster(config, awaits_state ? std::nullopt : std::optional(revoked),
                                 lines);
}

/// The status that clients see until the loop thread has published its first one.
NodeStatus status_at_opening(const Config& config, const raft::Recovered& recovered,
                             const kv::Position& position) {
  NodeStatus status;
  if (recovered.quarantined) {
    status.observer.conditions.push_back({health::ConditionKind::kQuarantined, config.self,
                                          base::MemberId(), recovered.quarantine_reason,
                                          base::boot_ms()});
  }
  status.replica.core.term = recovered.hard_state.term;
  status.replica.core.quarantined = recovered.quarantined;
  status.replica.core.quarantine_reason = recovered.quarantine_reason;
  // The apply thread may find damage before the loop thread has published anything.
  status.replica.core.configuration = storage::newest_configuration(recovered);
  status.replica.cluster =
      own_cluster_id(status.replica.core.configuration, position.applied, config.cluster);
  status.replica.core.first = recovered.first();
  status.replica.core.last = recovered.marker.index + recovered.metas.size();
  status.replica.position = position;
  status.replica.last_write = ReplayPoint(recovered.entries, changes_data);
  return status;
}

auto rocksdb_warnings(LogSink& lines) {
  return [&lines](const std::string& database, const std::string& text) {
    lines.write(LogLevel::kWarn, "RocksDB reports", {{"path", database}, {"text", text}});
  };
}

WatchdogOptions watchdog_options(const Config& config, Node::End end) {
  WatchdogOptions options;
  options.stuck_ms *= config.time_scale;
  options.end = std::move(end);
  return options;
}

Status convert_if_old(const storage::DataDirectoryOptions& directory, LogSink& lines) {
  if (!storage::format1::needs_conversion(directory)) return Status::ok();
  lines.write(LogLevel::kInfo, "converting the data directory", {{"path", directory.path}});
  const auto done = storage::format1::convert(directory.path, storage::format1::Purpose::kStart);
  if (!done) return done.status();
  lines.write(LogLevel::kWarn, "data directory converted from format 1",
              {{"revision", done->position.revision.value},
               {"original", done->kept},
               {"advice", "start all voters with this version: the first election needs each"}});
  return Status::ok();
}

void log_opening(const Config& config, const storage::LogStore& log,
                 const raft::Recovered& recovered, const kv::Position& position,
                 const storage::MemoryBudget& memory, LogSink& lines) {
  lines.write(recovered.quarantined ? LogLevel::kError : LogLevel::kInfo, "data directory opened",
              {{"path", config.data_dir},
               {"epoch", log.opening().epoch},
               {"term", recovered.hard_state.term.value},
               {"applied", recovered.applied.value},
               {"cluster_version", std::uint64_t{log.cluster_version()}},
               {"generation", position.generation},
               {"memory_bytes", memory.bytes},
               {"entries", std::uint64_t{recovered.metas.size()}},
               {"quarantined", recovered.quarantined},
               {"reason", recovered.quarantine_reason}});
  if (!config.join || recovered.marker.index || !recovered.metas.empty() || recovered.quarantined)
    return;
  const std::string_view advice = is_marked_as_waiting(config.data_dir)
                                      ? "start the member that the restore has filled"
                                  : config.pinned_cluster ? kAdviceIfPinned
                                                          : kAdviceIfEmpty;
  lines.write(LogLevel::kWarn, "the data directory is empty, so this member waits",
              {{"path", config.data_dir}, {"advice", std::string(advice)}});
}

/// `log` and `lines` outlive the result.
auto upgrade_gate(const Config& config, storage::LogStore& log, LogSink& lines) {
  return [max = config.max_cluster_version, &log, &lines](kv::ClusterVersion version) {
    if (version > max) return storage::above_max_cluster_version(version, max);
    if (version > log.cluster_version())
      lines.write(LogLevel::kInfo, "cluster version rises", {{"to", std::uint64_t{version}}});
    return log.upgrade(version);
  };
}

}  // namespace

/// The fields are in the order in which they need each other. They are destroyed in the opposite
/// order. Some functions that a field is given use later fields, such as the log thread's way to
/// the loop. That is safe, since nobody calls them before the threads run, or after they have
/// ended.
class Node::Impl {
 public:
  Impl(const Config& config, LogSink& lines, End end, FaultPlane& faults,
       std::unique_ptr<storage::DataDirectory> directory, std::unique_ptr<kv::StateMachine> machine,
       raft::Recovered recovered, std::optional<FenceMark> fenced);

  std::vector<Role> roles();
  Status wait_until_listening();
  bool drain(std::uint32_t timeout_ms);
  void stop();
  bool wait_until_stopped(std::uint32_t timeout_ms);

  const DoorThread& door() const { return door_; }
  const Shared& shared() const { return shared_; }

 private:
  Role role(std::string name, Activity& activity, std::function<void()> run);
  template <class Done>
  bool poll_until(std::uint32_t timeout_ms, Done done);

  std::unique_ptr<storage::DataDirectory> directory_;
  const kv::Position position_;  // of the state when the directory was opened
  const ReplayPoint recovered_rights_;
  const bool began_empty_;
  const base::Index recovered_last_;
  storage::StateGuard state_guard_;
  Shared shared_;
  JournalFile journal_file_;
  Watchdog watchdog_;
  DirectoryProbe directory_probe_{*directory_, shared_};
  LogThread log_;
  ApplyThread apply_;
  DiskThread disk_;
  LoopThread loop_;
  BackgroundThread passwords_;
  BackgroundThread reader_;
  BackgroundThread ack_flag_;
  DoorThread door_;
  std::optional<storage::VolumeOwner> volume_;  // until stop(): no thread may wait for room then
  std::future<Status> loop_started_;
  std::future<Status> door_started_;
  std::mutex mutex_;
  std::condition_variable role_ended_;
  std::size_t running_ = 0;  // guarded by mutex_
};

Node::Impl::Impl(const Config& config, LogSink& lines, End end, FaultPlane& faults,
                 std::unique_ptr<storage::DataDirectory> directory,
                 std::unique_ptr<kv::StateMachine> machine, raft::Recovered recovered,
                 std::optional<FenceMark> fenced)
    : directory_(std::move(directory)),
      position_(machine->position()),
      recovered_rights_(recovered.entries, changes_permissions),
      began_empty_(begins_empty(recovered, config.self, directory_->log().identity().incarnation)),
      recovered_last_(recovered.marker.index.value + recovered.metas.size()),
      state_guard_(directory_->member_directory(),
                   config.allow_faults ? &faults.storage().state : nullptr,
                   [this, self = config.self] {
                     const auto status = shared_.board.read();
                     const raft::CoreStatus& core = status->replica.core;
                     return !holds_everything(core.first, core.quarantined) &&
                            (storage::holds_only_copy(core.configuration, self) ||
                             storage::holds_only_usable_copy(core));
                   }),
      shared_(config, lines, faults, directory_->log(),
              status_at_opening(config, recovered, position_), directory_->member_directory()),
      journal_file_(directory_->member_directory() + "/journal", shared_.journal, lines),
      watchdog_(watchdog_options(config, std::move(end)), shared_.activities),
      log_(
          directory_->log(), [this](auto events) { loop_.post(std::move(events)); },
          [this](const Status& status) { watchdog_.fatal(status); }, shared_.activities.log,
          shared_.append_times, faults.process(), shared_.space),
      apply_(
          std::move(machine), [this](auto events) { loop_.post(std::move(events)); },
          [this](const Status& status) { watchdog_.fatal(status); }, shared_.activities.apply,
          faults.process()),
      disk_(
          directory_->log(), [this] { return apply_.begin_install(); },
          [this](auto events) { loop_.post(std::move(events)); },
          [this](const Status& status) { watchdog_.fatal(status); }, shared_.activities.disk, lines,
          shared_.space),
      loop_(loop_options(config, directory_->log(), std::move(recovered), position_, faults,
                         std::move(fenced)),
            shared_,
            {log_, disk_, apply_,
             [this](std::vector<ClientAnswer> answers) { door_.answer(std::move(answers)); },
             [this](base::MemberId from, auto socket) { door_.take(from, std::move(socket)); }}),
      door_(door_options(shared_, recovered_rights_, began_empty_), shared_,
            {{apply_, disk_},
             [this](std::vector<ClientRequest>&& requests, std::size_t size_bytes) {
               return loop_.try_request(std::move(requests), size_bytes);
             },
             [this](std::vector<ClientRequest>&& requests, std::size_t size_bytes) {
               return loop_.try_lease_request(std::move(requests), size_bytes);
             },
             passwords_,
             reader_,
             ack_flag_}),
      loop_started_(loop_.started()),
      door_started_(door_.started()) {
  volume_.emplace(directory_->member_directory(),
                  storage::VolumeOwner::Hooks{rocksdb_warnings(lines), [this](std::uint64_t bytes) {
                                                return shared_.space.make_room(bytes);
                                              }});
  apply_.watch_space(shared_.space, recovered_last_);
  apply_.show_rights_on(shared_.rights);
  if (!config.protections.slices) apply_.report_rarely();
  shared_.sessions = [this] { return apply_.sessions(); };
  shared_.written_ms = [this] { return apply_.written_ms(); };
  shared_.unflushed_us = [this] { return apply_.unflushed_us(); };
  // A failure on the apply thread always ends the member. On the disk thread it is a read for a
  // snapshot or a scrub, which will be tried again.
  apply_.judge_failures_with([this](const Status& each) { return state_guard_.judge(each); });
  disk_.judge_failures_with(
      [this](const Status& each) { return state_guard_.judge_repeatable(each); });
  // Before the threads start, so that what earlier processes have written down comes first.
  journal_file_.open();
  shared_.journal.add({base::wall_ms(), base::event::kStarted,
                       shared_.board.read()->replica.core.term.value, "", ""});
  disk_.save_with([this, is_marked = is_marked_as_waiting(config.data_dir)]() mutable {
    if (is_marked && shared_.board.read()->replica.position.applied)
      is_marked = !remove_waiting_mark(shared_.config.data_dir).is_ok();
    if (const Status status = directory_probe_.run_if_due(); !status.is_ok())
      watchdog_.fatal(status);
    journal_file_.save();
    shared_.load.measure(shared_.activities, base::boot_ms());
  });
  apply_.scrub_with([this](kv::StateSnapshot frozen) { disk_.scrub(std::move(frozen)); });
}

Node::Role Node::Impl::role(std::string name, Activity& activity, std::function<void()> run) {
  std::lock_guard lock(mutex_);
  ++running_;
  return {std::move(name), [this, &activity, run = std::move(run)] {
            {
              const OnThread on_thread(activity);
              run();
            }
            std::lock_guard ended(mutex_);
            --running_;
            role_ended_.notify_all();
          }};
}

/// A new thread is one more role here, and one more field of Activities (server/status/activity.h).
std::vector<Node::Role> Node::Impl::roles() {
  Activities& all = shared_.activities;
  return {role("loop", all.loop, [this] { loop_.run(); }),
          role("door", all.door, [this] { door_.run(); }),
          role("log", all.log, [this] { log_.run(); }),
          role("apply", all.apply,
               [this] {
                 storage::VolumeGate::enter_foreground();
                 apply_.run();
               }),
          role("disk", all.disk, [this] { disk_.run(); }),
          role("passwords", all.passwords, [this] { passwords_.run(); }),
          role("reader", all.reader,
               [this] {
                 storage::VolumeGate::enter_foreground();
                 reader_.run();
               }),
          role("ack-flag", all.ack_flag, [this] { ack_flag_.run(); }),
          role("watchdog", all.watchdog, [this] { watchdog_.run(); })};
}

Status Node::Impl::wait_until_listening() {
  Status status = loop_started_.get();
  const Status door = door_started_.get();
  if (status.is_ok()) status = door;
  return status;
}

/// Asks `done` every 5 ms. Polling is good enough here, because it happens only while the process
/// ends.
template <class Done>
bool Node::Impl::poll_until(std::uint32_t timeout_ms, Done done) {
  const std::uint64_t end_ms = base::boot_ms() + timeout_ms;
  std::unique_lock lock(mutex_);
  while (!done()) {
    if (base::boot_ms() >= end_ms) return false;
    role_ended_.wait_for(lock, std::chrono::milliseconds(5));
  }
  return true;
}

bool Node::Impl::drain(std::uint32_t timeout_ms) {
  std::vector<LoopEvent> events;
  events.emplace_back(DrainEvent{});
  loop_.post(std::move(events));
  const bool drained = poll_until(timeout_ms, [this] {
    const auto status = shared_.board.read();
    return status->replica.draining && status->replica.pending_requests == 0 &&
           status->replica.core.role != raft::Role::kLeader;
  });
  door_.drain_etcd();
  (void)poll_until(timeout_ms, [this] { return door_.is_etcd_drained(); });
  return drained;
}

void Node::Impl::stop() {
  volume_.reset();
  door_.stop();
  loop_.stop();
  log_.stop();
  apply_.stop();
  disk_.stop();
  passwords_.stop();
  reader_.stop();
  ack_flag_.stop();
  watchdog_.stop();
}

bool Node::Impl::wait_until_stopped(std::uint32_t timeout_ms) {
  return poll_until(timeout_ms, [this] { return running_ == 0; });
}

Result<std::unique_ptr<Node>> Node::open(const Config& config, LogSink& lines, FaultPlane& faults,
                                         End end) {
  const auto gate =
      storage::VolumeGate::open(config.data_dir, faults.storage());  // Shared keeps it
  const storage::VolumeOwner opening(config.data_dir, {rocksdb_warnings(lines)});
  storage::DataDirectoryOptions options;
  options.path = config.data_dir;
  options.cluster = config.cluster;
  options.member = config.self;
  options.faults = config.allow_faults ? &faults.storage() : nullptr;
  options.max_cluster_version = config.max_cluster_version;
  if (Status status = convert_if_old(options, lines); !status.is_ok()) return status;
  auto directory = storage::DataDirectory::open(options);
  if (!directory) return directory.status();
  if (const std::string& why = directory.value()->warning(); !why.empty())
    lines.write(LogLevel::kWarn, "this member will fail when it needs a snapshot",
                {{"reason", why}});
  const storage::LogContents& log = directory.value()->log().contents();
  const bool replaceable = holds_everything(log.first(), log.quarantine.has_value());
  storage::MemoryBudget memory = memory_budget(config.memory_bytes, memory_limit());
  if (config.quota_bytes != 0) memory.quota_bytes = config.quota_bytes;
  auto state = storage::open_state(directory.value()->member_directory(),
                                   replaceable ? base::MemberId() : config.self,
                                   config.allow_faults ? &faults.storage().state : nullptr, memory);
  if (!state) return state.status();
  if (!state->set_aside_reason.empty()) {
    lines.write(LogLevel::kError, "the state cannot be used: it was set aside, and comes anew",
                {{"path", config.data_dir + "/member/discarded-state"},
                 {"reason", state->set_aside_reason}});
  }
  if (!state->damage.empty()) {
    lines.write(LogLevel::kError, "the state is damaged, and used all the same",
                {{"effect", "this member ends when a damaged row is read"},
                 {"why", "no other voter has a copy"},
                 {"reason", state->damage}});
  }
  const std::unique_ptr<kv::StateMachine>& machine = state->machine;
  machine->before_upgrade(upgrade_gate(config, directory.value()->log(), lines));
  auto recovered = storage::reconcile(
      directory.value()->log(), machine->position(),
      config.join ? raft::Configuration() : first_configuration(config, directory.value()->log()));
  if (!recovered) return recovered.status();
  if (Status status = check_pin(config, recovered.value()); !status.is_ok()) return status;
  if (Status status = judge_certificates(config, recovered.value(), lines); !status.is_ok())
    return status;
  auto fenced = read_fence(directory.value()->member_directory());
  if (!fenced) return fenced.status();
  log_opening(config, directory.value()->log(), recovered.value(), machine->position(), memory,
              lines);
  return std::unique_ptr<Node>(new Node(std::make_unique<Impl>(
      config, lines, std::move(end), faults, std::move(directory).value(),
      std::move(state->machine), std::move(recovered).value(), std::move(fenced).value())));
}

Node::Node(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
Node::~Node() = default;
std::vector<Node::Role> Node::roles() {
  return impl_->roles();
}
Status Node::wait_until_listening() {
  return impl_->wait_until_listening();
}
std::uint16_t Node::client_port() const {
  return impl_->door().client_port();
}
const Shared& Node::shared() const {
  return impl_->shared();
}
std::uint16_t Node::http_port() const {
  return impl_->door().http_port();
}
bool Node::drain(std::uint32_t timeout_ms) {
  return impl_->drain(timeout_ms);
}
void Node::stop() {
  impl_->stop();
}
bool Node::wait_until_stopped(std::uint32_t timeout_ms) {
  return impl_->wait_until_stopped(timeout_ms);
}

}  // namespace server

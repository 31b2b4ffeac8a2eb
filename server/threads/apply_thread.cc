#include "server/threads/apply_thread.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/scheduler_times.h"
#include "kv/size.h"
#include "raft/configuration.h"
#include "server/replica/applied_entry.h"
#include "server/replica/replay_point.h"

namespace server {
namespace {

using base::Code;
using base::Status;

constexpr std::uint32_t kIdleMs = 1000;
constexpr std::uint32_t kLearnEveryMs = 1000;
/// A state is quiet so long after its last write.
constexpr std::uint64_t kQuietMs = 2000;

}  // namespace

ApplyThread::ApplyThread(std::unique_ptr<kv::StateMachine> machine, PostToLoop post, Fatal fatal,
                         Activity& activity, ProcessFaults& faults)
    : machine_(std::move(machine)),
      post_(std::move(post)),
      fatal_(std::move(fatal)),
      activity_(activity),
      faults_(faults),
      sessions_(machine_->sessions()),
      written_ms_(machine_->revision_time().milliseconds()) {
  learn_durable_position();
}

void ApplyThread::apply(std::vector<raft::EntryPtr> entries, base::Ordinal log_ordinal) {
  queue_.push(ApplyWork{std::move(entries), log_ordinal});
}
void ApplyThread::read(std::uint64_t request, kv::Transaction transaction) {
  queue_.push(ReadWork{request, std::move(transaction)});
}
void ApplyThread::flush() {
  queue_.push(FlushWork{});
}

Status ApplyThread::flush_state() {
  Status status = machine_->flush();
  learn_durable_position();
  return status;
}

/// Learns how far the state is durable. That may read the disk, so the loop thread, which needs the
/// answer, cannot ask the state itself: it would hang with the disk.
void ApplyThread::learn_durable_position() {
  const auto position = machine_->durable_position();
  durable_applied_.store(position ? position->applied.value : 0, std::memory_order_relaxed);
  unflushed_.durable(durable_applied());
  unflushed_us_.store(unflushed_.us(), std::memory_order_relaxed);
}

/// Flushes in the background if a restart would repeat too much work.
Status ApplyThread::bound_unflushed_work() {
  const std::uint64_t now_ms = base::boot_ms();
  if (unflushed_.us() < repeated_ms_ * 1000 || now_ms < next_flush_ms_) return Status::ok();
  next_flush_ms_ = now_ms + kLearnEveryMs;
  learn_durable_position();
  return unflushed_.us() < repeated_ms_ * 1000 ? Status::ok() : begin_flush();
}

/// The replica asks again and again, until durable_applied() has risen.
Status ApplyThread::flush_for_cut() {
  const base::Index known = durable_applied();
  learn_durable_position();
  return durable_applied() > known ? Status::ok() : begin_flush();
}

/// One flush at a time: it may take long on a busy disk, and each makes new files.
Status ApplyThread::begin_flush() {
  if (is_flushing()) return Status::ok();
  Status status = machine_->begin_flush();
  if (status.code() == base::Code::kOverloaded) return Status::ok();  // each caller comes again
  flushes_through_ = machine_->position().applied;
  return status;
}

/// However little they hold, a few flushes make RocksDB rewrite the tables of the first level that
/// they overlap. So the pause grows with the state, up to about the size of that level.
std::uint64_t ApplyThread::quiet_flush_every_ms(std::uint64_t state_bytes) {
  constexpr std::uint64_t kBytesPerMs = 200, kMinMs = 10'000, kMaxMs = 600'000;
  return std::clamp(state_bytes / kBytesPerMs, kMinMs, kMaxMs);
}

/// After a crash, a member whose state lacks a write or a change of the rights refuses reads until
/// it has a leader (server/replica/replay_point.h). A flush in the background keeps that rare.
Status ApplyThread::flush_for_restart() {
  const std::uint64_t now_ms = base::boot_ms();
  const bool is_quiet = last_write_ > durable_applied() && now_ms >= quiet_flush_ms_;
  const bool is_due = is_quiet || machine_->rights()->changed > durable_applied();
  if (!is_due || is_flushing()) return Status::ok();
  Status status = begin_flush();
  if (is_flushing())
    quiet_flush_ms_ = now_ms + quiet_flush_every_ms(space_ != nullptr ? space_->state_bytes() : 0);
  return status;
}

/// Queues the event about changed leases. It must come before the event of the entry that changed
/// them, since the loop answers questions about leases as soon as it hears of that entry.
void ApplyThread::report_leases() {
  auto changes = machine_->take_lease_changes();
  if (!changes.empty()) events_.emplace_back(LeasesChanged{std::move(changes)});
}

/// Before the events of the same entries leave. Returns whether the rights have changed.
bool ApplyThread::show_rights() {
  if (board_ == nullptr) return false;
  if (const std::string& applied = machine_->position().configuration;
      applied != shown_configuration_) {
    shown_configuration_ = applied;
    if (const auto decoded = raft::decode_configuration(applied))
      board_->publish_revoked(decoded->revoked);
  }
  if (machine_->rights() == shown_rights_) return false;
  shown_rights_ = machine_->rights();
  board_->publish(shown_rights_);
  return true;
}

void ApplyThread::run() {
  // The first change only says that the list begins anew.
  if (auto leases = machine_->take_lease_changes(); leases.size() > 1) {
    events_.emplace_back(LeasesChanged{std::move(leases)});
    send_events();
  }
  for (;;) {
    std::vector<Work> batch = queue_.wait(idle_ms());
    if (batch.empty() && queue_.finished()) break;
    patience_ = {};
    Status status;
    for (auto work = batch.begin(); work != batch.end() && status.is_ok(); ++work) {
      if (work + 1 == batch.end() || !merge(*work, work[1])) status = serve(*work);
    }
    if (status.is_ok()) status = serve_pulls_that_wait();
    if (status.is_ok()) {
      const Busy busy(activity_, base::boot_ms());
      if (is_flushing()) learn_durable_position();
      look_for_compacted();
      status = continue_sweep();
    }
    send_events();
    // RocksDB also flushes by itself when its memory is full. So this looks once a second how far
    // the state is durable.
    if (status.is_ok() && base::boot_ms() >= next_learning_ms_) {
      const Busy busy(activity_, base::boot_ms());
      next_learning_ms_ = base::boot_ms() + kLearnEveryMs;
      (void)take_core_wait_us();
      learn_durable_position();
      if (space_ != nullptr) space_->note_state(machine_->reclaim(is_full() || defragments()));
      status = flush_for_restart();
    }
    if (!status.is_ok()) return end(std::move(status));
  }
  if (Status status = flush_state(); !status.is_ok()) end(std::move(status));
}

void ApplyThread::end(Status status) {
  const Busy busy(activity_, base::boot_ms());
  if (judge_ && !entry_failed_) status = judge_(status);
  fatal_(status);
}

/// If both are entries, puts those of `work` before those of `next`. So a delay that each batch
/// has is paid once, however many have queued up behind it.
bool ApplyThread::merge(Work& work, Work& next) {
  auto* first = std::get_if<ApplyWork>(&work);
  auto* second = std::get_if<ApplyWork>(&next);
  if (first == nullptr || second == nullptr) return false;
  first->entries.insert(first->entries.end(), second->entries.begin(), second->entries.end());
  second->entries = std::move(first->entries);
  return true;
}

Status ApplyThread::serve(Work& work) {
  const std::uint64_t began_us = base::boot_us();
  const Busy busy(activity_, began_us / 1000);
  faults_.stall_apply.hold();
  faults_.slow_apply.delay();
  if (auto* apply_work = std::get_if<ApplyWork>(&work)) {
    const std::uint64_t used_us = processor_us(activity_).value_or(0);
    Status status = apply_all(*apply_work);
    const std::uint64_t due_us = began_us + processor_us(activity_).value_or(0) - used_us;
    activity_.waited_us += blocked_us(std::max(base::boot_us(), due_us) - due_us);
    ++activity_.batches;
    if (std::exchange(patience_, {})()) send_events();
    return status;
  }
  if (auto* read_work = std::get_if<ReadWork>(&work)) return serve_read(*read_work);
  if (auto* freeze_work = std::get_if<FreezeWork>(&work)) return serve_freeze(*freeze_work);
  if (auto* install_work = std::get_if<InstallWork>(&work)) return serve_install(*install_work);
  if (auto* pull_work = std::get_if<PullWork>(&work)) return serve_pull(*pull_work);
  if (auto* count = std::get_if<kv::RangeCount>(&work)) {
    machine_->remember(std::move(*count));
    return Status::ok();
  }
  if (const auto* failed = std::get_if<FailedRead>(&work))
    return is_answer(failed->status.code()) ? Status::ok() : failed->status;
  return flush_for_cut();
}

/// How much of a time off the CPU this thread has not waited for a core. To ask the kernel takes
/// longer than to apply a put. So all its waits since the last question count, up to a second.
std::uint64_t ApplyThread::blocked_us(std::uint64_t off_cpu_us) {
  constexpr std::uint64_t kNegligibleUs = 200;
  if (off_cpu_us < kNegligibleUs) return off_cpu_us;
  return off_cpu_us - std::min(off_cpu_us, take_core_wait_us());
}

std::uint64_t ApplyThread::take_core_wait_us() {
  const auto times = base::read_scheduler_times();
  return times ? (times->waited_ns - std::exchange(core_wait_ns_, times->waited_ns)) / 1000 : 0;
}

Status ApplyThread::serve_pull(PullWork& work) {
  const base::Revision now = machine_->position().revision;
  const ChangesPull& pull = work.pull;
  if (pull.after && *pull.after >= now) {
    waiting_pulls_.push_back(std::move(work));
    has_waiting_pull_.store(true, std::memory_order_relaxed);
    return Status::ok();
  }
  base::Result<kv::Changes> read = kv::Changes{.after = now, .through = now};
  if (pull.after)
    read =
        machine_->changes(*pull.after, pull.previous, pull.bytes, pull.ranges, pull.fragment_from);
  if (!read.is_ok() && !is_answer(read.status().code())) return read.status();
  work.done({pull.id, std::move(read), machine_->position()});
  return Status::ok();
}

/// Looks again for changes that watches wait for. Results of writes and reads are sent first, so
/// that clients do not wait for other clients' watches.
Status ApplyThread::serve_pulls_that_wait() {
  pulled_revision_.store(machine_->position().revision.value);
  for (PullWork& work : next_pulls_.drain()) waiting_pulls_.push_back(std::move(work));
  if (waiting_pulls_.empty()) return Status::ok();
  watched_until_ms_.store(base::boot_ms() + kWatchedMs, std::memory_order_relaxed);
  has_waiting_pull_.store(false, std::memory_order_relaxed);
  send_events();
  const Busy busy(activity_, base::boot_ms());
  for (PullWork& work : std::exchange(waiting_pulls_, {})) {
    const Status status = serve_pull(work);
    if (!status.is_ok()) return status;
  }
  return Status::ok();
}

Status ApplyThread::serve_freeze(FreezeWork& work) {
  auto frozen = machine_->snapshot();
  if (!frozen) return frozen.status();
  work.take(std::move(frozen).value());
  return Status::ok();
}

Status ApplyThread::serve_install(InstallWork& work) {
  const Status status = machine_->install(std::move(work.store));
  if (!status.is_ok()) return status;
  sessions_.store(machine_->sessions(), std::memory_order_relaxed);
  written_ms_.store(machine_->revision_time().milliseconds(), std::memory_order_relaxed);
  // The other state may have compacted history that was removed in this one.
  swept_for_ = base::Revision();
  sweep_pace_ = SweepPace();
  if (space_ != nullptr) space_->note_install();
  learn_durable_position();
  report_leases();
  show_rights();
  events_.emplace_back(StateReplaced{std::move(work.snapshot), machine_->position()});
  return Status::ok();
}

Status ApplyThread::apply_all(ApplyWork& work) {
  std::vector<raft::EntryPtr> slice;
  std::size_t bytes = 0;
  for (auto& entry : work.entries) {
    bytes += entry->size_bytes();
    const bool scrubs =
        entry->kind == raft::EntryKind::kCommand && storage::is_scrub(entry->payload);
    slice.push_back(std::move(entry));
    const bool full = slices_ && (bytes >= kAppliedBytes || slice.size() >= slice_entries_);
    if (!full && !scrubs) continue;
    Status status = apply_slice(std::exchange(slice, {}), work.log_ordinal);
    if (status.is_ok() && scrubs) status = begin_scrub();
    if (status.is_ok()) status = continue_sweep();
    if (!status.is_ok()) return status;
    send_events();
    bytes = 0;
  }
  if (slice.empty()) return Status::ok();
  return apply_slice(std::move(slice), work.log_ordinal);
}

Status ApplyThread::begin_scrub() {
  if (!scrub_) return Status::ok();
  auto frozen = machine_->snapshot();
  if (!frozen) return frozen.status();
  scrub_(std::move(frozen).value());
  return Status::ok();
}

/// Chooses how many entries the next slice has, so that it takes about kSliceMs. The loop hears of
/// each slice. So a member that has much to apply, on a machine that has little time for it, is not
/// taken for one that hangs.
void ApplyThread::size_next_slice(std::size_t entries, std::uint64_t took_us) {
  const std::uint64_t fitting = entries * kSliceMs * 1000 / std::max<std::uint64_t>(took_us, 1);
  slice_entries_ = std::clamp<std::size_t>(fitting, 1, std::max<std::size_t>(2 * entries, 64));
}

Status ApplyThread::apply_slice(std::vector<raft::EntryPtr> entries, base::Ordinal log_ordinal) {
  const std::uint64_t began_us = base::boot_us();
  std::vector<kv::AppliedEntry> applied;
  applied.reserve(entries.size());
  for (const auto& entry : entries) {
    auto one = to_applied(*entry);
    if (!one) {
      entry_failed_ = true;
      return one.status();
    }
    if (one->command && changes_data(*one->command)) {
      last_write_ = one->index;
      quiet_flush_ms_ = std::max(quiet_flush_ms_, began_us / 1000 + kQuietMs);
      const auto* write = std::get_if<kv::Write>(&*one->command);
      if (space_ != nullptr && one->index > replayed_ && write != nullptr &&
          kv::stores(write->transaction))
        space_->note_puts(entry->size_bytes());
    }
    applied.push_back(std::move(one).value());
  }
  auto replies = machine_->apply(applied, log_ordinal);
  if (!replies) return replies.status();
  sessions_.store(machine_->sessions(), std::memory_order_relaxed);
  written_ms_.store(machine_->revision_time().milliseconds(), std::memory_order_relaxed);
  report_leases();
  const bool changed_rights = show_rights();
  const std::uint64_t took_us = base::boot_us() - began_us;
  size_next_slice(applied.size(), took_us);
  unflushed_.applied(machine_->position().applied, took_us);
  events_.emplace_back(EntriesApplied{std::move(entries), std::move(replies).value(),
                                      machine_->position(), changed_rights});
  return bound_unflushed_work();
}

Status ApplyThread::serve_read(ReadWork& work) {
  if (unsent_bytes_->load(std::memory_order_relaxed) > kUnsentBytes) {
    answer_read(work.request,
                Status(Code::kOverloaded, "this member has more answers to send than it gets sent"),
                machine_->position());
    return Status::ok();
  }
  // Many short reads in a row keep entries waiting, too.
  constexpr std::uint64_t kAllReadsUs = 200'000;
  const auto is_late = [this, own = base::ReadPatience()] {
    return own() || patience_.waited_us() >= kAllReadsUs;
  };
  auto begun = machine_->begin_read(work.transaction, kSliceBytes, is_late);
  if (!begun.is_ok()) {
    if (!is_answer(begun.status().code())) return begun.status();
    answer_read(work.request, begun.status(), machine_->position());
  } else if (begun.value()->done()) {
    answer_read(work.request, begun.value()->take(), machine_->position());
  } else {
    begun.value()->tell_count([this](kv::RangeCount count) { queue_.push(std::move(count)); });
    auto frozen = machine_->snapshot();
    if (!frozen) return frozen.status();
    auto state = std::make_shared<kv::StateSnapshot>(std::move(frozen).value());
    events_.emplace_back(
        ReadDone{work.request, kv::TransactionResult(), machine_->position(), nullptr,
                 std::make_shared<UnfinishedRead>(std::move(begun).value(), std::move(state))});
  }
  return Status::ok();
}

/// Up to which revision compacted history may go now. While anybody watches, it stays for kSpareMs
/// at least: what was compacted at the last look may go, and what is compacted now is noted for the
/// next one. Clients of etcd may begin a watch at the compacted revision itself. So its changes
/// stay until the next compaction; if they hold much room, until the next write or a defrag.
base::Revision ApplyThread::may_sweep_through(bool full) {
  const kv::Position& position = machine_->position();
  const std::uint64_t now_ms = base::boot_ms();
  if (full) return position.compacted;
  const bool stays =
      (position.compacted == position.revision && !defragments()) || is_small(position.compacted);
  const base::Revision compacted(position.compacted.value - (stays ? 1 : 0));
  if (!watched()) return compacted;
  if (now_ms < next_spare_ms_) return swept_for_;
  next_spare_ms_ = now_ms + kSpareMs;
  return std::exchange(spared_, compacted);
}

/// Whether this revision has replaced no more than kv::kPreviousBytes.
bool ApplyThread::is_small(base::Revision revision) {
  if (revision <= kv::kFirstRevision) return true;
  if (std::exchange(measured_, revision) == revision) return measured_is_small_;
  const auto read = machine_->changes(base::Revision(revision.value - 1), true, 1);
  const auto is_whole = [](const kv::Change& each) {
    return each.previous || (!each.event.deleted && each.event.item.version <= 1);
  };
  return measured_is_small_ = read.is_ok() && std::ranges::all_of(read->changes, is_whole);
}

/// To be called when all watches that wait have got what is there. Otherwise they could lose it.
void ApplyThread::look_for_compacted() {
  const std::uint64_t now_ms = base::boot_ms();
  if (!is_full() && now_ms < next_look_ms_) return;
  next_look_ms_ = now_ms + kLookMs;
  const base::Revision through = may_sweep_through(is_full());
  if (through <= swept_for_) return;
  swept_for_ = through;
  sweeps_ = true;
}

/// Removes a little of the history that was compacted, if that is due. On a full disk it is always
/// due, because writes wait for the room.
Status ApplyThread::continue_sweep() {
  const std::uint64_t began_us = base::boot_us();
  sweep_pace_.reached(machine_->position().revision);
  if (!sweeps_) sweep_pace_.done();
  if (!sweeps_ || (!is_full() && sweep_pace_.rest_us(began_us) > 0)) return Status::ok();
  send_events();  // nobody needs to wait for the removal
  std::uint64_t last_us = began_us;
  do {
    const auto swept = machine_->sweep(kSweepBytes, swept_for_);
    if (!swept.is_ok()) return swept.status();
    sweeps_ = swept->more;
    const std::uint64_t now_us = base::boot_us();
    sweep_pace_.worked(now_us, now_us - std::exchange(last_us, now_us), swept->revisions);
  } while (sweeps_ && (sweep_pace_.is_behind() || is_full()) &&
           last_us - began_us < kSliceMs * 1000);
  if (!sweeps_) sweep_pace_.done();
  return Status::ok();
}

/// How long to wait for work if there is none.
std::uint32_t ApplyThread::idle_ms() const {
  if (!sweeps_) return kIdleMs;
  if (is_full()) return 0;
  const std::uint64_t rest_ms = (sweep_pace_.rest_us(base::boot_us()) + 999) / 1000;
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(rest_ms, kIdleMs));
}

std::shared_ptr<void> ApplyThread::count(std::size_t bytes) {
  *unsent_bytes_ += bytes;
  return {nullptr, [all = unsent_bytes_, bytes](void*) { *all -= bytes; }};
}

void ApplyThread::answer_read(std::uint64_t request, base::Result<kv::TransactionResult> result,
                              kv::Position position) {
  std::shared_ptr<void> counted;
  if (result.is_ok()) {
    const std::size_t bytes = kv::size_bytes(result.value());
    events_bytes_ += bytes;
    counted = count(bytes);
  }
  events_.emplace_back(
      ReadDone{request, std::move(result), std::move(position), std::move(counted)});
  if (events_bytes_ >= kSliceBytes) send_events();
}

void ApplyThread::send_events() {
  events_bytes_ = 0;
  if (!events_.empty()) post_(std::exchange(events_, {}));
}

}  // namespace server

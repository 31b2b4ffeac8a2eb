#include "sim/member/apply_worker.h"

#include <algorithm>
#include <utility>

#include "server/replica/applied_entry.h"
#include "storage/codec.h"

namespace sim {
namespace {

/// Slices are small, so that members reach many equal positions at which the checks compare them.
constexpr std::uint64_t kSliceEntries = 6;
constexpr std::uint64_t kSliceBytes = 400;  // at most so much of a read at once

bool is_scrub(const raft::EntryPtr& entry) {
  return entry->kind == raft::EntryKind::kCommand && storage::is_scrub(entry->payload);
}

}  // namespace

ApplyWorker::ApplyWorker(EventQueue& queue, base::Random& random, const ApplyBehaviour& behaviour,
                         std::unique_ptr<kv::StateMachine> machine, bool skip_entry,
                         ApplyCompletions completions)
    : queue_(queue),
      random_(random),
      behaviour_(behaviour),
      machine_(std::move(machine)),
      skip_entry_(skip_entry),
      completions_(std::move(completions)) {}

ApplyWorker::~ApplyWorker() {
  *alive_ = false;
}

void ApplyWorker::apply(std::vector<raft::EntryPtr> entries, base::Ordinal log_ordinal) {
  completions_.handed(entries);
  push(ApplyWork{std::move(entries), log_ordinal});
}
void ApplyWorker::read(std::uint64_t request, kv::Transaction transaction) {
  push(ReadWork{request, std::move(transaction)});
}
void ApplyWorker::flush() {
  push(FlushWork{});
}

void ApplyWorker::freeze(std::function<void(kv::StateSnapshot)> take) {
  push(FreezeWork{std::move(take)});
}
void ApplyWorker::install(std::unique_ptr<kv::IncomingEngine> store, raft::SnapshotMeta snapshot) {
  push(InstallWork{std::move(store), std::move(snapshot)});
}

base::Index ApplyWorker::durable_applied() const {
  const auto position = machine_->durable_position();
  return position ? position->applied : base::Index();
}

void ApplyWorker::push(Work work) {
  queue_of_work_.push_back(std::move(work));
  schedule();
}

void ApplyWorker::schedule() {
  if (scheduled_ || failed_ || behaviour_.hangs || idle()) return;
  const Time delay = (installs() ? behaviour_.install_delay : behaviour_.delay).draw(random_);
  waited_ = delay;
  serve_after(delay + std::exchange(owed_, 0));
}

bool ApplyWorker::installs() const {
  return long_reads_.empty() && !queue_of_work_.empty() &&
         std::holds_alternative<InstallWork>(queue_of_work_.front());
}

void ApplyWorker::end_installation(Time span) {
  if (scheduled_ && installs()) serve_after(random_.below(span));
}

void ApplyWorker::serve_after(Time delay) {
  scheduled_ = true;
  queue_.after(delay, [this, alive = alive_, turn = ++turn_] {
    if (!*alive || turn != turn_) return;
    scheduled_ = false;
    if (!behaviour_.hangs) serve();
    schedule();
  });
}

void ApplyWorker::report_leases() {
  auto changes = machine_->take_lease_changes();
  if (!changes.empty()) completions_.leases(std::move(changes));
}

void ApplyWorker::wake() {
  schedule();
}

void ApplyWorker::serve() {
  if (!long_reads_.empty() && (queue_of_work_.empty() || random_.below(2) == 0)) {
    LongRead read = std::move(long_reads_.front());
    long_reads_.pop_front();
    const base::Status status = read.reading->advance(random_.between(1, kSliceBytes));
    return go_on(std::move(read), status);
  }
  if (auto* work = std::get_if<ApplyWork>(&queue_of_work_.front())) {
    ++times_.apply_batches;
    times_.apply_waited_us += waited_;
    return serve_slice(*work);
  }
  Work work = std::move(queue_of_work_.front());
  queue_of_work_.pop_front();
  if (const auto* read_work = std::get_if<ReadWork>(&work)) return serve_read(*read_work);
  if (auto* install_work = std::get_if<InstallWork>(&work)) return serve_install(*install_work);
  if (auto* freeze_work = std::get_if<FreezeWork>(&work)) return serve_freeze(*freeze_work);
  if (base::Status status = machine_->flush(); !status.is_ok()) {
    failed_ = true;
    completions_.fatal(status);
  }
}

void ApplyWorker::serve_read(const ReadWork& work) {
  owed_ = behaviour_.request_cost;
  auto begun = machine_->begin_read(work.transaction, random_.between(1, kSliceBytes));
  LongRead read{work.request, nullptr, machine_->position()};
  if (begun.is_ok()) read.reading = std::move(begun).value();
  go_on(std::move(read), begun.status());
}

void ApplyWorker::go_on(LongRead read, const base::Status& status) {
  if (!status.is_ok() && !server::is_answer(status.code())) {
    failed_ = true;
    return completions_.fatal(status);
  }
  if (!status.is_ok()) return completions_.read_done(read.request, status, read.position);
  if (read.reading->done()) {
    return completions_.read_done(read.request, read.reading->take(), read.position);
  }
  long_reads_.push_back(std::move(read));
}

void ApplyWorker::serve_freeze(FreezeWork& work) {
  auto frozen = machine_->snapshot();
  if (!frozen) {
    failed_ = true;
    return completions_.fatal(frozen.status());
  }
  work.take(std::move(frozen).value());
}

void ApplyWorker::serve_install(InstallWork& work) {
  if (base::Status status = machine_->install(std::move(work.store)); !status.is_ok()) {
    failed_ = true;
    return completions_.fatal(status);
  }
  report_leases();
  completions_.installed(std::move(work.snapshot), machine_->position());
}

void ApplyWorker::serve_slice(ApplyWork& work) {
  const std::size_t most =
      std::min<std::size_t>(work.entries.size(), random_.between(1, kSliceEntries));
  // A scrub ends its slice.
  const auto last = work.entries.begin() + static_cast<std::ptrdiff_t>(most - 1);
  const auto end = std::find_if(work.entries.begin(), last, is_scrub) + 1;
  owed_ = static_cast<Time>(end - work.entries.begin()) * behaviour_.request_cost;
  std::vector<raft::EntryPtr> entries(work.entries.begin(), end);
  const base::Ordinal log_ordinal = work.log_ordinal;
  work.entries.erase(work.entries.begin(), end);
  if (work.entries.empty()) queue_of_work_.pop_front();

  std::vector<kv::AppliedEntry> applied;
  for (const auto& entry : entries) {
    auto one = server::to_applied(*entry);
    if (!one) {
      failed_ = true;
      return completions_.fatal(one.status());
    }
    if (skip_entry_ && entry->index.value == kSkipped) one->command.reset();
    applied.push_back(std::move(one).value());
  }
  auto replies = machine_->apply(applied, log_ordinal);
  if (!replies) {
    failed_ = true;
    return completions_.fatal(replies.status());
  }
  if (behaviour_.flushes_often && !random_.chance(4)) {
    if (base::Status status = machine_->flush(); !status.is_ok()) {
      failed_ = true;
      return completions_.fatal(status);
    }
  }
  if (random_.chance(4)) {
    const auto swept = machine_->sweep(random_.between(1, 4 * kSliceBytes));
    if (!swept.is_ok()) {
      failed_ = true;
      return completions_.fatal(swept.status());
    }
  }
  if (is_scrub(entries.back())) queue_of_work_.emplace_front(FreezeWork{completions_.scrub});
  report_leases();
  completions_.applied(std::move(entries), std::move(replies).value(), machine_->position());
}

}  // namespace sim

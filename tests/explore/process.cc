#include "tests/explore/process.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "tests/explore/fields.h"
#include "tests/explore/invariants.h"

namespace raft {
FIELDS(explore::Disk, (hard_state, ordinal, openings, marker, last, state, quarantined, has_lied),
       ());
}  // namespace raft

namespace explore {

std::string bytes_of(raft::Message& message, Logs& logs) {
  Archive writer(logs);
  writer(message);
  return writer.bytes();
}

Process::Process(const Bounds& bounds, Logs& logs, std::uint32_t slot)
    : bounds_(bounds), logs_(logs), slot_(slot) {
  open();
}

Process::Process(const Bounds& bounds, Logs& logs, const std::string& bytes)
    : bounds_(bounds), logs_(logs) {
  Archive reader(logs, bytes.data());
  archive(reader);
}

std::string Process::bytes() {
  Archive writer(logs_);
  archive(writer);
  return writer.bytes();
}

void Process::archive(Archive& archive) {
  archive(slot_, disk_, epoch_, recovered_, earlier_openings_, is_slow_, writes_, deferred_,
          snapshot_);
  if (archive.reads()) make_core({});
  archive(*core_->impl_);
}

const raft::Configuration& Process::configuration() const {
  return core_->impl_->configuration();
}

Tip Process::log() const {
  return logs_.tip(core_->impl_->log_.last_hash());
}

raft::Configuration Process::configuration_in(Tip tip) const {
  if (const raft::Configuration* newest = logs_.configuration_in(tip)) return *newest;
  raft::Configuration first;
  for (std::uint32_t i = 0; slot_ < bounds_.members && i < bounds_.members; ++i)
    first.voters.push_back({bounds_.id_of(i)});
  return first;
}

// ---- Starts ----

void Process::make_core(raft::Recovered recovered) {
  raft::Options options{bounds_.id_of(slot_), Bounds::incarnation_of(slot_), opening()};
  options.heartbeat_ticks = 1;
  options.election_ticks = 3;
  options.append_bytes = 1;  // one entry a message
  recovered.recovered_ordinal = recovered_;
  recovered.earlier_openings = earlier_openings_;
  core_.emplace(options, std::move(recovered));
}

/// Begins an opening from the disk, as the table in docs/design.md says.
void Process::open() {
  ++epoch_;
  is_slow_ = false;
  writes_.clear();
  deferred_.clear();
  snapshot_.reset();
  recovered_ = disk_.ordinal;
  earlier_openings_ = disk_.openings;
  std::erase_if(disk_.openings, [&](const auto& each) { return each.recovered >= recovered_; });
  disk_.openings.push_back({opening(), recovered_});
  const bool reaches_log = logs_.index(disk_.state) >= logs_.index(disk_.marker);
  if (reaches_log && !logs_.holds(disk_.last, disk_.state)) {
    disk_.marker = disk_.last = disk_.state;
    disk_.ordinal = {epoch_, 1};
  }
  raft::Recovered found;
  found.hard_state = disk_.hard_state;
  found.durable_ordinal = disk_.ordinal;
  const raft::Entry &marker = *logs_.entry(disk_.marker), &applied = *logs_.entry(disk_.state);
  found.marker = {marker.index, marker.term, marker.hash};
  for (std::uint64_t i = marker.index.value + 1; i <= logs_.index(disk_.last); ++i) {
    const raft::EntryPtr& entry = logs_.entry(logs_.prefix(disk_.last, i));
    found.metas.push_back(
        {entry->term, entry->hash, static_cast<std::uint32_t>(entry->size_bytes())});
    if (entry->index > applied.index) found.entries.push_back(entry);
  }
  found.applied = applied.index;
  found.applied_time = applied.time;
  found.configuration = configuration_in(disk_.state);
  found.quarantined = disk_.quarantined;
  make_core(std::move(found));
}

// ---- Actions ----

bool Process::act(Action action, const raft::Message* message) {
  raft::Core::Impl& core = *core_->impl_;
  // Any time may have passed. So a follower is free to vote, and a learner has had time to catch
  // up.
  if (raft::Follower* follower = core.follower())
    follower->silent_ticks = core.options_.election_ticks;
  if (raft::Leader* leader = core.leader()) leader->caught_up_floor = raft::Index(1);
  if (!begin(action, message)) return false;
  for (; !inputs_.empty(); inputs_.pop_front()) serve(core_->step(std::move(inputs_.front())));
  check_process(*this, logs_);
  // Repeated messages could raise these counters without end.
  const raft::Core::Impl& now = *core_->impl_;
  return now.term().value <= bounds_.terms && now.remote_read_counter_ <= 2 &&
         now.transfer_counter_ <= 2 && now.store_counter_ <= 3;
}

/// Changes the disk, and queues the inputs for the core.
bool Process::begin(Action action, const raft::Message* message) {
  const auto input = [this](raft::Input next) {
    inputs_.push_back(std::move(next));
    return true;
  };
  raft::Core::Impl& core = *core_->impl_;
  switch (action.kind) {
    case Kind::kDeliver:
      return input(raft::Receive{*message});
    case Kind::kPropose:
      return input(raft::Propose{{{1, raft::HybridTime(), "x"}}});
    case Kind::kRead:
      return input(raft::ReadBarrier{{action.arg}});
    case Kind::kTransfer:
      return input(raft::TransferLeadership{1, raft::MemberId(action.arg), "asked"});
    case Kind::kResign: {
      const raft::MemberId next(action.arg);
      if (next == core.options_.self || configuration().find_voter(next) == nullptr) return false;
      core.give_up_leadership("resigned", next);
      return input(raft::Tick());
    }
    case Kind::kWithdraw:
      if (core.follower() == nullptr || !core.follower()->leader) return false;
      core.follower()->withdrawn = true;
      [[fallthrough]];
    case Kind::kTimeout:
      core.election_timeout_ = 0;
      [[fallthrough]];
    case Kind::kTick:
      return input(raft::Tick());
    case Kind::kSlow:
      is_slow_ = true;
      return true;
    case Kind::kPersist:
      persist();
      return true;
    case Kind::kInstall:
      disk_.state = logs_.tip(snapshot_->hash);
      return input(raft::SnapshotInstalled{*std::exchange(snapshot_, std::nullopt)});
    case Kind::kCompact:
      return compact();
    case Kind::kCrash:
      return crash(static_cast<Crash>(action.arg));
    case Kind::kLose:
    case Kind::kLie:
      return lose(Loss(action.arg), action.kind == Kind::kLose);
    case Kind::kAdd:
    case Kind::kRemove:
    case Kind::kReplace:
    case Kind::kVoters:
      return change_members(action);
  }
  return false;
}

bool Process::crash(Crash how) {
  if (how == kStateFallsBack) {
    if (logs_.index(disk_.state) <= logs_.index(disk_.marker)) return false;
    disk_.state = disk_.marker;
  } else if (how == kLosesState) {
    if (disk_.marker == 0) return false;  // that is the same as falling back
    disk_.state = 0;
  }
  open();
  return true;
}

bool Process::lose(Loss loss, bool notices) {
  if (loss.entries > logs_.index(disk_.last) - logs_.index(disk_.marker)) return false;
  disk_.last = logs_.prefix(disk_.last, logs_.index(disk_.last) - loss.entries);
  disk_.state = logs_.prefix(disk_.state, logs_.index(disk_.last));
  if (loss.has_vote) {
    const raft::Term term = std::max(logs_.entry(disk_.last)->term, logs_.entry(disk_.state)->term);
    disk_.hard_state = {term, {}, {}};
  }
  const std::uint64_t writes = loss.entries + (loss.has_vote ? 1 : 0);
  disk_.ordinal.counter -= std::min(disk_.ordinal.counter, writes);
  (notices ? disk_.quarantined : disk_.has_lied) = true;
  open();
  return true;
}

bool Process::compact() {
  const raft::Core::Impl& core = *core_->impl_;
  const std::uint64_t through =
      std::min({core.cut_limit().value, core.applied_.value, logs_.index(disk_.last)});
  if (through <= logs_.index(disk_.marker) || snapshot_ || !writes_.empty()) return false;
  disk_.marker = logs_.prefix(disk_.last, through);
  inputs_.emplace_back(raft::LogCut{raft::Index(through)});
  return true;
}

/// Except for kVoters, as server/replica/membership.cc makes it. Nothing: that change makes no
/// sense.
std::optional<raft::Configuration> Process::next_configuration(Action action) const {
  raft::Configuration next;
  if (action.kind == Kind::kVoters) {
    for (std::uint32_t slot = 0; slot < bounds_.slots(); ++slot) {
      if ((action.arg >> slot & 1) != 0)
        next.voters.push_back({bounds_.id_of(slot), Bounds::incarnation_of(slot)});
    }
    std::ranges::sort(next.voters, {}, &raft::Member::id);
    return next;
  }
  next = configuration();
  raft::Member learner{raft::MemberId(action.arg)};
  const raft::Member* before = next.find(learner.id);
  if ((before == nullptr) != (action.kind == Kind::kAdd)) return std::nullopt;
  learner.promote = true;
  if (action.kind == Kind::kReplace) learner.replaced = before->incarnation;
  for (auto* members : {&next.voters, &next.learners})
    std::erase_if(*members, [&](const raft::Member& each) { return each.id == learner.id; });
  if (action.kind != Kind::kRemove) next.learners.push_back(learner);
  std::ranges::sort(next.learners, {}, &raft::Member::id);
  return next;
}

/// A change that the core refuses does not count as an action.
bool Process::change_members(Action action) {
  if (configuration().joint()) return false;
  const std::optional<raft::Configuration> next = next_configuration(action);
  if (!next || *next == configuration()) return false;
  raft::Output output = core_->step(raft::ChangeMembership{1, configuration(), *next});
  if (output.outcomes.at(0).code != base::Code::kOk) return false;
  serve(std::move(output));
  return true;
}

// ---- What the core asks for ----

void Process::serve(raft::Output output) {
  for (raft::PersistRequest& write : output.persist) {
    for (const raft::EntryPtr& entry : write.entries) check_entry(logs_.learn(entry), logs_);
    writes_.push_back(std::move(write));
  }
  check_output(output, *this);
  if (output.quarantine) {
    disk_.quarantined = true;
    deferred_.clear();
  }
  for (raft::Message& message : output.send) send(std::move(message));
  for (auto& each : output.send_once_persisted) deferred_.push_back(std::move(each));
  for (const raft::EntryPtr& entry : output.apply)
    disk_.state = check_follows(disk_.state, *entry, logs_);
  if (!output.apply.empty()) inputs_.emplace_back(raft::Applied{output.apply.back()->index});
  for (const raft::LoadRequest& load : output.loads) {
    raft::Loaded loaded{load.peer, load.from, {}};
    if (load.from.value > logs_.index(disk_.marker) && load.from.value <= logs_.index(disk_.last))
      loaded.entries.push_back(logs_.entry(logs_.prefix(disk_.last, load.from.value)));
    inputs_.emplace_back(std::move(loaded));
  }
  serve_snapshots(output);
  while (!is_slow_ && !writes_.empty()) persist();
}

/// A snapshot has one chunk. Its chain hash says all that it holds.
void Process::serve_snapshots(const raft::Output& output) {
  for (const raft::SnapshotReadRequest& read : output.snapshot_reads) {
    const Tip tip = read.index ? logs_.prefix(disk_.state, read.index.value) : disk_.state;
    const raft::Entry& last = *logs_.entry(tip);
    const raft::SnapshotMeta meta{last.index, last.term, last.hash, last.time,
                                  raft::encode(configuration_in(tip))};
    inputs_.emplace_back(raft::SnapshotRead{read.peer, meta, read.chunk,
                                            std::make_shared<const std::string>("state"), true,
                                            read.transfer});
  }
  for (const raft::SnapshotStoreRequest& store : output.snapshot_stores) {
    if (store.data != nullptr) inputs_.emplace_back(raft::SnapshotStored{store.id, true});
  }
  if (output.install_snapshot) snapshot_ = output.install_snapshot;
}

/// Completes the oldest write.
void Process::persist() {
  const raft::PersistRequest write = std::move(writes_.front());
  writes_.erase(writes_.begin());
  disk_.ordinal = write.ordinal;
  if (write.hard_state) disk_.hard_state = *write.hard_state;
  if (write.restart) disk_.marker = disk_.last = logs_.tip(write.restart->hash);
  if (write.truncate_from) disk_.last = logs_.prefix(disk_.last, write.truncate_from->value - 1);
  for (const raft::EntryPtr& entry : write.entries)
    disk_.last = check_follows(disk_.last, *entry, logs_);
  if (write.end_quarantine) {
    disk_.quarantined = false;
    disk_.openings.clear();
  }
  for (raft::DeferredMessage& each : std::exchange(deferred_, {})) {
    if (each.after <= disk_.ordinal) {
      send(std::move(each.message));
    } else {
      deferred_.push_back(std::move(each));
    }
  }
  inputs_.emplace_back(raft::Persisted{disk_.ordinal});
}

void Process::send(raft::Message message) {
  check_sent(message, *this, logs_);
  sent_.push_back(std::move(message));
}

}  // namespace explore

// What a process of a node does while it runs, one turn after the other: it takes in messages, what
// its disks have finished, and requests of clients. A failure may end it.
#include <utility>

#include "base/check.h"
#include "kv/state_machine.h"
#include "server/detector/member_status.h"
#include "sim/member/node.h"
#include "sim/member/node_process.h"
#include "storage/state/state_verdict.h"

namespace sim {
namespace {

/// From SIGTERM to the end of the process.
constexpr Time kDrain = 900 * kMillisecond;

/// The checks compare a reply with the model's, so they need it apart from the status of its call.
server::RequestOutcome outcome_of(server::Answer&& answer, bool is_read) {
  server::RequestOutcome outcome;
  outcome.header = answer.header;
  outcome.leader = answer.leader;
  outcome.is_read = is_read;
  if (!answer.is_reply) {
    outcome.status = std::move(answer.status);
    return outcome;
  }
  outcome.reply = {
      answer.status.code(), answer.status.detail(), answer.session, {}, answer.repeated};
  (is_read ? outcome.result : outcome.reply.result) = std::move(answer.result);
  outcome.leases = std::move(answer.leases);
  return outcome;
}

}  // namespace

// ---- Turns ----

void Node::turn(const std::function<void()>& events) {
  sleep(process_->member->turn({boot_us(), wall_ms(), room()}, events));
  const server::Replica& replica = process_->member->replica();
  process_->summary = replica.summary();
  process_->backlog.note(process_->summary.commit, process_->summary.applied, boot_us());
  surroundings_.checks->observed(place_, process_->summary, surroundings_.queue->now());
  if (const auto index = std::exchange(process_->installed, std::nullopt)) {
    // An old snapshot may end before the log begins. Then the member waits for a newer one.
    lost_state_ = lost_state_ && process_->summary.needs_snapshot;
    surroundings_.checks->installed(place_, *index, replica.status().core);
  }
  auto finished = std::exchange(process_->finished, {});
  for (auto& [request, outcome] : finished) {
    const auto at = process_->answers.find(request);
    CHECK(at != process_->answers.end(), "each request is finished once");
    const Answer answer = std::move(at->second);
    process_->answers.erase(at);
    answer(outcome);
  }
}

void Node::post(std::function<void()> work) {
  if (!running()) return;
  if (paused_) {
    process_->inbox.push_back(std::move(work));
  } else {
    work();
  }
}

/// As net::Ticker, the timer is put off only for a good distance.
void Node::sleep(std::uint32_t ms) {
  constexpr Time kMinDistance = 15 * kMillisecond;
  const Time span = ms * kMillisecond, latest = local_now() + span;
  std::optional<Time>& wakes_at = process_->wakes_at;
  if (!wakes_at || latest < *wakes_at || latest > *wakes_at + kMinDistance) {
    wakes_at = latest;
    const Time rate = static_cast<Time>(1'000'000 + clock_gain_ppm_);
    surroundings_.queue->after((span * 1'000'000 + rate - 1) / rate,
                               [this, alive = process_->alive, timer = ++process_->timers] {
                                 if (*alive && timer == process_->timers) wake_by_timer();
                               });
  }
  process_->member->sleeps(*wakes_at - std::min(*wakes_at, local_now()));
}

/// The end of a pause has a turn of its own.
void Node::wake_by_timer() {
  process_->wakes_at.reset();
  if (paused_) return;
  if (boot_us() > process_->member->now_us() + 4 * kTickMs * kMillisecond)
    surroundings_.journal->count("sleep of several ticks");
  turn([] {});
}

void Node::tick_door() {
  surroundings_.queue->after(kTickMs * kMillisecond, [this, alive = process_->alive] {
    if (!*alive) return;
    if (!paused_) process_->pipeline->tick();
    tick_door();
  });
}

void Node::pause() {
  if (running()) paused_ = true;
}

void Node::resume() {
  if (!std::exchange(paused_, false) || !running()) return;
  // As in the server's loop, the time comes first, and then what has arrived meanwhile.
  turn([] {});
  for (auto& work : std::exchange(process_->inbox, {})) {
    if (!running() || paused_) return;
    work();
  }
}

void Node::wake() {
  if (!running()) return;
  process_->log->wake();
  process_->apply->wake();
}

void Node::receive(raft::Message message) {
  // The sender does not know yet that this node is another member now.
  if (message.to != id()) return surroundings_.journal->count("message to a member that is gone");
  post([this, message = std::move(message)]() mutable {
    constexpr std::uint64_t kStrangerOneIn = 100;
    if (options_.handshakes && random_.chance(kStrangerOneIn)) hear_other_cluster(message);
    turn([&] {
      const server::Reception reception = process_->member->take(message);
      if (reception == server::Reception::kTaken) surroundings_.checks->heard(place_, message);
      if (reception == server::Reception::kNoRoom)
        surroundings_.journal->count("entries dropped for lack of room");
    });
  });
}
/// A member of another cluster has the same id as the sender, and a much later term.
void Node::hear_other_cluster(raft::Message message) {
  const base::ClusterId own = process_->member->replica().expected_cluster();
  if (!own) return;
  message.cluster = base::ClusterId(~own.value);
  message.term = base::Term(summary().term.value + 1000);
  surroundings_.journal->count("message of another cluster");
  turn([&] { process_->member->take(message); });
  if (summary().term >= message.term)
    surroundings_.journal->violation("node " + std::to_string(number_) + " hears another cluster");
}
void Node::hear_generation(base::MemberId peer, std::uint64_t generation) {
  post([this, peer, generation] {
    const auto own = this->generation();
    if (!own || *own >= generation || status().core.configuration.find(peer) == nullptr) return;
    turn([&] {
      process_->member->take(server::SupersededEvent{generation, name_of(peer)});
      process_->is_superseded = true;
    });
  });
}
std::optional<std::uint64_t> Node::generation() const {
  return running() ? process_->member->generation().own() : std::nullopt;
}
bool Node::refuses(base::MemberId member) const {
  return running() && !paused_ && process_->removed.contains(member);
}
void Node::receive_rows(base::MemberId from, std::string rows) {
  take(server::RowsEvent{from, std::move(rows)});
}
void Node::link_up(base::MemberId peer) {
  take(server::LinkUpEvent{peer});
}
void Node::link_down(base::MemberId peer) {
  post([this, peer] {
    turn([&] { process_->member->take(raft::LinkDown{peer}); });
    process_->pipeline->link_down(peer);
  });
}

void Node::complete(server::Completion completion) {
  take(std::move(completion));
}

LogCompletions Node::log_completions() {
  LogCompletions completions;
  completions.persisted = [this](base::Ordinal ordinal) { complete(raft::Persisted{ordinal}); };
  completions.failed = [this](const base::Status& status) {
    if (status.detail() != "injected") {
      surroundings_.journal->violation("node " + std::to_string(number_) +
                                       ": a log write failed: " + status.to_string());
    }
    complete(server::LogFailed{status});
    end_later(kGrace, false);
  };
  completions.loaded = [this](base::MemberId peer, base::Index from,
                              std::vector<raft::EntryPtr> entries) {
    surroundings_.journal->count(entries.empty() ? "load in vain" : "load");
    complete(raft::Loaded{peer, from, std::move(entries)});
  };
  completions.cut = [this](base::Index through) { complete(raft::LogCut{through}); };
  completions.synced = [this](const std::vector<raft::PersistRequest>& requests) {
    surroundings_.checks->synced(place_, requests);
  };
  completions.was_cut = [this](base::Index through) {
    surroundings_.journal->count("log cut");
    surroundings_.checks->cut(place_, through);
  };
  return completions;
}

ApplyCompletions Node::apply_completions() {
  ApplyCompletions completions;
  completions.applied = [this](std::vector<raft::EntryPtr> entries, std::vector<kv::Reply> replies,
                               kv::Position position) {
    surroundings_.checks->applied(place_, position);
    surroundings_.journal->mix({3, number_, position.applied.value, position.digest});
    complete(server::EntriesApplied{std::move(entries), std::move(replies), std::move(position)});
  };
  completions.read_done = [this](std::uint64_t request, base::Result<kv::TransactionResult> result,
                                 kv::Position position) {
    complete(server::ReadDone{request, std::move(result), std::move(position)});
  };
  completions.leases = [this](std::vector<kv::LeaseChange> changes) {
    complete(server::LeasesChanged{std::move(changes)});
  };
  completions.handed = [this](const std::vector<raft::EntryPtr>& entries) {
    surroundings_.checks->committed(place_, entries);
  };
  completions.installed = [this](raft::SnapshotMeta snapshot, kv::Position position) {
    surroundings_.checks->applied(place_, position);
    surroundings_.journal->mix({7, number_, position.applied.value, position.digest});
    surroundings_.journal->count("snapshot installed");
    complete(server::StateReplaced{std::move(snapshot), std::move(position)});
  };
  completions.scrub = [this](kv::StateSnapshot frozen) { scrub(std::move(frozen)); };
  completions.fatal = [this](const base::Status& status) { end_by_state(status); };
  return completions;
}

SnapshotCompletions Node::snapshot_completions() {
  SnapshotCompletions completions;
  completions.read = [this](raft::SnapshotRead read) { complete(std::move(read)); };
  completions.stored = [this](std::uint64_t id, bool ok) {
    complete(raft::SnapshotStored{id, ok});
  };
  return completions;
}

// ---- The process ends by itself ----

void Node::end_later(Time delay, bool orderly) {
  process_->ending = true;
  surroundings_.queue->after(delay, [this, alive = process_->alive, orderly] {
    if (!*alive) return;
    if (orderly && process_->log->idle() && process_->apply->idle()) {
      const base::Status flushed = process_->apply->machine().flush();
      // A state machine that has failed once stays failed, even if its disk was healed since.
      const bool may_fail = !state_disk_->failure().is_ok() || process_->state_failed;
      CHECK(flushed.is_ok() || may_fail, flushed.to_string());
    }
    crash(Crash::kKill);
    if (!displaced_) surroundings_.ended(number_);
  });
}

void Node::end_by_state(const base::Status& failure) {
  // Only the first verdict counts, whatever else fails until the process has ended.
  if (std::exchange(process_->state_failed, true)) return;
  if (failure.code() == base::Code::kNewerFormat) {
    replace_old_program();
  } else {
    (void)judge_state(failure);
  }
  end_later(kGrace, false);
}

void Node::shut_down() {
  take(server::DrainEvent());
  end_later(kDrain, true);
}

// ---- Requests ----

void Node::call(server::Call::Body body, Answer answer, const server::Seen& seen) {
  const bool is_read = std::holds_alternative<server::ReadRequest>(body);
  process_->pipeline->call_native(
      std::move(body), seen, [this, is_read, answer = std::move(answer)](server::Answer&& told) {
        if (!left_behind_) answer(outcome_of(std::move(told), is_read));
      });
}
void Node::submit(server::ClientRequest request, Answer answer) {
  // So a retry also meets a refusal that ends its call.
  constexpr std::uint64_t kFullOneIn = 50;
  turn([&] {
    request.id = process_->next_request++;
    process_->answers.emplace(request.id, std::move(answer));
    // The pipeline derives an id from the name. Here the name is the id (ids.h).
    if (auto* change = std::get_if<server::MemberChange>(&request.body))
      (void)base::from_hex(change->name, &change->id.value);
    const auto* write = std::get_if<server::WriteRequest>(&request.body);
    if (options_.spurious_refusals && write != nullptr && !write->stores_nothing && leads() &&
        random_.chance(kFullOneIn))
      return process_->member->refuse(request.id, {base::Code::kDiskFull, kNoRoomForAMoment});
    process_->member->take(std::move(request));
  });
}
std::uint64_t Node::apply_waits_us() const {
  return process_->backlog.waits_us();
}
std::optional<base::Result<kv::Changes>> Node::changes(kv::Revision after, bool previous,
                                                       std::size_t slice_bytes) {
  if (!running() || paused_ || left_behind_) return std::nullopt;
  if (summary().quarantined || summary().needs_snapshot) {
    return std::nullopt;
  }
  auto changes = process_->apply->machine().changes(after, previous, slice_bytes);
  const bool has_failed = storage::may_be_the_states_fault(changes.status()) ||
                          changes.status().code() == base::Code::kNewerFormat;
  if (!has_failed) return changes;
  end_by_state(changes.status());
  return std::nullopt;
}
/// Returns `answer` with a check before it: the answer must show everything that was committed when
/// the client asked.
Node::Answer Node::linearizable(Answer answer) {
  const base::Index committed = surroundings_.checks->ledger().last();
  return [this, committed, answer = std::move(answer)](const auto& outcome) {
    if (outcome.status.is_ok()) {
      surroundings_.checks->read(place_, outcome.header.applied, committed);
    }
    answer(outcome);
  };
}
void Node::leases(server::LeaseQuestion question, Answer answer) {
  // A renewal does not wait for entries that are still to be applied, so its answer need not show
  // them.
  if (!question.renew) answer = linearizable(std::move(answer));
  call(server::LeasesRequest{std::move(question)}, std::move(answer));
}
void Node::read(kv::Transaction transaction, Answer answer, const server::Seen& seen) {
  if (options_.mistakes.read_without_barrier)
    return call(server::ReadRequest{std::move(transaction), leads()}, std::move(answer));
  call(server::ReadRequest{std::move(transaction)}, linearizable(std::move(answer)), seen);
}
void Node::change_members(server::MemberChange change) {
  call(std::move(change), count_answer());
}

void Node::claim(base::MemberId id, base::Incarnation incarnation) {
  server::MemberChange change;
  change.kind = server::MemberChange::Kind::kClaim;
  change.name = base::to_hex(id.value);
  change.id = id;
  change.peer_address = "simulated:1";
  change.incarnation = incarnation;
  post([this, change] {
    const raft::Configuration before = status().core.configuration;
    const raft::Member* member = before.find(change.id);
    const bool is_other =
        member != nullptr && member->incarnation && member->incarnation != change.incarnation;
    const std::string what = member == nullptr ? "claim of a new name"
                             : is_other        ? "claim of a lost directory"
                                               : "needless claim";
    const auto count = [this, what](const server::RequestOutcome& outcome) {
      surroundings_.journal->count(what + (outcome.status.is_ok() ? " granted" : " refused"));
    };
    call(change, count);
  });
}

void Node::move_leader(std::string to) {
  call(server::MoveLeaderRequest{std::move(to)}, count_answer());
}

Node::Answer Node::count_answer() {
  return [this](const server::RequestOutcome& outcome) {
    surroundings_.journal->count(outcome.status.is_ok() ? "operator's request done"
                                                        : "operator's request refused");
    if (!outcome.status.is_ok() && surroundings_.journal->wants_lines())
      surroundings_.journal->line("the operator's request is refused: " + outcome.status.detail());
  };
}

void Node::read_serializable(kv::Transaction transaction, std::uint32_t max_staleness_ms,
                             Answer answer, const server::Seen& seen) {
  call(server::ReadRequest{std::move(transaction), true, max_staleness_ms}, std::move(answer),
       seen);
}

void Node::flush_state() {
  if (running()) (void)process_->apply->machine().flush();
}

bool Node::installs() const {
  return running() && process_->apply->installs();
}

std::vector<health::Condition> Node::conditions() const {
  if (!running() || paused_ || !options_.observers) return {};
  return process_->conditions;
}

health::WritePath Node::write_path() const {
  return process_->member->observer().write_path();
}

base::Result<schema::MemberStatus> Node::member_status() const {
  if (!running() || paused_) return base::Status(base::Code::kUnavailable, "no answer");
  const auto known = [](base::MemberId each) {
    return server::KnownMember{member_name(each), member_name(each)};
  };
  const server::ReplicaStatus replica = status();
  const raft::CoreStatus& core = replica.core;
  const std::uint64_t now_ms = boot_us() / 1000;
  std::vector<health::Condition> found = conditions();
  server::drop_outdated(found, id());
  schema::MemberStatus answer = server::member_status({id(), now_ms, kTickMs, known}, core, found);
  answer.header.member = id();
  answer.header.term = core.term;
  answer.header.time = replica.position.time;
  answer.terms = replica.terms;
  answer.name = member_name(id());
  answer.role = server::role_name(core, id(), now_ms, now_ms, {});
  answer.stops_to_outage = process_->member->observer().stops_to_outage();
  if (found.empty()) return answer;
  // Real members close a link that is silent for so long (net/peer/links.h). Simulated ones do not.
  constexpr std::uint32_t kSilentMs = 2000;
  const server::ObserverReport report = process_->member->observer().report(boot_us());
  for (schema::PeerStatus& peer : answer.peers) {
    const health::LinkView* link =
        report.rows.empty() ? nullptr : report.rows[0].row.find(peer.member);
    if (link != nullptr && link->silent_ms > kSilentMs) peer.link_up = false;
  }
  return answer;
}

std::optional<kv::StateSnapshot> Node::freeze() {
  if (!running() || lost_state_ || !state_disk_->failure().is_ok()) return std::nullopt;
  // A state machine that has failed once stays failed, even if its disk was healed since.
  if (process_->state_failed || !process_->apply->machine().position().applied) return std::nullopt;
  auto frozen = process_->apply->machine().snapshot();
  CHECK(frozen.is_ok(), frozen.status().to_string());
  return std::move(frozen).value();
}

}  // namespace sim

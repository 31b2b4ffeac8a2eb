#include "tests/explore/invariants.h"

#include <algorithm>
#include <string>
#include <string_view>

namespace explore {

/// The linker sends the core's calls of base::check_failed() here (CMakeLists.txt).
[[noreturn]] void
throw_failed_check(const char* condition, const char*, int, std::string_view note) __asm__(
    "__wrap__ZN4base12check_failedEPKcS1_iSt17basic_string_viewIcSt11char_traitsIcEE");

void throw_failed_check(const char* condition, const char*, int, std::string_view note) {
  throw Violation("CHECK(" + std::string(condition) + ") fails: " + std::string(note));
}

namespace {

void require(bool holds, const char* otherwise) {
  if (!holds) throw Violation(otherwise);
}

bool have_same_ids(const std::vector<raft::Member>& a, const std::vector<raft::Member>& b) {
  return std::ranges::equal(a, b, {}, &raft::Member::id, &raft::Member::id);
}

/// Whether a majority of the configuration in `log` has synced `committed`. A process that has lost
/// data counts, because it may have had the entry, and must not vote until it has it again.
bool is_on_a_majority(std::span<const Facts* const> all, Tip log, Tip committed, const Logs& logs) {
  return logs.configuration_in(log)->decides([&](const raft::Member& voter) {
    const Facts& its = *all[voter.incarnation.value - Bounds::incarnation_of(0).value];
    return its.quarantined || its.has_lied || logs.holds(its.synced, committed) ||
           logs.holds(its.state, committed);
  });
}

/// Whether an action that changes a log from `before` to `now` may commit `tip`.
bool may_commit(std::span<const Facts* const> all, Tip before, Tip now, Tip tip, const Logs& logs) {
  if (!logs.holds(before, tip)) return is_on_a_majority(all, tip, tip, logs);
  if (is_on_a_majority(all, before, tip, logs)) return true;
  // One action can commit a joint configuration, append the final one, and commit more under that.
  const raft::Configuration* joint = logs.configuration_in(before);
  Tip entry = before;
  while (logs.configuration_in(logs.before(entry)) == joint) entry = logs.before(entry);
  return joint->joint() && is_on_a_majority(all, before, entry, logs) &&
         is_on_a_majority(all, now, tip, logs);
}

}  // namespace

// ---- One process ----

void check_entry(Tip tip, const Logs& logs) {
  const raft::Configuration* now = logs.configuration_in(tip);
  const raft::Configuration* before = logs.configuration_in(logs.before(tip));
  require(now != nullptr && !now->unbound(), "an entry comes before the voters are bound");
  if (before == nullptr || now == before) return;
  require(have_same_ids(before->voters, now->joint() ? now->outgoing : now->voters),
          "the voters change without a joint configuration");
}

Tip check_follows(Tip tip, const raft::Entry& entry, const Logs& logs) {
  const Tip next = logs.tip(entry.hash);
  require(logs.before(next) == tip, "log matching: an entry follows another one than its own");
  return next;
}

void check_output(const raft::Output& output, const Process& process) {
  for (const raft::TraceEvent& event : output.trace)
    require(event.kind != raft::TraceKind::kDiverged,
            "log matching: the core reports a divergence");
  for (const raft::EntryPtr& entry : output.apply) {
    require(entry->term <= process.disk().hard_state.term,
            "an entry is applied before its term is synced");
  }
  for (const raft::ReadOutcome& read : output.reads) {
    require(read.code != base::Code::kOk || read_id(read.index.value + 1, 0) > read.id,
            "a read misses a write that was committed before it began");
  }
}

void check_sent(const raft::Message& message, const Process& process, const Logs& logs) {
  const Disk& disk = process.disk();
  const auto has_synced_vote = [&](raft::MemberId candidate) {
    return disk.hard_state.term > message.term ||
           (disk.hard_state.term == message.term && disk.hard_state.vote == candidate);
  };
  if (const auto* request = std::get_if<raft::RequestVote>(&message.body)) {
    require(request->pre_vote || has_synced_vote(message.from),
            "a candidate asks for votes before its own is synced");
  }
  const auto* vote = std::get_if<raft::RequestVoteReply>(&message.body);
  if (vote != nullptr && vote->granted && !vote->pre_vote) {
    require(has_synced_vote(message.to), "a vote leaves before it is synced");
    require(!disk.quarantined, "a member in quarantine votes");
  }
  const auto* answer = std::get_if<raft::AppendEntriesReply>(&message.body);
  // In a later term the entries may have been replaced, and their leader can no longer commit.
  if (answer != nullptr && answer->success && process.core().summary().term == message.term) {
    const Tip acknowledged = logs.prefix(process.log(), answer->match.value);
    require(logs.index(acknowledged) == answer->match.value &&
                (logs.holds(disk.last, acknowledged) || logs.holds(disk.state, acknowledged)),
            "entries are acknowledged before they are synced");
  }
}

void check_process(const Process& process, const Logs& logs) {
  const raft::CoreSummary core = process.core().summary();
  const Tip log = process.log();
  require(logs.entry(log)->term <= core.term, "a log has an entry of a later term than its member");
  // Without its state, a member does not know the configurations in the part that was compacted.
  const raft::Configuration* newest = logs.configuration_in(log);
  require(core.needs_snapshot || newest == nullptr || process.configuration() == *newest,
          "a member does not use the newest configuration in its log");
  if (core.role != raft::Role::kLeader) return;
  require(!core.quarantined, "a member in quarantine leads");
  // What this leader has appended follows a configuration that it knows to be committed.
  for (Tip tip = log; logs.entry(tip)->term == core.term; tip = logs.before(tip)) {
    if (logs.entry(tip)->kind != raft::EntryKind::kConfiguration || logs.before(tip) == 0) continue;
    const Tip committed = logs.prefix(logs.before(tip), core.commit.value);
    require(logs.configuration_in(committed) == logs.configuration_in(logs.before(tip)),
            "a change of the members begins before the last one is committed");
  }
}

// ---- The cluster ----

void check_cluster(std::span<const Facts* const> all, std::uint32_t slot, const Facts& before,
                   const Logs& logs, History& history) {
  const Facts& now = *all[slot];
  if (now.role == raft::Role::kLeader) {
    const auto who = static_cast<std::uint8_t>(now.epoch * 8 + slot);
    std::uint8_t& known = history.leaders[now.term];
    require(known == 0 || known == who, "election safety: a term has two leaders");
    known = who;
  }
  for (const Tip tip : {now.commit, now.state}) {
    if (logs.holds(history.committed, tip)) continue;
    require(logs.holds(tip, history.committed),
            "state machine safety: two different entries are committed at one index");
    history.committed = tip;
    history.commits[now.term] = static_cast<std::uint8_t>(logs.index(tip));
    require(may_commit(all, before.log, now.log, tip, logs),
            "an entry is committed that no majority has synced");
  }
  // Only the end of a quarantine can take an entry from its majority. After a change of the voters,
  // the new ones need not have it yet.
  const raft::Configuration* first = logs.configuration_in(logs.prefix(history.committed, 1));
  const auto is_unchanged = [&](const Facts* each) {
    return each->log == 0 || logs.configuration_in(each->log) == first;
  };
  if (before.quarantined && !now.quarantined && first != nullptr &&
      logs.configuration_in(history.committed) == first && std::ranges::all_of(all, is_unchanged)) {
    require(is_on_a_majority(all, history.committed, history.committed, logs),
            "a quarantine ends, and no majority has a committed entry");
  }
  for (const Facts* each : all) {
    if (each->role != raft::Role::kLeader) continue;
    const auto& commits = history.commits;
    const std::uint8_t due = *std::max_element(commits.begin(), commits.begin() + each->term + 1);
    require(logs.holds(each->log, logs.prefix(history.committed, due)),
            "leader completeness: a leader lacks a committed entry");
  }
}

}  // namespace explore

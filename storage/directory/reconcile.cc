// reconcile(): compares the log with the state when a member starts, and corrects the log. It runs
// before the threads start.
//
// Log and state are two databases, so a crash can leave either of them behind the other. Whatever
// was applied was committed. So where the log disagrees with the state, the state is right.
// docs/design.md has a table of all cases.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "storage/directory/data_directory.h"
#include "storage/log/log_rows.h"

namespace storage {
namespace {

using base::Code;
using base::Index;
using base::Status;

/// So many bytes of entries are loaded with one call.
constexpr std::size_t kLoadBytes = 8 << 20;

std::string describe(Index index, base::Term term) {
  return "entry " + std::to_string(index.value) + " of term " + std::to_string(term.value);
}

Index last_of(const LogContents& log) {
  return log.marker.index + log.metas.size();
}

/// Term and hash of the log's entry at `index`. Requires: first - 1 <= index <= last.
std::pair<base::Term, base::ChainHash> at(const LogContents& log, Index index) {
  if (index < log.first()) return {log.marker.term, log.marker.hash};
  const raft::EntryMeta& meta = log.metas[index - log.first()];
  return {meta.term, meta.hash};
}

Status diverged(const kv::Position& position) {
  return {Code::kCorrupt,
          "divergence: log and state both hold " + describe(position.applied, position.term) +
              ", but their chain hashes differ: one of them is corrupt, or history has split"};
}

/// Restarts the log right after the state's last applied entry, if the log ends before that entry
/// or holds another one in its place.
Status align(LogStore& log, const kv::Position& position) {
  const LogContents& contents = log.contents();
  // The log begins above the state, so the state has lost data. The log stays. With it the member
  // can vote and acknowledge, until a leader sends it a snapshot.
  if (position.applied < contents.marker.index) return Status::ok();
  if (position.applied > last_of(contents)) {
    return log.restart_after({position.applied, position.term, position.hash});
  }
  const auto [term, hash] = at(contents, position.applied);
  if (term == position.term && hash == position.hash) return Status::ok();
  // A term has only one leader, which writes only one entry at an index. So this is corruption.
  if (term == position.term) return diverged(position);
  if (position.applied < contents.first()) {
    // The log was cut after its entry at this index, and only committed entries are cut off. So two
    // different entries were committed at one index.
    return diverged(position);
  }
  return log.restart_after({position.applied, position.term, position.hash});
}

/// Says why the log must have lost synced data, judged by the state; nullopt if the state shows no
/// loss. The state remembers how far the log was durable when an entry was applied. And an entry is
/// applied only once its term is durable in the log.
std::optional<std::string> find_loss(const LogContents& log, const kv::Position& position) {
  if (log.recovered_ordinal < position.log_ordinal) {
    return "synced data is lost: the log ends at ordinal " + to_string(log.recovered_ordinal) +
           ", but the state says that ordinal " + to_string(position.log_ordinal) + " was durable";
  }
  if (log.hard_state.term < position.term) {
    return "synced data is lost: the state holds " + describe(position.applied, position.term) +
           ", but the log knows of term " + std::to_string(log.hard_state.term.value) + " only";
  }
  return std::nullopt;
}

base::Result<std::vector<raft::EntryPtr>> load_after(LogStore& log, Index applied) {
  std::vector<raft::EntryPtr> entries;
  const Index last = last_of(log.contents());
  for (Index from = applied.next(); from <= last;) {
    auto loaded = log.load(from, last, kLoadBytes);
    if (!loaded) return loaded;
    CHECK(!loaded->empty(), "a load gives at least one entry");
    from = loaded->back()->index.next();
    entries.insert(entries.end(), loaded->begin(), loaded->end());
  }
  return entries;
}

base::Result<raft::Configuration> configuration_of(const kv::Position& position,
                                                   const raft::Configuration& initial) {
  if (position.configuration.empty()) return initial;
  auto configuration = raft::decode_configuration(position.configuration);
  if (!configuration) {
    return Status(Code::kCorrupt, "the configuration in the state cannot be decoded");
  }
  return *configuration;
}

}  // namespace

base::Result<raft::Recovered> reconcile(LogStore& log, const kv::Position& position,
                                        const raft::Configuration& initial) {
  raft::Recovered recovered;
  auto reason = log.contents().quarantine;
  if (!reason) {
    reason = find_loss(log.contents(), position);
    // The quarantine must be durable before the log is changed. A restarted log has a new, higher
    // ordinal, so after a crash the loss would no longer show.
    if (reason) {
      if (Status status = log.quarantine(*reason); !status.is_ok()) return status;
    }
  }
  if (Status status = align(log, position); !status.is_ok()) return status;
  // If the log begins above the state, the entries between them are gone, until a snapshot comes.
  const bool state_is_short = position.applied < log.contents().marker.index;
  auto entries = load_after(log, state_is_short ? log.contents().marker.index : position.applied);
  if (!entries) return entries.status();
  auto configuration = configuration_of(position, initial);
  if (!configuration) return configuration.status();

  const LogContents& contents = log.contents();
  recovered.hard_state = contents.hard_state;
  // This happens only after a loss. The state's term was durable once, and a term must never go
  // back. The vote in it is unknown, but the member is in quarantine, where its votes do not count.
  if (recovered.hard_state.term < position.term) recovered.hard_state = {position.term, {}, {}};
  recovered.recovered_ordinal = contents.recovered_ordinal;
  recovered.durable_ordinal = contents.durable_ordinal;
  recovered.earlier_openings = contents.earlier_openings;
  recovered.marker = contents.marker;
  recovered.metas = contents.metas;
  recovered.entries = std::move(entries).value();
  recovered.applied = position.applied;
  recovered.applied_time = position.time;
  recovered.configuration = std::move(configuration).value();
  recovered.quarantined = reason.has_value();
  recovered.quarantine_reason = reason.value_or("");
  return recovered;
}

raft::Configuration newest_configuration(const raft::Recovered& recovered) {
  raft::Configuration configuration = recovered.configuration;
  for (const raft::EntryPtr& entry : recovered.entries) {
    if (entry->kind != raft::EntryKind::kConfiguration) continue;
    if (auto decoded = raft::decode_configuration(entry->payload)) configuration = *decoded;
  }
  return configuration;
}

Status begin_log_after(LogStore& log, const kv::Position& position) {
  if (Status status = log.upgrade(position.cluster_version); !status.is_ok()) return status;
  raft::PersistRequest request;
  request.ordinal = {log.opening().epoch, 1};
  request.term = position.term;
  request.hard_state = raft::HardState{position.term, {}, {}};
  request.restart = raft::EntryId{position.applied, position.term, position.hash};
  return log.append(std::span(&request, 1));
}

}  // namespace storage

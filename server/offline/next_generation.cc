#include "server/offline/next_generation.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "raft/bounds.h"
#include "server/replica/applied_entry.h"
#include "storage/directory/data_directory.h"

namespace server {
namespace {

using base::Code;
using base::Index;
using base::Status;

constexpr std::size_t kPageBytes = 1 << 20;
constexpr std::size_t kEntriesAtOnce = 1000;

std::string show(Index index) {
  return std::to_string(index.value);
}

}  // namespace

base::Result<Survivor> find_survivor(const storage::Identity& identity, const kv::Position& state,
                                     const raft::Recovered& log) {
  if (log.applied < log.marker.index) {
    return Status(Code::kUnavailable, "the state ends at index " + show(log.applied) +
                                          ", before the log begins at " + show(log.first()) +
                                          ": another survivor is needed");
  }
  Survivor survivor;
  survivor.identity = identity;
  survivor.state = state;
  survivor.last = log.marker.index + log.metas.size();
  survivor.last_term = log.metas.empty() ? log.marker.term : log.metas.back().term;
  survivor.last_time = log.entries.empty() ? state.time : log.entries.back()->time;
  survivor.term = log.hard_state.term;
  survivor.quarantine = log.quarantine_reason;
  survivor.configuration = storage::newest_configuration(log);
  const raft::Member* member = survivor.configuration.find(identity.member);
  if (member == nullptr) {
    return Status(Code::kInvalidArgument,
                  "this member is in no configuration that it knows of, so that it has nothing to "
                  "go on with");
  }
  survivor.member = *member;
  return survivor;
}

std::string names_of(const raft::Configuration& configuration) {
  std::vector<std::string> names;
  for (const base::MemberId id : configuration.ids()) {
    names.push_back(configuration.find(id)->name);
  }
  std::sort(names.begin(), names.end());
  std::string text;
  for (const std::string& name : names) text += (text.empty() ? "" : ", ") + name;
  return text;
}

std::string describe_kept(const Survivor& survivor) {
  const Index from = survivor.state.applied.next();
  if (from > survivor.last) return "nothing";
  return from == survivor.last ? "index " + show(from)
                               : "index " + show(from) + " to " + show(survivor.last);
}

std::string describe_loss(const Survivor& survivor) {
  std::string text = "whatever other members acknowledged above index " + show(survivor.last);
  if (survivor.term > survivor.last_term) {
    text += " (this member knows of term " + std::to_string(survivor.term.value) +
            ", and its log ends in term " + std::to_string(survivor.last_term.value) + ")";
  }
  if (!survivor.quarantine.empty()) {
    text += "; and what this member lost itself: " + survivor.quarantine;
  }
  return text;
}

base::Result<std::unique_ptr<kv::IncomingEngine>> copy_rows(
    kv::StateMachine& machine, std::unique_ptr<kv::IncomingEngine> to) {
  auto frozen = machine.snapshot();
  if (!frozen) return frozen.status();
  for (std::optional<kv::EngineCursor> from = kv::EngineCursor(); from;) {
    auto page = frozen->rows->read(*from, kPageBytes);
    if (!page) return page.status();
    if (Status status = to->add(page->rows); !status.is_ok()) return status;
    from = page->next;
  }
  // A state that has applied nothing holds no position to adopt.
  if (machine.position().applied) {
    if (auto adopted = kv::adopt_rows(*to); !adopted) return adopted.status();
  }
  if (Status status = to->finish(); !status.is_ok()) return status;
  return to;
}

base::Result<kv::Position> apply_log(const raft::Recovered& log, std::unique_ptr<kv::Engine> engine,
                                     const kv::Limits& limits) {
  auto machine = kv::StateMachine::open(std::move(engine), limits);
  if (!machine) return machine.status();
  std::vector<kv::AppliedEntry> entries;
  for (const raft::EntryPtr& entry : log.entries) {
    auto applied = to_applied(*entry);
    if (!applied) return applied.status();
    entries.push_back(std::move(applied).value());
    if (entries.size() < kEntriesAtOnce && entry != log.entries.back()) continue;
    // The new directory gets a new log, so the state must not remember an ordinal of the old one.
    auto replies = machine.value()->apply(entries, base::Ordinal());
    if (!replies) return replies.status();
    entries.clear();
  }
  if (Status status = machine.value()->flush(); !status.is_ok()) return status;
  return machine.value()->position();
}

base::Result<std::uint64_t> choose_generation(std::uint64_t chosen, std::uint64_t from) {
  const std::uint64_t next = chosen == 0 ? from + 1 : chosen;
  if (next > from && next <= raft::kMostGenerations) return next;
  return Status(Code::kInvalidArgument, "--generation must be above " + std::to_string(from) +
                                            " here, and at most " +
                                            std::to_string(raft::kMostGenerations));
}

kv::Position begin_alone(const Survivor& survivor, const kv::Position& applied,
                         base::Incarnation incarnation, std::uint64_t generation,
                         std::uint64_t now_ms) {
  raft::Member alone = survivor.member;
  alone.incarnation = incarnation;
  alone.replaced = base::Incarnation();
  alone.promote = false;
  raft::Configuration next{{alone}};
  next.revoked = survivor.configuration.revoked;
  return kv::next_generation(applied, survivor.identity.cluster, raft::encode(next), generation,
                             now_ms);
}

}  // namespace server

// Compares each number in a message with the highest one that an honest member can have reached, so
// that one damaged message cannot stop the cluster.
#include "raft/bounds.h"

#include <algorithm>

namespace raft {
namespace {

/// What the bounds are counted from: the receiver's own numbers, or the start of the sender's
/// generation if that is higher.
Reached baseline(const Message& message, const Reached& own) {
  const std::uint64_t start = message.generation.value_or(0) * kGenerationSpan;
  return {std::max(own.term, Term(start)), std::max(own.last, Index(start))};
}

bool possible(Ordinal ordinal) {
  return ordinal.epoch <= kMostOpenings && ordinal.counter <= kMostWrites;
}

std::string_view check_openings(const Message& message) {
  if (message.opening.epoch > kMostOpenings) return "opening.epoch";
  if (!possible(message.durable) || message.durable.epoch > message.opening.epoch) {
    return "durable";
  }
  // The log that an opening found at its start is durable, so `recovered` cannot exceed `durable`.
  const bool more = message.recovered > message.durable;
  if (!possible(message.recovered) || message.recovered.epoch > message.opening.epoch || more) {
    return "recovered";
  }
  const auto& earlier = message.earlier_openings;
  const bool possible_past =
      earlier.size() <= kMostEarlierOpenings &&
      std::all_of(earlier.begin(), earlier.end(), [&](const EarlierOpening& each) {
        return each.opening.epoch <= message.opening.epoch && possible(each.recovered) &&
               each.recovered.epoch <= each.opening.epoch;
      });
  return possible_past ? "" : "earlierOpenings";
}

/// Checks the body of a message, with one function for each kind. `most_term` and `most` are the
/// highest possible term and index.
struct Check {
  const Message& message;
  const Term most_term;
  const Index most;

  std::string_view operator()(const ProgressReport& body) const {
    if (body.last > most) return "progress.last";
    if (body.durable > body.last) return "progress.durable";
    if (body.commit > body.last) return "progress.commit";
    return body.applied > body.commit ? "progress.applied" : "";
  }
  std::string_view operator()(const RequestVote& body) const {
    if (body.last_index > most) return "lastIndex";
    // A candidate has no entry of a later term than its own. A pre-vote decides nothing, so the
    // wide bound is enough for it.
    return body.last_term > (body.pre_vote ? most_term : message.term) ? "lastTerm" : "";
  }
  std::string_view operator()(const RequestVoteReply& body) const {
    if (body.last_index > most) return "lastIndex";
    return body.last_term > most_term ? "lastTerm" : "";
  }
  std::string_view operator()(const AppendEntries& body) const {
    if (body.previous_index > most) return "previousIndex";
    if (body.previous_term > message.term) return "previousTerm";
    if (body.commit > most) return "commit";
    if (body.cut_floor > body.commit) return "cutFloor";
    return check_times(body.entries);
  }
  std::string_view operator()(const AppendEntriesReply& body) const {
    if (body.match > most) return "match";
    if (body.hint > most) return "hint";
    return (*this)(body.progress);
  }
  std::string_view operator()(const Heartbeat& body) const {
    // The heartbeat also says how long the leader's log is, which is a closer bound than `most`.
    if (body.commit > body.progress.last) return "commit";
    if (body.cut_floor > body.progress.last) return "cutFloor";
    return (*this)(body.progress);
  }
  std::string_view operator()(const HeartbeatReply& body) const { return (*this)(body.progress); }
  std::string_view operator()(const TimeoutNow&) const { return {}; }
  std::string_view operator()(const Refusal& body) const {
    if (body.heard.epoch > kMostOpenings) return "heard";
    if (body.commit > most) return "commit";
    return possible(body.remembered) ? "" : "remembered";
  }
  std::string_view operator()(const InstallSnapshot& body) const {
    if (body.snapshot.index > most) return "snapshot.index";
    if (body.snapshot.term > message.term) return "snapshot.term";
    return body.snapshot.time > kNewestTime ? "snapshot.time" : "";
  }
  std::string_view operator()(const InstallSnapshotReply& body) const {
    return body.index > most ? "index" : (*this)(body.progress);
  }
  std::string_view operator()(const Pull& body) const {
    return body.previous_index > most ? "previousIndex" : "";
  }
  std::string_view operator()(const PullReply& body) const {
    if (body.previous_index > most) return "previousIndex";
    if (body.hint > most) return "hint";
    if (body.last_index > most) return "lastIndex";
    if (body.last_term > most_term) return "lastTerm";
    const bool has_entries = !body.entries.empty() && body.entries.back() != nullptr;
    if (has_entries && body.entries.back()->term > body.last_term) return "entries.term";
    return check_times(body.entries);
  }
  std::string_view operator()(const ReadIndexRequest&) const { return {}; }
  std::string_view operator()(const ReadIndexReply& body) const {
    return body.index > most ? "index" : "";
  }
  std::string_view operator()(const WantTime& body) const {
    return body.time > kNewestTime ? "wantTime" : "";
  }

  static std::string_view check_times(const std::vector<EntryPtr>& entries) {
    const bool possible = std::all_of(entries.begin(), entries.end(), [](const EntryPtr& entry) {
      return entry == nullptr || entry->time <= kNewestTime;
    });
    return possible ? "" : "entries.time";
  }
};

}  // namespace

std::string_view impossible_in_envelope(const Message& message, const Reached& own) {
  if (message.generation.value_or(0) > kMostGenerations) return "generation";
  if (message.term > baseline(message, own).term + kMostTermsAhead) return "term";
  return check_openings(message);
}

std::string_view impossible_in_body(const Message& message, const Reached& own) {
  const Reached base = baseline(message, own);
  return std::visit(Check{message, base.term + kMostTermsAhead, base.last + kMostEntriesAhead},
                    message.body);
}

}  // namespace raft

// Pulling the log before a candidacy. If some links are broken, perhaps the only member that
// reaches a majority has an old log. It cannot win, since its log is behind. Nobody else can win
// either, since nobody else reaches a majority. So this member first fetches the missing entries
// from a member whose log is ahead, and then asks for pre-votes again.
//
// Invariant: a pull replaces no committed entry, commits nothing and acknowledges nothing. A leader
// counts this member for the pulled entries only after it has matched the log itself.
// docs/rationale.md has the whole argument.
#include <algorithm>
#include <utility>

#include "base/check.h"
#include "raft/impl.h"
#include "raft/names.h"

namespace raft {
namespace {

/// The most that is held in memory before the pulled entries put this member ahead. If they need
/// more, the pull is given up.
constexpr std::size_t kGatherBytes = std::size_t{8} << 20;

/// Whether a log that ends at (term, index) is more up-to-date than `log`.
bool ahead(Term term, Index index, const Log& log) {
  return std::pair(term, index) > std::pair(log.last_term(), log.last());
}

}  // namespace

// ---- Asking ----

/// Called after each answer to a pre-vote, which says where the other member's log ends. Remembers
/// the log that is furthest ahead, and starts to pull from it.
void Core::Impl::consider_pull(const Message& message, const RequestVoteReply& body) {
  auto& pre = std::get<PreCandidate>(role_);
  if (!options_.pull_before_candidacy || !may_campaign()) return;
  const auto end = std::pair(body.last_term, body.last_index);
  if (!body.granted && peer_counts(message.from) && end > pre.ahead_end &&
      ahead(body.last_term, body.last_index, log_)) {
    pre.ahead = message.from;
    pre.ahead_end = end;
  }
  // A member that reaches no majority could not win with the fetched entries either.
  const bool connected =
      elects([&](MemberId id) { return id == options_.self || pre.answered.contains(id); });
  if (!pre.ahead || !connected || pre.pull) return;
  pre.pull = PullInProgress{pre.ahead, log_.last(), {}, 0};
  ask_for_entries();
}

/// Asks for what follows the last entry that this member has gathered, or, before the first one,
/// for what follows the last index up to which both logs may agree.
void Core::Impl::ask_for_entries() {
  const PullInProgress& pull = *std::get<PreCandidate>(role_).pull;
  Pull body{pull.agreed, Term(), ChainHash()};
  if (pull.gathered.empty()) {
    body.previous_term = log_.term_at(pull.agreed);
    body.previous_hash = log_.hash_at(pull.agreed);
  } else {
    const Entry& last = *pull.gathered.back();
    body = {last.index, last.term, last.hash};
  }
  send(pull.from, body);
}

void Core::Impl::on_message(const Message& message, const PullReply& body) {
  auto* pre = std::get_if<PreCandidate>(&role_);
  if (pre == nullptr || !pre->pull || pre->pull->from != message.from) return;
  PullInProgress& pull = *pre->pull;
  const Index asked = pull.gathered.empty() ? pull.agreed : pull.gathered.back()->index;
  if (body.previous_index != asked) return;  // a late answer to an earlier question
  if (!body.agrees) {
    // Below the own commit index nothing may be replaced: there the logs must agree.
    const Index next = std::max(commit_, std::min(body.hint, asked.previous()));
    // Either the other log has changed since it gave the gathered entries, or there is no earlier
    // index left to compare.
    if (!pull.gathered.empty() || !asked || next >= asked) {
      pre->pull.reset();
      return;
    }
    pull.agreed = next;
    return ask_for_entries();
  }
  if (body.entries.empty() || !follows(pull, body)) {
    pre->pull.reset();
    return;
  }
  for (const EntryPtr& entry : body.entries) {
    pull.bytes += entry->size_bytes();
    pull.gathered.push_back(entry);
  }
  const Entry& last = *pull.gathered.back();
  if (ahead(last.term, last.index, log_)) return adopt_pulled();
  if (pull.bytes > kGatherBytes) {
    pre->pull.reset();
    return;
  }
  ask_for_entries();
}

/// Whether the entries continue the chain from the point that both logs hold.
bool Core::Impl::follows(const PullInProgress& pull, const PullReply& body) const {
  AppendEntries chain;
  chain.entries = body.entries;
  if (pull.gathered.empty()) {
    chain.previous_index = pull.agreed;
    chain.previous_term = log_.term_at(pull.agreed);
    chain.previous_hash = log_.hash_at(pull.agreed);
  } else {
    const Entry& last = *pull.gathered.back();
    chain.previous_index = last.index;
    chain.previous_term = last.term;
    chain.previous_hash = last.hash;
  }
  // The entries may be of later terms than this member's, because adopt_pulled() raises its term.
  return sound(Term(~std::uint64_t{0}), chain);
}

/// Replaces the end of the log with the pulled entries, in one write, and campaigns again.
void Core::Impl::adopt_pulled() {
  const PullInProgress pull = *std::move(std::get<PreCandidate>(role_).pull);
  CHECK(pull.agreed >= commit_, "nothing committed is replaced");
  const bool replaces = pull.agreed < log_.last();
  // A member's term is never below that of its last entry.
  Term next = pull.gathered.back()->term;
  // This member may have acknowledged the replaced entries to the leader of its current term. That
  // leader still counts them as matched, and would tell this member to commit whatever stands in
  // their place.
  // - If the pulled log ends in the current term, it contains everything that this leader has
  //   matched. So this member can stay in the term.
  // - If the pulled log ends in an older term, entries that the leader has matched may be missing.
  //   So this member leaves the term, and ignores that leader from then on.
  if (replaces && next < term()) next = term().next();
  if (next > term()) set_hard_state({next, MemberId(), Opening()});
  if (replaces) replace_log(pull.agreed.next());
  for (const EntryPtr& entry : pull.gathered) append_entry(entry);
  trace(TraceKind::kPulled, log_.last(), pull.from);
  // The pulled entries may hold a configuration in which this member is no voter.
  if (may_campaign()) {
    become_pre_candidate();
  } else {
    become_follower(term(), MemberId(), "");
  }
}

// ---- Answering ----

/// Gives the entries that follow the one asked about, or a hint where the two logs may agree.
/// Entries that are only on the disk are not loaded for this: the answer is then empty, and the
/// other member gives up the pull.
void Core::Impl::on_message(const Message& message, const Pull& body) {
  PullReply answer;
  answer.previous_index = body.previous_index;
  answer.last_index = log_.last();
  answer.last_term = log_.last_term();
  const Index previous = body.previous_index;
  const bool known = previous <= log_.last() && log_.knows(previous);
  answer.agrees = known && log_.term_at(previous) == body.previous_term &&
                  log_.hash_at(previous) == body.previous_hash;
  if (answer.agrees) {
    const Index from = previous.next();
    if (from >= log_.cached_from() && from <= log_.last()) {
      answer.entries = log_.slice(from, options_.append_bytes);
    }
  } else if (!known) {
    answer.hint = log_.last();
  } else {
    answer.hint = log_.first_of_term_at(previous).previous();
  }
  reply(message, std::move(answer));
}

}  // namespace raft

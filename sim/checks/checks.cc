#include "sim/checks/checks.h"

#include <algorithm>

#include "base/check.h"
#include "kv/size.h"

namespace sim {
namespace {

std::string show(std::size_t node) {
  return "node " + std::to_string(node);
}

std::string show(const kv::Reply& reply) {
  return std::string(base::traits(reply.code).name) + (reply.repeated ? " (repeated)" : "") +
         " at revision " + std::to_string(reply.result.revision.value) + " with " +
         std::to_string(reply.result.results.size()) + " results";
}

}  // namespace

void Checks::Synced::truncate_from(base::Index index) {
  while (!entries.empty() && before + entries.size() >= index) entries.pop_back();
  configurations.erase(configurations.lower_bound(index), configurations.end());
}

bool Checks::Synced::holds(base::Index index, base::ChainHash hash) const {
  if (index <= before) return true;
  const std::uint64_t at = index - before;
  return at <= entries.size() && entries[at - 1].hash == hash;
}

bool Checks::Synced::holds(base::Index index, base::Term term) const {
  if (index <= before) return true;
  const std::uint64_t at = index - before;
  return at <= entries.size() && entries[at - 1].term == term;
}

std::optional<base::ChainHash> Checks::Synced::hash_at(base::Index index) const {
  if (index <= before || index > before + entries.size()) return std::nullopt;
  return entries[index - before - 1].hash;
}

void Checks::opened(std::size_t number, const raft::Recovered& recovered, base::Ordinal held) {
  rules_.opened(number, held);
  Node& node = nodes_[number];
  node.synced = {recovered.marker.index, recovered.marker.term, {}, {}};
  for (const auto& meta : recovered.metas) node.synced.entries.push_back({meta.term, meta.hash});
  for (const raft::EntryPtr& entry : recovered.entries) {
    if (entry->kind == raft::EntryKind::kConfiguration)
      node.synced.configurations.insert(entry->index);
  }
  node.commit = node.applied = base::Index();
  if (recovered.quarantined) journal_.count("opened in quarantine");
  node.quarantined = recovered.quarantined;
  if (look_into_disks_) check_opening(number, recovered);
  // If it has noticed its loss, it must remember that. Otherwise the lost batches held nothing.
  if (recovered.quarantined) node.notice = Notice::kSurely;
  if (node.notice == Notice::kIfOrdinalFell) node.lost_data = false;
}

void Checks::check_opening(std::size_t number, const raft::Recovered& recovered) {
  const Node& node = nodes_[number];
  if (recovered.quarantined && !node.lost_data) {
    journal_.violation("false alarm: " + show(number) +
                       " opens in quarantine: " + recovered.quarantine_reason);
  }
  const bool fell = recovered.recovered_ordinal < node.ordinal;
  const bool must_notice =
      node.lost_data ? node.notice == Notice::kSurely || (fell && node.notice != Notice::kPerhaps)
                     : fell;
  if (!recovered.quarantined && must_notice) {
    journal_.violation("unnoticed: " + show(number) +
                       " lost synced data, but does not open in quarantine");
  }
  if (!node.lost_data && recovered.hard_state.term < node.term) {
    journal_.violation(show(number) + " opens in term " +
                       std::to_string(recovered.hard_state.term.value) + ", but sent messages in " +
                       std::to_string(node.term.value));
  }
}

void Checks::data_lost(std::size_t number, Notice notice) {
  Node& node = nodes_[number];
  if (!node.lost_data) node.before_loss = node.synced;
  node.notice = node.lost_data ? std::max(node.notice, notice) : notice;
  node.lost_data = node.quarantined = true;
  node.lost_epoch = node.ordinal.epoch;
  const auto members = ledger_.configuration_at(ledger_.last());
  node.was_out = members && !binds(*members, number);
  rules_.lost_data(number);
}

bool Checks::binds(const raft::Configuration& members, std::size_t number) const {
  const base::MemberId id = nodes_[number].id;
  const raft::Member* member = members.find(id ? id : first_id_of(number));
  return member != nullptr && member->incarnation;
}

/// A member that is added again is a new one to its peers, which forget what they knew of it. So
/// nobody need tell it of a loss from before, and it counts with the log that it gets now.
void Checks::members_committed(base::Index index) {
  const raft::Configuration members = *ledger_.configuration_at(index);
  rules_.committed(members);
  for (std::size_t number = 0; number < members_; ++number) {
    Node& node = nodes_[number];
    const bool is_in = binds(members, number);
    if (!is_in) rules_.forget(number);
    node.was_out = node.lost_data && (node.was_out || !is_in);
    if (!node.was_out || !is_in || node.quarantined) continue;
    journal_.count("member added again with a loss that nobody noticed");
    node.lost_data = false;
    node.is_forgiven = true;
    node.term = base::Term();
    node.ordinal = base::Ordinal();
    rules_.forget(number);
  }
}

void Checks::replaced(std::size_t number, base::MemberId id, base::Incarnation incarnation) {
  Node& node = nodes_[number];
  auto replaced = std::move(node.replaced);
  replaced[node.incarnation] = {node.before_loss,
                                node.quarantined ? node.before_quarantine : node.synced};
  node = Node();
  node.id = id;
  node.incarnation = incarnation;
  node.replaced = std::move(replaced);
  rules_.replaced(number);
}

std::size_t Checks::displaced(std::size_t number, base::Incarnation incarnation) {
  nodes_.push_back(nodes_[number]);
  nodes_.back().member = number;
  nodes_.back().incarnation = incarnation;
  rules_.displaced(number);
  return nodes_.size() - 1;
}

/// Returns the node whose directory is this voter. That is a displaced process while the
/// configuration still names its old directory.
const Checks::Node& Checks::node_of(const raft::Member& voter) const {
  const std::size_t number = number_of(voter.id);
  const auto displaced = std::find_if(
      nodes_.begin() + static_cast<std::ptrdiff_t>(members_), nodes_.end(), [&](const Node& node) {
        return node.member == number && node.incarnation == voter.incarnation;
      });
  return displaced != nodes_.end() ? *displaced : nodes_.at(number);
}

void Checks::ended(std::size_t number) {
  nodes_[number].commit = nodes_[number].applied = base::Index();
  nodes_[number].leads_term = base::Term();
}

/// The last votes of an election may arrive late, when a later term has a leader already. That
/// leader may have committed entries which this one need not hold. So a new leader must hold only
/// what was committed before the leader of any later term began.
void Checks::check_leader(std::size_t number, const raft::TraceEvent& event) {
  const auto [at, first] = leaders_.try_emplace(event.term, Leader{number, ledger_.last()});
  if (!first) {
    journal_.violation("two leaders in term " + std::to_string(event.term.value) + ": " +
                       show(at->second.node) + " and " + show(number));
  }
  base::Index committed = ledger_.last();
  for (auto later = std::next(at); later != leaders_.end(); ++later) {
    committed = std::min(committed, later->second.committed);
  }
  if (committed < ledger_.last()) journal_.count("leader elected late");
  if (event.index < committed) {
    journal_.violation("leader completeness: " + show(number) + " leads with a log up to " +
                       std::to_string(event.index.value) + ", committed is " +
                       std::to_string(committed.value));
  }
}

/// A deposed leader steps down within two election timeouts (check-quorum). This allows more,
/// because its clock may be a fifth too slow.
void Checks::check_stale_leader(std::size_t number, base::Term term, Time now) {
  constexpr Time kEnough = 1500 * kMillisecond;
  if (term > newest_term_) {
    newest_term_ = term;
    newest_since_ = now;
  } else if (term < newest_term_ && now > newest_since_ + kEnough + round_trip_) {
    journal_.violation(show(number) + " still leads in term " + std::to_string(term.value) +
                       ", long after somebody did in term " + std::to_string(newest_term_.value));
  }
}

void Checks::sent(std::size_t number, const raft::Message& message) {
  if (look_into_disks_) rules_.sent(number, message);
}

void Checks::heard(std::size_t number, const raft::Message& message) {
  const base::Index held = nodes_[number].synced.last().second;
  const bool same = !held || !message.generation || kv::generation_of(held) == *message.generation;
  if (!same) {
    journal_.violation(show(number) + " holds entries of generation " +
                       std::to_string(kv::generation_of(held)) + ", and hears a member of " +
                       std::to_string(*message.generation));
  }
  if (look_into_disks_) rules_.heard(number, message);
}

void Checks::traced(std::size_t number, const raft::TraceEvent& event) {
  Node& node = nodes_[number];
  if (event.kind == raft::TraceKind::kBecameLeader) {
    check_leader(number, event);
    if (node.quarantined) journal_.violation(show(number) + " leads in quarantine");
  }
  if (event.kind == raft::TraceKind::kQuarantined) {
    if (!node.lost_data && node.is_forgiven) {
      node.lost_data = true;
      node.notice = Notice::kPerhaps;
      node.before_loss = node.synced;
    }
    // Acknowledgements that it has sent are still on their way, and they were true. So was_synced()
    // needs the log as it is now.
    if (!node.quarantined) node.before_quarantine = node.synced;
    node.quarantined = true;
    const bool knows_all = !node.lost_data && node.ordinal.epoch > node.lost_epoch;
    if (knows_all && look_into_disks_) {
      journal_.violation("false alarm: " + show(number) + ": " + raft::to_string(event));
    }
  }
  if (event.kind == raft::TraceKind::kQuarantineEnded && look_into_disks_) {
    check_matched(number, event);
  }
  if (event.kind == raft::TraceKind::kDiverged) {
    journal_.violation("diverged: " + show(number) + ": " + raft::to_string(event));
  }
}

void Checks::observed(std::size_t number, const raft::CoreSummary& summary, Time now) {
  if (summary.role == raft::Role::kLeader) check_stale_leader(number, summary.term, now);
  if (look_into_disks_) rules_.observed(number, summary);
  Node& node = nodes_[number];
  node.leads_term = summary.role == raft::Role::kLeader ? summary.term : base::Term();
  const bool falls = summary.commit < node.commit || summary.applied < node.applied ||
                     summary.applied > summary.commit;
  if (falls) {
    journal_.violation(show(number) +
                       ": commit or applied index falls: " + std::to_string(summary.commit.value) +
                       ", " + std::to_string(summary.applied.value));
  }
  node.commit = summary.commit;
  node.applied = summary.applied;
  // A member may have told others only of a term that is durable.
  node.term = std::max(node.term, summary.durable_term);
  if (summary.durable_term < node.term && !node.lost_data && look_into_disks_) {
    journal_.violation(show(number) + ": the term falls");
  }
}

void Checks::synced(std::size_t number, const std::vector<raft::PersistRequest>& requests) {
  Synced& log = nodes_[number].synced;
  for (const auto& request : requests) {
    nodes_[number].ordinal = std::max(nodes_[number].ordinal, request.ordinal);
    if (request.restart) {
      if (request.restart->index > ledger_.last()) {
        journal_.violation(show(number) + " begins its log anew above what is committed");
      }
      journal_.count("log restarted");
      log = {request.restart->index, request.restart->term, {}, {}};
    }
    const base::Index acknowledged = rules_.acknowledged(number, request.term);
    const auto held = log.hash_at(acknowledged);
    if (request.truncate_from) {
      if (*request.truncate_from <= log.before) {
        journal_.violation(show(number) + " truncates below what it had cut");
        return;
      }
      const std::size_t configurations = log.configurations.size();
      log.truncate_from(*request.truncate_from);
      if (log.configurations.size() < configurations) journal_.count("configuration truncated");
    }
    for (const auto& entry : request.entries) {
      CHECK(entry->index == (log.before + log.entries.size()).next(), "a log without a gap");
      log.entries.push_back({entry->term, entry->hash});
      if (entry->kind == raft::EntryKind::kConfiguration) log.configurations.insert(entry->index);
    }
    if (held && !log.holds(acknowledged, *held)) {
      journal_.violation(show(number) + " truncates what it acknowledged in its own term " +
                         std::to_string(request.term.value));
    }
    if (look_into_disks_) rules_.persisted(number, request);
    if (request.end_quarantine) {
      if (look_into_disks_) check_repaired(number);
      Node& node = nodes_[number];
      node.repaired_term = request.term;
      // It may have lost a higher term that had no leader. Rules judges its votes in such a term.
      if (leaders_.upper_bound(request.term) == leaders_.upper_bound(node.term))
        node.term = request.term;
      node.quarantined = node.lost_data = node.is_forgiven = false;
      node.before_loss = node.before_quarantine = {};
      // From here on no peer compares it with ordinals from before its repair.
      node.ordinal = request.ordinal;
    }
  }
}

/// Checks that a member that leaves quarantine has the same log as its leader. Only the leader of
/// the same term can have ended the quarantine.
void Checks::check_matched(std::size_t number, const raft::TraceEvent& event) const {
  // In a later term its log may have been changed by another leader.
  if (event.term != nodes_[number].repaired_term) return;
  const Synced& own = nodes_[number].synced;
  for (const Node& leader : nodes_) {
    if (leader.leads_term != event.term) continue;
    const Synced& other = leader.synced;
    const base::Index last = std::min(event.index, other.before + other.entries.size());
    for (base::Index at = std::max(own.before, other.before).next(); at <= last; at = at.next()) {
      if (own.holds(at, other.entries[at - other.before - 1].hash)) continue;
      return journal_.violation("quarantine: " + show(number) + " leaves it with another index " +
                                std::to_string(at.value) + " than its leader");
    }
  }
}

/// Checks that a member that leaves quarantine has every committed entry that it had before the
/// loss, because it may have acknowledged all of them.
void Checks::check_repaired(std::size_t number) const {
  const Node& node = nodes_[number];
  const base::Index before = std::max(node.synced.before, ledger_.before());
  for (base::Index at = before.next(); at <= ledger_.last(); at = at.next()) {
    const base::ChainHash hash = ledger_.hash_at(at);
    if (node.synced.holds(at, hash) || !node.before_loss.holds(at, hash)) continue;
    return journal_.violation("quarantine: " + show(number) + " leaves it without index " +
                              std::to_string(at.value) + ", which it had, and which is committed");
  }
}

base::Index Checks::committed_and_synced(std::size_t number) const {
  const Synced& log = nodes_[number].synced;
  base::Index at = std::min(ledger_.last(), log.before + log.entries.size());
  while (at > log.before && at > ledger_.before() && !log.holds(at, ledger_.hash_at(at))) {
    at = at.previous();
  }
  return at;
}

bool Checks::has_uncommitted_configuration() const {
  for (std::size_t number = 0; number < members_; ++number) {
    const std::set<base::Index>& held = nodes_[number].synced.configurations;
    if (!held.empty() && *held.rbegin() > committed_and_synced(number)) return true;
  }
  return false;
}

void Checks::cut(std::size_t number, base::Index through) {
  Synced& log = nodes_[number].synced;
  while (log.before < through && !log.entries.empty()) {
    log.before = log.before.next();
    log.before_term = log.entries.front().term;
    log.entries.pop_front();
  }
  if (through > ledger_.last()) journal_.violation(show(number) + " cuts what is not committed");
}

/// The disks are examined here, because a sync that ends a moment later is too late. The entry must
/// be of the leader's term, because a later leader may replace an older one even on a majority.
/// committed() examines the disks again, for the hash of each entry.
void Checks::decided(std::size_t leader, base::Term term, base::Index index,
                     raft::Configuration configuration) {
  CHECK(index > highest_commit_);
  highest_commit_ = index;
  const auto holds = [&](const Synced& log) { return log.holds(index, term); };
  if (look_into_disks_ && !majority_synced(leader, holds, configuration)) {
    journal_.violation("index " + std::to_string(index.value) + " is committed in term " +
                       std::to_string(term.value) +
                       ", but an entry of that term is not synced on a majority there");
  }
  decisions_.emplace(index, Decision{leader, std::move(configuration)});
}

void Checks::committed(std::size_t number, const std::vector<raft::EntryPtr>& entries) {
  for (const auto& entry : entries) {
    if (!ledger_.commit(number, entry) || !look_into_disks_) continue;
    const auto decision = decisions_.lower_bound(entry->index);
    if (decision == decisions_.end()) {
      return journal_.violation(show(number) + " applies index " +
                                std::to_string(entry->index.value) + ", which nobody committed");
    }
    check_majority(decision->second.leader, *entry, decision->second.configuration);
    check_elections(*entry, decision->second.configuration);
    if (entry->kind == raft::EntryKind::kConfiguration) members_committed(entry->index);
  }
  decisions_.erase(decisions_.begin(), decisions_.upper_bound(ledger_.last()));
}

/// Whether the node of this voter has another directory by now, or is another member.
bool Checks::was_replaced(const raft::Member& voter) const {
  const Node& node = node_of(voter);
  if (node.id && voter.id != node.id) return true;
  return node.incarnation && voter.incarnation && voter.incarnation != node.incarnation;
}

/// Whether the voter had synced the entry, on the disk that it had when it acknowledged the entry.
bool Checks::was_synced(const raft::Member& voter, const Holds& holds, std::size_t leader) const {
  const Node& node = node_of(voter);
  if (was_replaced(voter)) {
    auto old = node.replaced.find(voter.incarnation);
    if (old == node.replaced.end()) old = node.replaced.begin();
    return std::ranges::any_of(old->second, holds);
  }
  if (node.lost_data && holds(node.before_loss)) return true;
  const bool known = node.lost_data && rules_.remembers_more(leader, number_of(voter.id));
  if (known) return false;
  return holds(node.quarantined ? node.before_quarantine : node.synced);
}

bool Checks::majority_synced(std::size_t leader, const Holds& holds,
                             const raft::Configuration& configuration) const {
  // The voters are counted here and not by raft::Configuration, since that may be what is wrong.
  const auto by_majority = [&](const std::vector<raft::Member>& voters) {
    const auto synced = std::count_if(voters.begin(), voters.end(), [&](const raft::Member& voter) {
      return was_synced(voter, holds, leader);
    });
    return 2 * static_cast<std::size_t>(synced) > voters.size();
  };
  const bool joint = !configuration.outgoing.empty();
  return by_majority(configuration.voters) && (!joint || by_majority(configuration.outgoing));
}

/// `configuration` was in force at the leader right after the step in which it committed the entry.
/// If the entry is a joint configuration, the leader has left that one in the same step. So the
/// entry itself must tell who had to sync it.
void Checks::check_majority(std::size_t leader, const raft::Entry& entry,
                            const raft::Configuration& configuration) {
  const auto holds = [&](const Synced& log) { return log.holds(entry.index, entry.hash); };
  bool synced = majority_synced(leader, holds, configuration);
  if (entry.kind == raft::EntryKind::kConfiguration) {
    const auto own = raft::decode_configuration(entry.payload);
    if (own && !own->outgoing.empty()) synced = synced && majority_synced(leader, holds, *own);
  }
  if (synced) return;
  journal_.violation("index " + std::to_string(entry.index.value) +
                     " is committed, but not synced on a majority");
}

bool Checks::takes_part(const raft::Member& voter) const {
  const Node& node = node_of(voter);
  const bool replaced = was_replaced(voter);
  return !replaced && !node.quarantined && !node.lost_data;
}

/// Finds a member that could be elected without a committed entry, before such an election happens
/// (Raft paper, figure 8). It looks at synced logs only. The real log of a voter is at least as
/// far, so a candidate that the synced logs refuse is refused by the real ones, too.
void Checks::check_elections(const raft::Entry& entry, const raft::Configuration& configuration) {
  const auto log_of = [&](const raft::Member& voter) -> const Synced& {
    return node_of(voter).synced;
  };
  for (const raft::Member& candidate : configuration.voters) {
    const Synced& own = log_of(candidate);
    if (!takes_part(candidate) || own.holds(entry.index, entry.hash)) continue;
    const auto elects = [&](const std::vector<raft::Member>& voters) {
      const auto votes =
          std::count_if(voters.begin(), voters.end(), [&](const raft::Member& voter) {
            return takes_part(voter) && log_of(voter).last() <= own.last();
          });
      return 2 * static_cast<std::size_t>(votes) > voters.size();
    };
    const bool joint = !configuration.outgoing.empty();
    if (!elects(configuration.voters) || (joint && !elects(configuration.outgoing))) continue;
    journal_.violation("index " + std::to_string(entry.index.value) + " is committed, but " +
                       show(number_of(candidate.id)) + " could be elected without it");
  }
}

void Checks::applied(std::size_t number, const kv::Position& position) {
  ledger_.stand(number, position);
}

/// The configuration is part of the state. After a snapshot a member must use the configuration
/// that came with it, unless its own log has a newer one (thesis section 4.1).
void Checks::installed(std::size_t number, base::Index index, const raft::CoreStatus& core) {
  if (core.configuration_index > index) return;
  const auto committed = ledger_.configuration_at(index);
  if (core.configuration_index == index && (!committed || core.configuration == *committed)) return;
  journal_.violation(show(number) + " goes on from a snapshot at index " +
                     std::to_string(index.value) +
                     " with another configuration than was committed there");
}

void Checks::read(std::size_t number, base::Index applied, base::Index committed) {
  if (applied >= committed) return;
  journal_.violation("not linearizable: " + show(number) + " reads at index " +
                     std::to_string(applied.value) + ", when it was asked index " +
                     std::to_string(committed.value) + " was committed");
}

void Checks::replied(const kv::Write& write, kv::Reply reply) {
  // A session keeps a large reply without its results.
  const bool shortened =
      reply.repeated && reply.code == base::Code::kOk && reply.result.results.empty();
  reply.detail.clear();
  const std::vector<Judgement>& said = ledger_.judgements(write.session, write.sequence);
  std::string others;
  for (const Judgement& one : said) {
    if (one.transaction != write.transaction || one.seal != write.seal) continue;
    if (shortened && kv::size_bytes(one.reply.result) > kv::kOutcomeBytes / 2)
      reply.result.results = one.reply.result.results;
    if (one.reply == reply) return;
    others += (others.empty() ? "" : ", ") + show(one.reply);
  }
  journal_.violation(
      "sequence " + std::to_string(write.sequence) + " of session " +
      std::to_string(write.session.value) + " is answered " + show(reply) +
      (others.empty() ? ", but no such write was committed" : "; the model says " + others));
}

void Checks::replied(const kv::Transaction& read, base::Index applied,
                     const kv::TransactionResult& result) {
  if (result == ledger_.read(read, applied)) return;
  journal_.violation("a read at index " + std::to_string(applied.value) + ", revision " +
                     std::to_string(result.revision.value) +
                     ", gives something else than the model has there");
}

}  // namespace sim

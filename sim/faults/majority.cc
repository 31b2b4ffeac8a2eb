#include "sim/faults/majority.h"

#include <algorithm>

namespace sim {

std::vector<raft::Configuration> SoundMajority::configurations() const {
  const Ledger& ledger = checks_.ledger();
  const auto committed = ledger.configuration_at(ledger.last());
  std::vector<raft::Configuration> all;
  if (committed) all.push_back(*committed);
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const Node& node = cluster_.node(i);
    if (!node.running() || (committed && node.configuration_index() <= ledger.last())) continue;
    raft::Configuration own = node.status().core.configuration;
    if (!own.voters.empty()) all.push_back(std::move(own));
  }
  return all;
}

bool SoundMajority::has_log(const raft::Member& member) const {
  const Node& node = cluster_.node(number_of(member.id));
  if (node.id() != member.id || node.lost_data()) return false;
  if (node.running() && node.summary().quarantined) return false;
  return !member.incarnation || member.incarnation == node.incarnation();
}

bool SoundMajority::is_sound(const raft::Member& member) const {
  return has_log(member) && !cluster_.node(number_of(member.id)).lost_state();
}

/// A voter without a state still votes, but it cannot lead. A candidate can pull its newer entries
/// only if it has neither cut them nor dropped them from its memory (docs/limits.md).
bool SoundMajority::can_elect(const raft::Configuration& configuration) const {
  if (holds_in(configuration, {})) return true;
  if (cluster_.options().raft.cache_bytes < raft::Options().cache_bytes) return false;
  const auto can_lead = [this](const raft::Member& voter) {
    return is_sound(voter) &&
           checks_.committed_and_synced(number_of(voter.id)) == checks_.ledger().last();
  };
  return !configuration.unbound() && std::ranges::any_of(configuration.voters, can_lead) &&
         configuration.decides([this](const raft::Member& voter) { return has_log(voter); });
}

bool SoundMajority::holds_in(const raft::Configuration& configuration,
                             std::optional<std::size_t> away) const {
  const auto counts = [&](const raft::Member& voter) {
    return number_of(voter.id) != away && is_sound(voter);
  };
  // The first election of a cluster needs every voter.
  if (configuration.unbound()) return std::ranges::all_of(configuration.voters, counts);
  return configuration.decides(counts);
}

bool SoundMajority::all_are_sound() const {
  return std::ranges::all_of(configurations(), [this](const raft::Configuration& each) {
    return std::ranges::all_of(each.ids(),
                               [&](base::MemberId id) { return is_sound(*each.find(id)); });
  });
}

bool SoundMajority::holds_without(std::size_t node) const {
  std::vector<raft::Configuration> all = configurations();
  if (all.empty()) return false;  // the cluster is new, and none of its members runs
  for (raft::Configuration& each : all) {
    if (!holds_in(each, node)) return false;
    for (const raft::Member& learner : each.learners) {
      if (!learner.promote || !learner.incarnation) continue;
      each.voters.push_back(learner);
      if (!holds_in(each, node)) return false;
    }
  }
  return true;
}

bool SoundMajority::is_lost() const {
  // Until such a loss is noticed, the server cannot know that a change takes the majority away.
  bool is_at_risk = is_at_risk_;
  for (std::size_t i = 0; i < cluster_.size(); ++i) is_at_risk |= checks_.noticed_loss_late(i);
  if (!is_at_risk) return false;
  // A leader that commits overwrites what other members hold.
  if (const auto leader = cluster_.leader(); leader && cluster_.node(*leader).summary().can_read)
    return !can_elect(cluster_.node(*leader).status().core.configuration);
  const std::vector<raft::Configuration> all = configurations();
  return all.empty() ||
         !std::ranges::all_of(all, [this](const auto& each) { return can_elect(each); });
}

std::string SoundMajority::describe() const {
  const auto list = [this](const char* what, const std::vector<raft::Member>& members) {
    std::string text = members.empty() ? "" : std::string(", ") + what;
    for (const raft::Member& each : members)
      text += " n" + std::to_string(number_of(each.id)) + (is_sound(each) ? "" : "(lost)");
    return text;
  };
  std::string text;
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const Node& node = cluster_.node(i);
    text += "\n    n" + std::to_string(i) + " ";
    if (!node.running()) {
      text += "does not run";
      continue;
    }
    const raft::CoreStatus core = node.status().core;
    text += std::string(raft::name_of(core.role)) + (node.paused() ? ", paused" : "") +
            (core.quarantined ? ", in quarantine" : "") +
            (core.needs_snapshot ? ", without a state" : "") + ", term " +
            std::to_string(core.term.value) + ", commit " + std::to_string(core.commit.value) +
            " of " + std::to_string(core.last.value) + ", members of index " +
            std::to_string(core.configuration_index.value) +
            list("voters", core.configuration.voters) +
            list("outgoing", core.configuration.outgoing) +
            list("learners", core.configuration.learners);
  }
  return text;
}

}  // namespace sim

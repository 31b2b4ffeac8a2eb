#include "cli/diagnose/upgrade_status.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "base/text.h"
#include "base/wire_names.h"
#include "cli/command/print.h"

namespace client::ctl {
namespace {

using Stage = UpgradeStatus::Stage;

/// Also those whose client address nobody knows.
std::vector<MemberRow> members_of(const ClusterStatus& cluster) {
  std::vector<MemberRow> members;
  for (const MemberRow& row : cluster.members) {
    if (row.belongs && !row.name.empty()) members.push_back(row);
  }
  for (const MemberRow& row : cluster.members) {
    if (!row.leader) continue;
    for (const PeerStatus& peer : row.status.peers) {
      const auto is_it = [&](const MemberRow& each) { return each.name == peer.name; };
      if (std::any_of(members.begin(), members.end(), is_it)) continue;
      members.emplace_back().name = peer.name;
      members.back().error = "its client address is not known: add it to --endpoints";
    }
  }
  return members;
}

std::vector<std::string> agreed_with(const MemberStatus& own,
                                     const std::vector<MemberRow>& members) {
  std::vector<std::string> names;
  // A process tells only of its own scrubs. The other member may have run another program then,
  // unless its present process tells the same.
  const auto lists = [](const MemberStatus& by, const MemberStatus& other) {
    return std::ranges::count(by.agreement.with, other.header.member) > 0;
  };
  for (const MemberRow& row : members) {
    const bool differs = row.status.version != own.version ||
                         row.status.max_cluster_version != own.max_cluster_version;
    if (differs && lists(own, row.status) && lists(row.status, own)) names.push_back(row.name);
  }
  return names;
}

bool is_proven(const UpgradeStatus& upgrade) {
  return std::any_of(upgrade.rows.begin(), upgrade.rows.end(), [&](const auto& row) {
    return row.member.status.max_cluster_version == upgrade.target && !row.agreed_with.empty();
  });
}

/// The first leader raises the version by itself, after the configuration and the rule for
/// compactions.
bool is_forming(const UpgradeStatus& upgrade) {
  constexpr base::Index kFirstEntries(16), kUpgradeEntry(5);
  return upgrade.version == kv::kFirstClusterVersion && upgrade.old.empty() &&
         std::ranges::all_of(upgrade.rows, [&](const auto& row) {
           return !row.member.status.quarantined && row.member.status.last <= kFirstEntries &&
                  row.member.status.header.applied < kUpgradeEntry;
         });
}

/// A restart sets a state back, and its version with it, until a leader says what is committed.
bool may_have_newer_version(const UpgradeStatus::Row& row) {
  const MemberStatus& status = row.member.status;
  return !row.member.reachable || status.quarantined ||
         (!status.leader && status.commit < status.last);
}

Stage stage_of(const UpgradeStatus& upgrade) {
  const std::size_t answering = upgrade.rows.size() - upgrade.silent.size();
  if (answering == 0) return Stage::kUnknown;
  if (is_forming(upgrade)) return Stage::kForming;
  if (upgrade.version == upgrade.target)
    return upgrade.old.empty() ? Stage::kFinished : Stage::kRolling;
  if (upgrade.old.size() == answering) return Stage::kNotBegun;
  if (!upgrade.diverged.empty() || upgrade.states_differ) return Stage::kDiverged;
  if (upgrade.old.empty())
    return std::ranges::all_of(upgrade.rows, may_have_newer_version) ? Stage::kUnknown
                                                                     : Stage::kReady;
  // Once a second member has the new program, the operator has decided.
  return is_proven(upgrade) || answering - upgrade.old.size() > 1 ? Stage::kRolling
                                                                  : Stage::kProving;
}

std::string next_step_of(const UpgradeStatus& upgrade) {
  if (upgrade.stage == Stage::kUnknown)
    return upgrade.silent.size() == upgrade.rows.size()
               ? "No member answers. Check --endpoints."
               : "The members need a leader to apply their logs. See `holdfast status`.";
  if (upgrade.stage == Stage::kForming)
    return "It needs no upgrade. `holdfast status` says what it waits for.";
  if (upgrade.stage == Stage::kDiverged && upgrade.diverged.empty()) {
    return "Do not go on: the members' states differ, and none is a majority's. Start the old "
           "program on all of them. `holdfast health` says more.";
  }
  if (upgrade.stage == Stage::kDiverged) {
    return "Do not go on: the new program seems to apply entries in another way. Start the old one "
           "on " +
           base::with_commas(upgrade.diverged) +
           ", and keep member/discarded-state for a bug report. "
           "If the disk there was to blame, delete member/DIVERGED, and restart that member.";
  }
  if (!upgrade.silent.empty()) {
    return "No answer from " + base::with_commas(upgrade.silent) + ". Read the log there" +
           (upgrade.stage == Stage::kFinished
                ? ": a program that cannot apply this version ends."
                : ", and start or remove each such member before you go on.");
  }
  if (upgrade.stage == Stage::kFinished) return "Nothing is left to do.";
  const bool is_held_back =
      std::any_of(upgrade.rows.begin(), upgrade.rows.end(), [&](const auto& row) {
        const MemberStatus& status = row.member.status;
        return status.version == HOLDFAST_VERSION &&
               status.max_cluster_version < kv::kMaxClusterVersion;
      });
  const std::string program =
      is_held_back ? "the new program, without --max-cluster-version," : "the new program";
  constexpr std::size_t kMaxCompared = 9;  // of more members, only the voters compare their scrubs
  switch (upgrade.stage) {
    case Stage::kNotBegun:
      if (upgrade.rows.size() == 1) return "Start " + program + " in place of this one.";
      return "To begin, start " + program +
             (upgrade.rows.size() > kMaxCompared ? " on one follower."
                                                 : " on a learner, or else on one follower.");
    case Stage::kProving:
      return "Wait for the next scrub, which compares the new program with the old one. The leader "
             "begins one each hour, or as its --scrub-ms says.";
    case Stage::kRolling:
      return (is_proven(upgrade) ? "" : "No scrub has compared the two programs yet. ") +
             ("Restart " + base::with_commas(upgrade.old)) + " with " + program +
             " in turn. Wait for `healthy` after each.";
    default:
      return "Save a snapshot, and run `holdfast upgrade finalize`. Until then, the old program "
             "can take each member's place again.";
  }
}

std::string scrub_of(const UpgradeStatus::Row& row) {
  const MemberStatus& status = row.member.status;
  if (!row.member.reachable) return row.member.error;
  if (!status.diverged.empty()) return "DIVERGED: " + status.diverged;
  if (row.agreed_with.empty()) return "-";
  return "agreed with " + base::with_commas(row.agreed_with) + " over " +
         std::to_string(status.agreement.entries) + " entries";
}

std::string headline_of(const UpgradeStatus& upgrade) {
  if (upgrade.stage == Stage::kUnknown) return "The cluster version is not known.";
  if (upgrade.stage == Stage::kForming)
    return "The cluster is new, and gets its version from its first leader.";
  const std::string now = "The cluster has version " + std::to_string(upgrade.version);
  if (!upgrade.is_unfinished()) return now + ".";
  return now + ", and the upgrade to version " + std::to_string(upgrade.target) + " is unfinished.";
}

}  // namespace

UpgradeStatus upgrade_of(const ClusterStatus& cluster, kv::ClusterVersion next) {
  UpgradeStatus upgrade;
  const std::vector<MemberRow> members = members_of(cluster);
  kv::ClusterVersion offered = kv::kFirstClusterVersion;
  for (const MemberRow& row : members) {
    upgrade.version = std::max(upgrade.version, row.status.cluster_version);
    offered = std::max(offered, row.status.max_cluster_version);
  }
  upgrade.target = offered > upgrade.version ? offered : std::max(offered, next);
  for (const MemberRow& row : members) {
    upgrade.rows.push_back({row, agreed_with(row.status, members)});
    if (!row.reachable) upgrade.silent.push_back(row.name);
    if (row.reachable && row.status.max_cluster_version < upgrade.target)
      upgrade.old.push_back(row.name);
    if (!row.status.diverged.empty()) upgrade.diverged.push_back(row.name);
  }
  // No state is a majority's, so no member has taken the blame.
  upgrade.states_differ = std::any_of(
      cluster.conditions.begin(), cluster.conditions.end(),
      [](const auto& each) { return each.condition.kind == base::kind::kStatesDiffer; });
  upgrade.stage = stage_of(upgrade);
  return upgrade;
}

base::Status check_finalize(const UpgradeStatus& upgrade) {
  std::string why;
  if (upgrade.stage == Stage::kDiverged) {
    why = upgrade.diverged.empty()
              ? "the members' states differ"
              : "the new program has failed a scrub on " + base::with_commas(upgrade.diverged);
  } else if (!upgrade.old.empty()) {
    why = base::with_commas(upgrade.old) + " cannot apply cluster version " +
          std::to_string(upgrade.target);
    if (!upgrade.silent.empty())
      why += ", and there is no answer from " + base::with_commas(upgrade.silent);
  } else if (upgrade.stage == Stage::kReady && !upgrade.silent.empty()) {
    // It may have failed a scrub, which only it knows.
    why = "there is no answer from " + base::with_commas(upgrade.silent);
  }
  if (why.empty()) return {};
  if (upgrade.version == upgrade.target)
    return {base::Code::kInvalidArgument,
            "the upgrade is finalized already, and " + why + ". Start the new program there"};
  return {base::Code::kInvalidArgument,
          why + ". Nothing was changed. `holdfast upgrade` says what to do next"};
}

std::string simple_of(const UpgradeStatus& upgrade) {
  std::vector<std::vector<std::string>> rows = {
      {"NAME", "ROLE", "PROGRAM", "VERSION", "MAX", "SCRUB"}};
  for (const UpgradeStatus::Row& row : upgrade.rows) {
    const MemberStatus& status = row.member.status;
    rows.push_back({row.member.name, "unreachable", "-", "-", "-", scrub_of(row)});
    if (!row.member.reachable) continue;
    rows.back() = {row.member.name,
                   status.role,
                   status.version,
                   std::to_string(status.cluster_version),
                   std::to_string(status.max_cluster_version),
                   scrub_of(row)};
  }
  return headline_of(upgrade) + "\n" + table(rows) + base::printable(next_step_of(upgrade)) + "\n";
}

std::string json_of(const UpgradeStatus& upgrade) {
  constexpr const char* kStages[] = {"unknown", "not-begun", "diverged", "proving",
                                     "rolling", "ready",     "finished", "forming"};
  nlohmann::ordered_json members = nlohmann::ordered_json::array();
  for (const auto& [member, agreed] : upgrade.rows) {
    members.push_back({{"name", member.name}, {"reachable", member.reachable}});
    if (!member.reachable) continue;
    const MemberStatus& status = member.status;
    members.back().update({{"role", status.role},
                           {"program", status.version},
                           {"cluster_version", status.cluster_version},
                           {"max_cluster_version", status.max_cluster_version},
                           {"agreed_with", agreed},
                           {"agreed_entries", agreed.empty() ? 0 : status.agreement.entries},
                           {"diverged", status.diverged}});
  }
  nlohmann::ordered_json json = {{"stage", kStages[static_cast<std::size_t>(upgrade.stage)]},
                                 {"cluster_version", upgrade.version},
                                 {"target_version", upgrade.target},
                                 {"next", next_step_of(upgrade)},
                                 {"members", std::move(members)}};
  if (upgrade.stage == Stage::kUnknown) json["cluster_version"] = nullptr;
  return json_line(json);
}

std::string reminder_of(const UpgradeStatus& upgrade) {
  if (!upgrade.is_unfinished()) return "";
  return headline_of(upgrade) + " `holdfast upgrade` says what to do next.\n";
}

}  // namespace client::ctl

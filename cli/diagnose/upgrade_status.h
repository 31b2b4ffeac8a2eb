// How far an upgrade has come, and what to do next, by what the members say of themselves. Pure.
#pragma once

#include <string>
#include <vector>

#include "cli/diagnose/cluster_status.h"

namespace client::ctl {

struct UpgradeStatus {
  /// In the order of an upgrade; a new cluster needs none. JSON has their names, which never
  /// change.
  enum class Stage {
    kUnknown,
    kNotBegun,
    kDiverged,
    kProving,
    kRolling,
    kReady,
    kFinished,
    kForming
  };
  struct Row {
    MemberRow member;
    /// Those with which it agreed in a scrub, of the members that run another program.
    std::vector<std::string> agreed_with;
  };

  Stage stage = Stage::kUnknown;
  kv::ClusterVersion version = kv::kFirstClusterVersion;
  kv::ClusterVersion target = kv::kMaxClusterVersion;
  std::vector<Row> rows;
  // Names of members.
  std::vector<std::string> old;       // they cannot apply `target`
  std::vector<std::string> silent;    // they do not answer
  std::vector<std::string> diverged;  // their program has failed a scrub
  bool states_differ = false;

  bool is_unfinished() const { return stage > Stage::kNotBegun && stage < Stage::kFinished; }
};

/// The target is the newest version that a member offers. If the cluster has that already, it is
/// `next`, unless that is lower.
UpgradeStatus upgrade_of(const ClusterStatus& cluster,
                         kv::ClusterVersion next = kv::kMaxClusterVersion);
/// Why the upgrade must not be finalized, as far as the leader would not say so itself. Ok: ask it.
base::Status check_finalize(const UpgradeStatus& upgrade);
std::string simple_of(const UpgradeStatus& upgrade);
std::string json_of(const UpgradeStatus& upgrade);
/// A line for `holdfast status`. Empty unless an upgrade is unfinished.
std::string reminder_of(const UpgradeStatus& upgrade);

}  // namespace client::ctl

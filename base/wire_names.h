// The words by which members and clients of any release tell each other what has happened. They
// are in messages, journals and JSON, so they never change. A reader must expect others, too.
#pragma once

/// The kinds of conditions. health/condition.h says what each means.
namespace base::kind {
inline constexpr char kStuck[] = "stuck";
inline constexpr char kDraining[] = "draining";
inline constexpr char kQuarantined[] = "quarantined";
inline constexpr char kNoMember[] = "no-member";
inline constexpr char kNeedsSnapshot[] = "needs-snapshot";
inline constexpr char kFull[] = "full";
inline constexpr char kLogFailed[] = "log-failed";
inline constexpr char kStalled[] = "stalled";
inline constexpr char kNoLeader[] = "no-leader";
inline constexpr char kNoQuorum[] = "no-quorum";
inline constexpr char kCatchingUp[] = "catching-up";
inline constexpr char kApplyBehind[] = "apply-behind";
inline constexpr char kUnserved[] = "unserved";
inline constexpr char kClock[] = "clock";
inline constexpr char kNoAgreedTime[] = "no-agreed-time";
inline constexpr char kTimeAhead[] = "time-ahead";
inline constexpr char kNearlyFull[] = "nearly-full";
inline constexpr char kAtLimit[] = "at-limit";
inline constexpr char kExposed[] = "exposed";
inline constexpr char kCertificate[] = "certificate";
inline constexpr char kAllSlow[] = "all-slow";
inline constexpr char kSlow[] = "slow";
inline constexpr char kSuspected[] = "suspected";
inline constexpr char kDead[] = "dead";
inline constexpr char kStopped[] = "stopped";
inline constexpr char kMoved[] = "moved";
inline constexpr char kCopied[] = "copied";
inline constexpr char kIsolated[] = "isolated";
inline constexpr char kPartial[] = "partial";
inline constexpr char kOneWay[] = "one-way";
inline constexpr char kSlowLink[] = "slow-link";
inline constexpr char kGray[] = "gray";
inline constexpr char kDiverged[] = "diverged";
inline constexpr char kStatesDiffer[] = "states-differ";
inline constexpr char kUnreachable[] = "unreachable";
inline constexpr char kUnheard[] = "unheard";
inline constexpr char kSplitBrain[] = "split-brain";
}  // namespace base::kind

/// The roles in a member's status on which something depends. raft/status.cc has the others.
namespace base::role {
inline constexpr char kLeader[] = "leader";
inline constexpr char kLearner[] = "learner";
inline constexpr char kStuck[] = "stuck";
}  // namespace base::role

/// The events of a journal on which something depends. raft/trace.cc has the others.
namespace base::event {
// From the Raft core.
inline constexpr char kBecamePreCandidate[] = "became-pre-candidate";
inline constexpr char kBecameCandidate[] = "became-candidate";
inline constexpr char kBecameLeader[] = "became-leader";
inline constexpr char kSteppedDown[] = "stepped-down";
inline constexpr char kLeaderChanged[] = "leader-changed";
inline constexpr char kSupportWithdrawn[] = "support-withdrawn";
inline constexpr char kStalled[] = "stalled";
inline constexpr char kHandedOver[] = "handed-over";
inline constexpr char kQuarantined[] = "quarantined";
inline constexpr char kQuarantineEnded[] = "quarantine-ended";
inline constexpr char kDiverged[] = "diverged";
inline constexpr char kTransferAborted[] = "transfer-aborted";
// From the rest of a member.
inline constexpr char kStarted[] = "started";
inline constexpr char kDraining[] = "draining";
inline constexpr char kCondition[] = "condition";
inline constexpr char kConditionEnded[] = "condition-ended";
inline constexpr char kFaultSet[] = "fault-set";
inline constexpr char kFaultCleared[] = "fault-cleared";
inline constexpr char kOverloaded[] = "overloaded";
inline constexpr char kOverloadEnded[] = "overload-ended";
inline constexpr char kLogFileLost[] = "log-file-lost";
inline constexpr char kHistoryCompacted[] = "history-compacted";
inline constexpr char kAutoJoin[] = "auto-join";
inline constexpr char kPeerUnreachable[] = "peer-unreachable";
}  // namespace base::event

/// Tags in the detail of a Status, for causes that share their code with others. The rest of a
/// detail is only for people.
namespace base::tag {
inline constexpr char kCannotConnect[] = "cannot connect";
inline constexpr char kCannotConnectInTime[] = "cannot connect in time";
// These are etcd's, and its port passes them on.
inline constexpr char kUnhealthyCluster[] = "unhealthy cluster";
inline constexpr char kNoRootUser[] = "root user does not exist";
inline constexpr char kRootLacksItsRole[] = "root user does not have root role";
inline constexpr char kUserExists[] = "user name already exists";
inline constexpr char kEmptyUserName[] = "user name is empty";
inline constexpr char kNoSuchUser[] = "user name not found";
inline constexpr char kRoleExists[] = "role name already exists";
inline constexpr char kNoSuchRole[] = "role name not found";
inline constexpr char kEmptyRoleName[] = "role name is empty";
inline constexpr char kNoPermissionGiven[] = "permission not given";
inline constexpr char kRoleNotGranted[] = "role is not granted to the user";
inline constexpr char kPermissionNotGranted[] = "permission is not granted to the role";
inline constexpr char kRootMustStay[] = "invalid auth management";
}  // namespace base::tag

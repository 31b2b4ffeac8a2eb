#include "server/status/event_record.h"

#include "base/clock.h"
#include "base/wire_names.h"
#include "server/replica/replica.h"

namespace server {
namespace {

using raft::TraceKind;

constexpr std::uint64_t kComplainEveryMs = 60'000;
/// When there are so many limits, all further senders share one.
constexpr std::size_t kMostComplaints = 64;

/// The level at which an event is logged. Info, the default, is for what people ask about after an
/// incident.
LogLevel level_of(TraceKind kind) {
  switch (kind) {
    case TraceKind::kCommitted:
      return LogLevel::kTrace;
    case TraceKind::kBecamePreCandidate:
    case TraceKind::kVoteGranted:
    case TraceKind::kVoteRefused:
    case TraceKind::kTruncated:
    case TraceKind::kPeerProbing:
    case TraceKind::kPeerReplicating:
      return LogLevel::kDebug;
    case TraceKind::kSupportWithdrawn:
    case TraceKind::kStalled:
    case TraceKind::kSteppedDown:
    case TraceKind::kPeerRefused:
    case TraceKind::kClockRefused:
    case TraceKind::kMessageRefused:
    case TraceKind::kStampsAhead:
      return LogLevel::kWarn;
    case TraceKind::kQuarantined:
    case TraceKind::kDiverged:
      return LogLevel::kError;
    default:
      return LogLevel::kInfo;
  }
}

/// Whether an event belongs in the journal: it explains who leads, or why a member does not count
/// towards a majority.
bool decides(TraceKind kind) {
  switch (kind) {
    case TraceKind::kBecamePreCandidate:
    case TraceKind::kBecameCandidate:
    case TraceKind::kBecameLeader:
    case TraceKind::kSteppedDown:
    case TraceKind::kLeaderChanged:
    case TraceKind::kSupportWithdrawn:
    case TraceKind::kStalled:
    case TraceKind::kRecovered:
    case TraceKind::kHandedOver:
    case TraceKind::kTransferAborted:
    case TraceKind::kQuarantined:
    case TraceKind::kQuarantineEnded:
    case TraceKind::kClockRefused:
    case TraceKind::kDiverged:
    case TraceKind::kPeerRefused:
    case TraceKind::kNoMember:
    case TraceKind::kMessageRefused:
    case TraceKind::kStampsAhead:
      return true;
    default:
      return false;
  }
}

/// Whether a faulty peer can cause this event with each of its messages.
bool complains(TraceKind kind) {
  return kind == TraceKind::kPeerRefused || kind == TraceKind::kDiverged ||
         kind == TraceKind::kMessageRefused || kind == TraceKind::kClockRefused ||
         kind == TraceKind::kSupportWithdrawn;
}

}  // namespace

bool EventRecord::may_complain(base::MemberId peer, Subject subject, std::uint64_t now_ms,
                               std::uint64_t* left_out) {
  std::pair key(peer, subject);
  // A sender that invents member ids must not get a log line for each of them.
  if (!complaints_.contains(key) && complaints_.size() >= kMostComplaints) {
    key.first = base::MemberId();
  }
  const auto [at, first] = complaints_.try_emplace(key);
  Complaints& known = at->second;
  if (!first && now_ms < known.told_ms + kComplainEveryMs) {
    ++known.left_out;
    return false;
  }
  known.told_ms = now_ms;
  *left_out = std::exchange(known.left_out, 0);
  return true;
}

void EventRecord::trace(const raft::TraceEvent& event, const health::NameOf& name_of,
                        std::uint64_t now_ms) {
  if (event.kind == TraceKind::kStalled && event.detail == kShuttingDown) {
    return journal_.add(
        {base::wall_ms(), base::event::kDraining, event.term.value, "", event.detail});
  }
  std::uint64_t left_out = 0;
  const bool limited = event.peer && complains(event.kind);
  // In the journal each kind of event has a limit of its own, so that a frequent one does not hide
  // the others.
  const bool is_news = !limited || may_complain(event.peer, event.kind, now_ms, &left_out);
  if (decides(event.kind) && is_news) {
    health::ConditionKey key;
    if (event.kind == TraceKind::kStalled)
      key.stage = health::name_of(event.is_of_apply ? health::Stage::kApply : health::Stage::kDisk);
    journal_.add({base::wall_ms(), std::string(raft::name_of(event.kind)), event.term.value,
                  event.peer ? name_of(event.peer) : "", event.detail, 0, key,
                  event.last_time.milliseconds()});
  }
  const LogLevel level = level_of(event.kind);
  if (!lines_.enabled(level)) return;
  if (limited && !may_complain(event.peer, level, now_ms, &left_out)) return;
  std::string reason = event.detail;
  if (left_out > 0) reason += " (" + std::to_string(left_out) + " more such since the last line)";
  lines_.write(level, raft::name_of(event.kind),
               {{"term", event.term.value},
                {"index", event.index.value},
                {"peer", event.peer ? name_of(event.peer) : ""},
                {"reason", reason}});
}

void EventRecord::condition_changed(const health::Condition& condition, bool stands,
                                    const health::NameOf& name_of) {
  const std::string subject = name_of(condition.subject);
  const std::string other = condition.other ? name_of(condition.other) : "";
  const std::string about = other.empty() ? subject : subject + " and " + other;
  const health::ConditionKey key{std::string(health::name_of(condition.kind)),
                                 std::string(health::name_of(condition.stage)), subject, other};
  journal_.add({base::wall_ms(), stands ? base::event::kCondition : base::event::kConditionEnded, 0,
                about, health::to_string(condition), 0, key});
  const bool warns = stands && condition.kind != health::ConditionKind::kStopped;
  lines_.write(warns ? LogLevel::kWarn : LogLevel::kInfo, stands ? "condition" : "condition ended",
               {{"condition", key.kind},
                {"member", subject},
                {"other", other},
                {"reason", condition.reason}});
}

}  // namespace server

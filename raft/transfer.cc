// Leadership transfer: the successor catches up, writes stop, and the leader steps down.
#include <algorithm>
#include <utility>

#include "raft/impl.h"
#include "raft/names.h"

namespace raft {

/// Completes an orderly hand-over once every proposal is committed and the successor has the whole
/// log. Then no client is left with an unknown outcome, and no voter refuses the successor for a
/// shorter log. If nobody can succeed, as in a cluster of one member, the proposals are awaited all
/// the same. After T the wait is over: if a named successor was asked for, this leader stays;
/// otherwise it steps down.
void Core::Impl::leave_when_caught_up() {
  Leader* lead = leader();
  if (lead == nullptr || !lead->handover_reason) return;
  const MemberId next = lead->requested_successor ? lead->requested_successor : successor();
  const bool caught_up =
      commit_ == log_.last() && (!next || lead->progress.at(next).match() == log_.last());
  // Only a named successor that still answers gets more than T.
  const Member* named = configuration().find_voter(lead->requested_successor);
  const std::uint32_t patience_ticks =
      named != nullptr && may_succeed(*named) ? lead->patience_ticks : 0;
  const bool late = lead->handover_ticks >= std::max(options_.election_ticks, patience_ticks);
  if (!caught_up && !late) return;
  if (!caught_up && lead->requested_successor) return abort_handover(describe_lag());
  give_up_leadership(std::string(*lead->handover_reason), next);
}

void Core::Impl::abort_handover(const std::string& why) {
  Leader& lead = *leader();
  trace(TraceKind::kTransferAborted, Index(), lead.requested_successor, why);
  lead.handover_reason.reset();
  lead.planned.reset();
  lead.requested_successor = MemberId();
}

void Core::Impl::on(const TransferLeadership& transfer) {
  ProposalOutcome outcome{transfer.id, refusal_code(), Term(), Index()};
  if (Leader* lead = leader()) {
    const Member* voter = configuration().find_voter(transfer.to);
    // In a joint configuration, a voter that is only in the old set is about to lose its vote.
    const bool incoming = voter != nullptr && std::count(configuration().voters.begin(),
                                                         configuration().voters.end(), *voter) > 0;
    outcome.code = base::Code::kOk;
    if (!incoming || transfer.to == options_.self) {
      outcome.code = base::Code::kInvalidArgument;
      outcome.detail = "it is no other voter";
    } else if (lead->handover_reason || (lead->planned && transfer.catch_up_ticks != 0)) {
      outcome.code = base::Code::kUnavailable;
      outcome.detail = "another hand-over is under way";
    } else if (!may_succeed(*voter)) {
      outcome.code = base::Code::kUnavailable;
      outcome.detail = "it is not well enough to lead";
    } else {
      begin_transfer(transfer);
    }
  }
  output_.outcomes.push_back(std::move(outcome));
  leave_when_caught_up();
}

void Core::Impl::begin_transfer(const TransferLeadership& transfer) {
  constexpr std::uint32_t kRoundMs = 1000;
  Leader& lead = *leader();
  if (lead.planned) abort_handover("this leader cannot wait for it to catch up");
  // Where all writes are slow, so is the shortest round.
  const CatchUp::Limits limits{std::max(kRoundMs / options_.tick_ms, transfer.patience_ticks / 8),
                               std::max(transfer.catch_up_ticks, options_.election_ticks)};
  lead.requested_successor = transfer.to;
  lead.patience_ticks = transfer.patience_ticks;
  lead.planned =
      PlannedTransfer{transfer.reason.empty() ? "asked to hand over to member " + show(transfer.to)
                                              : transfer.reason,
                      CatchUp(limits, lead.progress.at(transfer.to).match(), commit_)};
  if (transfer.catch_up_ticks == 0 || lead.planned->catch_up.is_close())
    stop_writes(lead.planned->reason);
}

void Core::Impl::tick_transfer() {
  Leader& lead = *leader();
  if (lead.handover_reason) ++lead.handover_ticks;
  if (lead.planned) {
    const Member* next = configuration().find_voter(lead.requested_successor);
    if (next == nullptr || !may_succeed(*next))
      return abort_handover("it is not well enough to lead");
    CatchUp& catch_up = lead.planned->catch_up;
    catch_up.tick(log_, lead.progress.at(next->id).match(), commit_);
    if (catch_up.is_close()) {
      lead.patience_ticks =
          std::max(lead.patience_ticks, options_.election_ticks + 2 * catch_up.round_ticks());
      stop_writes(lead.planned->reason);
    } else if (catch_up.is_late()) {
      return abort_handover(describe_lag());
    }
  }
  leave_when_caught_up();
}

void Core::Impl::stop_writes(std::string reason) {
  Leader& lead = *leader();
  lead.planned.reset();
  lead.handover_reason = std::move(reason);
  lead.handover_ticks = 0;
}

std::string Core::Impl::describe_lag() const {
  std::string text = "it has not caught up in time";
  const Index match = leader()->progress.at(leader()->requested_successor).match();
  if (!match || match == log_.last()) return text;
  text += ": it lags by " + std::to_string(log_.last() - match) + " entries";
  if (!log_.knows(match)) return text;
  return text + " (" + std::to_string(bytes_between(log_, match, log_.last()) / 1000 + 1) + " kB)";
}

}  // namespace raft

// Replica: reads on their way to the apply thread and back. Loop thread.
//
// A lone get is read early, while its ReadIndex round is under way, so that it waits for only one
// of the two. Invariant: an early result, even a refusal, leaves only after the round has ended,
// and only if its state had applied the read index. Otherwise the key is read again.
#include <utility>

#include "base/check.h"
#include "server/replica/replica.h"

namespace server {
namespace {

/// Whether it reads one key, which is cheap enough to do in vain.
bool is_get(const kv::Transaction& transaction) {
  if (!transaction.compares.empty() || transaction.then.size() != 1) return false;
  const auto* get = std::get_if<kv::RangeOperation>(&transaction.then.front());
  return get != nullptr && get->range.end.empty() && get->time == base::HybridTime();
}

}  // namespace

void Replica::read_early() {
  if (early_request_ || pending_.size() != 1 || handed_ < core_.summary().commit) return;
  auto& [request, pending] = *pending_.begin();
  if (pending.kind != Kind::kRead || pending.stage != Stage::kInCore || pending.early_index ||
      !is_get(pending.transaction))
    return;
  early_request_ = request;
  pending.early_index = handed_;
  ports_.apply->read(kEarlyRequest, pending.transaction);
}

void Replica::start_waiting_reads() {
  const auto end = waiting_reads_.upper_bound(handed_);
  for (auto at = waiting_reads_.begin(); at != end; ++at) {
    start_read(at->second, pending_.at(at->second));
  }
  waiting_reads_.erase(waiting_reads_.begin(), end);
}

void Replica::start_read(Request request, Pending& pending) {
  // The state may have been hidden since the read came in.
  if (hides_state(core_.summary())) {
    const base::Status why = why_state_is_hidden(core_.status());
    return fail(request, why.code(), why.detail(), core_.summary().leader);
  }
  const base::Result<bool> waits = time_.holds_read(request, pending.transaction);
  if (!waits.is_ok())
    return fail(request, waits.status().code(), waits.status().detail(), core_.summary().leader);
  pending.stage = waits.value() ? Stage::kWaiting : Stage::kInApply;
  if (waits.value()) return;
  if (!pending.early_index) return ports_.apply->read(request, std::move(pending.transaction));
  if (pending.early_result) answer_read(request, std::move(*pending.early_result));
}

void Replica::completed(ReadDone read) {
  if (const Request request = read.request; request == kEarlyRequest) {
    take_early_result(std::move(read));
  } else if (request == kRenewalRequest) {
    leases_.checked(read.result.status().code());
  } else {
    answer_read(request, std::move(read));
  }
  apply_goes_on();
}

void Replica::take_early_result(ReadDone read) {
  CHECK(early_request_.has_value(), "an early read that apply was given");
  const auto at = pending_.find(*early_request_);
  early_request_.reset();
  if (at == pending_.end() || !at->second.early_index) return;
  if (at->second.stage == Stage::kInApply) return answer_read(at->first, std::move(read));
  at->second.early_result = std::make_unique<ReadDone>(std::move(read));
}

void Replica::answer_read(Request request, ReadDone read) {
  const auto at = pending_.find(request);
  CHECK(at != pending_.end() && at->second.stage == Stage::kInApply, "a read that apply was given");
  // The header says which state was read. For a long read, that is an older one than position_ by
  // now.
  RequestOutcome outcome;
  outcome.is_read = true;
  outcome.status = read.result.status();
  if (read.result.is_ok()) outcome.result = std::move(read.result).value();
  outcome.counted = std::move(read.counted);
  outcome.unfinished = std::move(read.unfinished);
  outcome.header = header(core_.summary().term);
  outcome.header.revision = read.position.revision;
  outcome.header.time = read.position.time;
  outcome.header.applied = read.position.applied;
  outcome.header.hash = read.position.hash;
  outcome.header.lacks_writes = last_write_.is_missing_at(read.position);
  finish(request, std::move(outcome));
}

}  // namespace server

#include "cli/history/undo_calls.h"

#include <chrono>
#include <thread>

#include "base/clock.h"
#include "cli/command/signals.h"

namespace client::ctl {
namespace {

/// Whether another attempt is worth it. If so, this pauses first.
bool may_try_again(const base::Status& status, std::uint64_t until_ms) {
  if (!status.retryable() || DeferredSignals::came()) return false;
  if (base::boot_ms() >= until_ms) return false;
  std::this_thread::sleep_for(std::chrono::milliseconds(200));
  return true;
}

/// Makes one attempt. Its outcome stays unknown only if the cluster does not tell it in time.
Outcome write_and_resolve(const UndoCalls& calls, const kv::Transaction& transaction,
                          std::uint64_t until_ms) {
  Outcome outcome = calls.write(transaction);
  if (outcome.status.applied() != base::Applied::kUnknown || !outcome.session) return outcome;
  for (;;) {
    Outcome resolved = calls.resolve(outcome.session, outcome.sequence);
    if (resolved.status.is_ok()) return resolved;
    if (resolved.status.code() == base::Code::kSealed) {
      outcome.status = {base::Code::kUnavailable, "a write was not applied in time"};
      return outcome;
    }
    if (!may_try_again(resolved.status, until_ms)) return outcome;
  }
}

}  // namespace

UndoCalls with_patience(const UndoCalls& calls, std::uint64_t patience_ms) {
  const auto read = [calls, patience_ms](const kv::Transaction& transaction) {
    for (const std::uint64_t until_ms = base::boot_ms() + patience_ms;;) {
      Outcome outcome = calls.read(transaction);
      if (!may_try_again(outcome.status, until_ms)) return outcome;
    }
  };
  const auto write = [calls, patience_ms](const kv::Transaction& transaction) {
    std::uint64_t least_bytes = UINT64_MAX;
    for (std::uint64_t until_ms = base::boot_ms() + patience_ms;;) {
      Outcome outcome = write_and_resolve(calls, transaction, until_ms);
      if (outcome.status.applied() != base::Applied::kNo) return outcome;
      if (outcome.status.code() == base::Code::kDiskFull) {
        if (!calls.state_bytes) return outcome;
        if (const std::uint64_t bytes = calls.state_bytes(); bytes < least_bytes) {
          least_bytes = bytes;
          until_ms = base::boot_ms() + patience_ms;
        }
      }
      if (!may_try_again(outcome.status, until_ms)) return outcome;
    }
  };
  return {read, write, calls.resolve};
}

}  // namespace client::ctl

#include "server/status/probe.h"

#include <algorithm>
#include <utility>

namespace server {
namespace {

constexpr std::uint32_t kGoodToForget = 2;

}  // namespace

void ProbeBoard::failed(std::uint64_t began_ms, std::uint64_t now_ms, std::string reason) {
  std::lock_guard lock(mutex_);
  std::rotate(result_.failed_from_ms.begin(), result_.failed_from_ms.begin() + 1,
              result_.failed_from_ms.end());
  result_.failed_from_ms.back() = began_ms;
  result_.ended_ms = now_ms;
  ++result_.failures;
  result_.good = 0;
  result_.reason = std::move(reason);
}

void ProbeBoard::passed(std::uint64_t now_ms, double dial_ms, std::optional<double> write_ms,
                        double read_ms) {
  std::lock_guard lock(mutex_);
  result_.ended_ms = now_ms;
  if (++result_.good >= kGoodToForget) result_.failures = 0;
  result_.dial_ms = dial_ms;
  result_.write_ms = write_ms;
  result_.read_ms = read_ms;
}

void ProbeBoard::set_call_timeout(std::uint32_t ms) {
  std::lock_guard lock(mutex_);
  result_.call_timeout_ms = ms;
}

ProbeResult ProbeBoard::read() const {
  std::lock_guard lock(mutex_);
  return result_;
}

std::optional<ProbeComplaint> probe_complaint(const ProbeResult& result, std::uint64_t now_ms,
                                              const ProbeOptions& options) {
  if (options.every_ms == 0 || result.ended_ms == 0) return std::nullopt;
  if (result.failures >= kProbeFailures) {
    // Single successes may lie between these failures: only two in a row end the count.
    return ProbeComplaint{std::to_string(result.failures) + " probes failed: " + result.reason,
                          result.failed_from_ms.front()};
  }
  const std::uint64_t age_ms = now_ms > result.ended_ms ? now_ms - result.ended_ms : 0;
  const std::uint64_t longest_ms = std::uint64_t{options.every_ms} + options.jitter_ms() +
                                   std::max(options.timeout_ms, result.call_timeout_ms);
  if (age_ms <= kProbeFailures * longest_ms) return std::nullopt;
  return ProbeComplaint{"no probe has ended for " + std::to_string(age_ms) + " ms",
                        result.ended_ms};
}

}  // namespace server

#include "client/call.h"

namespace client {

base::Status conclusion(const Call& call, const base::Status& last) {
  if (last.is_ok()) return last;
  if (!call.has_effect()) {
    if (last.applied() == base::Applied::kNo) return last;
    return base::Status(base::Code::kUnavailable,
                        "the read got no answer (" + last.to_string() + ")");
  }
  if (is_recorded_outcome(last.code())) return last;
  if (last.applied() == base::Applied::kNo && !call.unknown.is_ok())
    return base::Status(call.unknown.code(), "an earlier attempt may have been applied (" +
                                                 call.unknown.detail() +
                                                 "); the last one: " + last.to_string());
  return last;
}

base::Status at_deadline(const Call& call, std::uint32_t timeout_ms) {
  const std::string within = "not done within " + std::to_string(timeout_ms) + " ms";
  const auto with = [&](const base::Status& last) {
    return last.is_ok() ? within : within + "; the last attempt: " + last.to_string();
  };
  if (call.attempt != 0 || !call.unknown.is_ok())
    return conclusion(call, base::Status(base::Code::kTimeout, with(call.unknown)));
  if (!call.refusal.is_ok()) return base::Status(call.refusal.code(), with(call.refusal));
  return base::Status(base::Code::kTimeoutBeforeSend, within);
}

}  // namespace client

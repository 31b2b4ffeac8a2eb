#include "client/call.h"

#include "base/cause.h"

namespace client {

base::Status conclusion(const Call& call, const base::Status& last, bool recorded) {
  return call.attempts.conclude(last, call.has_effect(), recorded);
}

base::Status at_deadline(const Call& call, std::uint32_t timeout_ms) {
  const bool is_under_way = call.attempt != 0;
  std::string detail = "not done within " + std::to_string(timeout_ms) + " ms";
  const base::Status& last = call.attempts.gravest();
  if (!last.is_ok() && (!is_under_way || call.attempts.is_in_doubt()))
    detail += "; the last attempt: " + base::cause_of(last);
  else if (!last.is_ok() && call.kind == Call::Kind::kMoveLeader)
    detail += "; an earlier attempt: " + base::cause_of(last);
  return conclusion(call, {call.attempts.at_deadline(is_under_way), detail});
}

}  // namespace client

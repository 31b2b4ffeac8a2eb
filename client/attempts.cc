#include "client/attempts.h"

#include "base/cause.h"

namespace client {

void Attempts::note(const base::Status& failure) {
  CHECK(!failure.is_ok(), "a success ends the call");
  (failure.applied() == base::Applied::kUnknown ? unknown_ : refusal_) = failure;
}

base::Status Attempts::conclude(const base::Status& last, bool has_effect, bool recorded) const {
  if (last.is_ok()) return last;
  if (!has_effect) {
    if (last.applied() == base::Applied::kNo) return last;
    return {base::Code::kUnavailable, "the read got no answer (" + base::cause_of(last) + ")"};
  }
  if (recorded) return last;
  if (last.applied() != base::Applied::kNo || !is_in_doubt()) return last;
  return {unknown_.code(), "an earlier attempt may have been applied (" + base::cause_of(unknown_) +
                               "); the last one: " + base::cause_of(last)};
}

base::Code Attempts::at_deadline(bool is_under_way) const {
  if (is_under_way || is_in_doubt()) return base::Code::kTimeout;
  return refusal_.is_ok() ? base::Code::kTimeoutBeforeSend : refusal_.code();
}

}  // namespace client

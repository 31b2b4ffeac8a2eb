#include "health/log_lag.h"

#include <algorithm>

namespace health {

void LogLag::note_commit(std::uint64_t now_ms, base::Index commit) {
  if (!commit) return;
  // A member that has just started does not know when the entries were committed. So it takes all
  // but the newest few for old ones.
  constexpr std::uint64_t kNewEntries = 64;
  if (commits_.empty()) due_ = base::Index(commit.value - std::min(commit.value, kNewEntries));
  commits_.emplace_back(now_ms, commit);
  for (; commits_.front().first + max_ms_ <= now_ms; commits_.pop_front())
    due_ = commits_.front().second;
}

std::string LogLag::why_behind(base::Index last, bool was_behind) const {
  if (commits_.empty()) return "";
  if (last >= (was_behind ? commits_[commits_.size() / 2].second : due_)) return "";
  return "its log ends at entry " + std::to_string(last.value) + ", and " +
         std::to_string(std::max(due_, commits_.back().second).value) + " are committed";
}

}  // namespace health

// The audit: a line in the log for each call that changes members, users, roles, faults or
// settings, or copies the state, with its outcome. All of these lines have the same form: the
// message `audit`, and then `user`, `from`, `what` and `outcome`. Door thread.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"
#include "server/pipeline/audit.h"
#include "server/pipeline/caller.h"
#include "server/process/log_sink.h"

namespace server {

/// Writes a line for each of these changes, as audited() makes them, that is not empty.
void audit(LogSink& lines, const Caller& caller, const std::vector<std::string>& changes,
           const base::Status& outcome);

/// Writes a line for each failed login. Anybody can cause very many of them, so each minute only
/// the first ones get a line, and then one line says how many there were beside them.
class FailedLogins {
 public:
  static constexpr std::uint64_t kLinesOfMinute = 20;

  explicit FailedLogins(LogSink& lines) : lines_(lines) {}
  /// `user`: the name that was tried.
  void add(const Caller& caller, const std::string& user, std::uint64_t now_ms);
  /// Call it often.
  void tick(std::uint64_t now_ms);

 private:
  void write(const std::string& from, const std::string& what) const;

  LogSink& lines_;
  std::uint64_t began_ms_ = 0;  // the minute in which there were `failed_`
  std::uint64_t failed_ = 0;
};

}  // namespace server

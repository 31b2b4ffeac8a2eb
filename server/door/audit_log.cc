#include "server/door/audit_log.h"

#include "base/excerpt.h"

namespace server {

void audit(LogSink& lines, const Caller& caller, const std::vector<std::string>& changes,
           const base::Status& outcome) {
  const std::string& user = caller.author.user;
  // Anybody can be refused as often as he likes. So these lines are limited, like all others.
  const bool refused = outcome.applied() == base::Applied::kNo;
  for (const std::string& what : changes) {
    if (what.empty()) continue;
    lines.write(LogLevel::kInfo, refused ? "audit: refused" : LogSink::kAudit,
                {{"user", caller.author.own ? "this member"
                          : user.empty()    ? "unknown"
                                            : user},
                 {"from", caller.address},
                 {"what", base::excerpt(what, 1000)},
                 {"outcome", std::string(base::traits(outcome.code()).name)}});
  }
}

void FailedLogins::write(const std::string& from, const std::string& what) const {
  const base::CodeTraits& outcome = base::traits(base::Code::kUnauthenticated);
  lines_.write(LogLevel::kInfo, LogSink::kAudit,
               {{"user", "unknown"},
                {"from", from},
                {"what", what},
                {"outcome", std::string(outcome.name)}});
}

void FailedLogins::add(const Caller& caller, const std::string& user, std::uint64_t now_ms) {
  tick(now_ms);
  if (failed_ == 0) began_ms_ = now_ms;
  if (++failed_ <= kLinesOfMinute) write(caller.address, "log in as " + base::excerpt(user, 100));
}

void FailedLogins::tick(std::uint64_t now_ms) {
  constexpr std::uint64_t kMinuteMs = 60'000;
  if (failed_ == 0 || now_ms < began_ms_ + kMinuteMs) return;
  if (failed_ > kLinesOfMinute)
    write("", std::to_string(failed_ - kLinesOfMinute) + " more failed logins in a minute");
  failed_ = 0;
}

}  // namespace server

#include "server/replica/renewal_checks.h"

#include "base/check.h"

namespace server {

bool RenewalChecks::is_decided(base::LeaseId lease, const std::string& user,
                               std::uint64_t came_ms) {
  Verdict& verdict = verdicts_[lease][user];
  if (came_ms < verdict.stale_ms) return true;
  if (!std::exchange(verdict.is_under_way, true)) {
    under_way_.emplace_back(lease, user);
    read_({.then = {kv::LeasesOperation{.lease = lease, .as_writer = true}}, .by = {.user = user}});
  }
  return verdict.allows;
}

bool RenewalChecks::denies(base::LeaseId lease, const std::string& user) const {
  const auto users = verdicts_.find(lease);
  return users != verdicts_.end() && users->second.contains(user) && !users->second.at(user).allows;
}

void RenewalChecks::checked(base::Code code, std::uint64_t now_ms) {
  CHECK(!under_way_.empty(), "a check that apply was given");
  const auto [lease, user] = std::move(under_way_.front());
  under_way_.pop_front();
  const auto users = verdicts_.find(lease);
  if (users == verdicts_.end()) return;
  Verdict& verdict = users->second[user];
  verdict.is_under_way = false;
  if (base::traits(code).retryable) return;
  verdict.allows = code == base::Code::kOk;
  verdict.stale_ms = now_ms + 1;
}

void RenewalChecks::change(const std::vector<kv::LeaseChange>& changes) {
  for (const kv::LeaseChange& change : changes) {
    if (change.kind == kv::LeaseChange::Kind::kReset) verdicts_.clear();
    if (change.kind == kv::LeaseChange::Kind::kEnded) verdicts_.erase(change.lease);
  }
}

}  // namespace server

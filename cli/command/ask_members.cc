#include "cli/command/ask_members.h"

#include <algorithm>
#include <memory>

#include "base/clock.h"
#include "client/client.h"

namespace client::ctl {

base::Status refusal_of(const Answers& answers) {
  base::Status refusal;
  for (const auto& [endpoint, answer] : answers) {
    if (answer.is_ok()) return base::Status::ok();
    if (answer.status().code() == base::Code::kUnauthenticated) refusal = answer.status();
  }
  return refusal;
}

Answers ask_endpoints(net::Loop& loop, const std::vector<std::string>& endpoints,
                      std::uint32_t timeout_ms) {
  auto answers = std::make_shared<Answers>();
  auto promises = kj::heapArrayBuilder<kj::Promise<void>>(endpoints.size());
  for (const auto& endpoint : endpoints) {
    promises.add(status(loop, endpoint, timeout_ms)
                     .then([answers, endpoint](base::Result<MemberStatus>&& answer) {
                       answers->insert_or_assign(endpoint, std::move(answer));
                     }));
  }
  (void)loop.wait(kj::joinPromises(promises.finish()), max_question_ms(timeout_ms));
  for (const auto& endpoint : endpoints)
    answers->emplace(endpoint, base::Status(base::Code::kUnavailable, endpoint + ": no answer"));
  return *answers;
}

Answers ask_members(net::Loop& loop, const std::vector<std::string>& endpoints,
                    std::uint32_t timeout_ms) {
  Answers answers = ask_endpoints(loop, endpoints, timeout_ms);
  std::vector<std::string> named, reachable;
  for (const auto& [address, name] : names_of(answers))
    if (!answers.contains(address)) named.push_back(address);
  if (!named.empty()) answers.merge(ask_endpoints(loop, named, timeout_ms));
  // A follower's word for a silent leader counts only if it is newer than that silence.
  const ClusterStatus cluster = combine(answers);
  if (cluster.leader.empty() || std::ranges::any_of(cluster.members, &MemberRow::leader))
    return answers;
  for (const MemberRow& row : cluster.members)
    if (row.reachable) reachable.push_back(row.endpoint);
  Answers newer = ask_endpoints(loop, reachable, timeout_ms);
  newer.merge(answers);
  return newer;
}

std::uint32_t member_timeout_ms(const Options& options) {
  constexpr std::uint32_t kMemberMs = 1000;
  return std::min(options.timeout_ms, std::max(kMemberMs, options.dial_timeout_ms));
}

Answers ask_members(net::Loop& loop, const Options& options) {
  const std::uint64_t end_ms = base::boot_ms() + options.timeout_ms;
  Answers answers = ask_members(loop, options.endpoints, member_timeout_ms(options));
  const std::uint64_t now_ms = base::boot_ms();
  if (!options.waits_for_leader || now_ms >= end_ms ||
      std::ranges::any_of(answers, [](const auto& each) { return each.second.is_ok(); }))
    return answers;
  return ask_members(loop, options.endpoints, static_cast<std::uint32_t>(end_ms - now_ms));
}

}  // namespace client::ctl

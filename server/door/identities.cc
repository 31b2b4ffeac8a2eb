#include "server/door/identities.h"

#include <utility>

#include "base/clock.h"

namespace server {
namespace {

/// How long a member waits until it has applied the login of a token.
constexpr std::uint64_t kLoginMs = 5000;
constexpr std::uint64_t kInUseMs = 60'000;
constexpr std::size_t kMaxWaiting = 1000;
/// How often the member looks whether it knows the tokens now.
constexpr std::uint64_t kLookEveryMs = 10;

}  // namespace

kj::Promise<base::Result<kv::Author>> Identities::find(std::string token, std::uint64_t until_ms) {
  using Found = base::Result<kv::Author>;
  if (until_ms == 0) until_ms = base::boot_ms() + kLoginMs;
  if (const auto found = pipeline_.find_login(token)) return Found(*found);
  const bool late = base::boot_ms() >= until_ms;
  if (late && hindering(shared_, health::Purpose::kRead).empty())
    return Found(base::Status(base::Code::kUnauthenticated, "the token is not valid any more"));
  if (late || waiting_.size() >= kMaxWaiting) {
    return Found(base::Status(base::Code::kUnavailable,
                              "this member cannot check the token now: ask another"));
  }
  auto pair = kj::newPromiseAndFulfiller<void>();
  waiting_.push_back(kj::mv(pair.fulfiller));
  return pair.promise.then([this, token, until_ms] { return find(token, until_ms); });
}

const kv::Author* Identities::find_in_use(const std::string& token) const {
  const auto found = in_use_.find(token);
  return found == in_use_.end() ? nullptr : &found->second.first;
}

void Identities::note_use(const Caller& caller) {
  in_use_[caller.token] = {caller.author, base::boot_ms() + kInUseMs};
}

void Identities::tick(std::uint64_t now_ms) {
  if (now_ms >= next_sweep_ms_) {
    next_sweep_ms_ = now_ms + kInUseMs / 6;
    std::erase_if(in_use_, [now_ms](const auto& each) { return now_ms >= each.second.second; });
  }
  if (now_ms < next_look_ms_) return;
  next_look_ms_ = now_ms + kLookEveryMs;
  for (auto& each : std::exchange(waiting_, {})) each->fulfill();
}

}  // namespace server

#include "server/door/identities.h"

#include <memory>
#include <utility>

#include "base/clock.h"

namespace server {
namespace {

/// How long a member waits until it has applied the login of a token.
constexpr std::uint64_t kLoginMs = 5000;
constexpr std::uint64_t kInUseMs = 60'000;

}  // namespace

kj::Promise<base::Status> fresh_rights(Pipeline& pipeline) {
  auto pair = kj::newPromiseAndFulfiller<base::Status>();
  auto fulfiller =
      std::make_shared<kj::Own<kj::PromiseFulfiller<base::Status>>>(kj::mv(pair.fulfiller));
  pipeline.with_fresh_rights(
      [fulfiller](const base::Status& told) { (*fulfiller)->fulfill(base::Status(told)); });
  return kj::mv(pair.promise);
}

kj::Promise<base::Result<kv::Author>> Identities::find(const std::string& token) {
  using Found = base::Result<kv::Author>;
  if (const auto found = pipeline_.find_login(token)) return Found(*found);
  const auto cannot_tell = [] {
    return Found(base::Status(base::Code::kUnavailable,
                              "this member cannot check the token now: ask another"));
  };
  return fresh_rights(pipeline_)
      .then([this, token, cannot_tell](base::Status&& told) {
        if (const auto found = pipeline_.find_login(token)) return Found(*found);
        if (!told.is_ok()) return cannot_tell();
        return Found(base::Status(base::Code::kUnauthenticated, "the token is not valid any more"));
      })
      .exclusiveJoin(timer_.afterDelay(kLoginMs * kj::MILLISECONDS).then(kj::cp(cannot_tell)));
}

const kv::Author* Identities::find_in_use(const std::string& token) const {
  const auto found = in_use_.find(token);
  return found == in_use_.end() ? nullptr : &found->second.first;
}

void Identities::note_use(const Caller& caller) {
  in_use_[caller.token] = {caller.author, base::boot_ms() + kInUseMs};
}

void Identities::tick(std::uint64_t now_ms) {
  if (now_ms < next_sweep_ms_) return;
  next_sweep_ms_ = now_ms + kInUseMs / 6;
  std::erase_if(in_use_, [now_ms](const auto& each) { return now_ms >= each.second.second; });
}

}  // namespace server

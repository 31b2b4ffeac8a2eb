#include "etcd/callers.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/clock.h"

namespace etcd {
namespace {
constexpr std::uint32_t kForgetEveryMs = 10'000;
constexpr std::uint32_t kRenewEveryMs = 60'000;
constexpr char kInvalidToken[] = "invalid.0";
constexpr char kMachine[] = "machine ";  // begins the names of those who do not say who they are
}  // namespace

Caller::Caller(net::Loop& loop, const client::Options& options,
               const std::function<Backend(Caller&)>& make)
    : client(client::Client::make(loop, options).value()),
      watcher(loop, options),
      leases(loop, options),
      backend(make(*this)),
      background(*this) {
  backend.identity = options.identity;
  for (auto* list :
       {&kv_methods, &range_stream_methods, &watch_methods, &lease_methods, &cluster_methods,
        &maintenance_methods, &snapshot_methods, &lock_methods, &auth_methods, &health_methods}) {
    for (Method& each : list(backend)) methods.push_back(std::move(each));
  }
}

Callers::Callers(net::Loop& loop, client::Options options, std::function<bool()> checks_rights,
                 KnowsToken knows_token, std::function<Backend(Caller&)> backend)
    : loop_(loop),
      options_(std::move(options)),
      checks_rights_(std::move(checks_rights)),
      knows_token_(std::move(knows_token)),
      backend_(std::move(backend)),
      everybody_(std::make_shared<Caller>(loop, options_, backend_)),
      tasks_(*this) {
  loop.every(kForgetEveryMs, [this] {
    forget_idle();
    renew_tokens();
  });
}

/// Returns the token, or one that is refused in its place: all that cannot be valid share a caller.
/// A client may write "Bearer" before it, as in etcd since 3.7. nullopt: the member cannot tell
/// yet, and too many such tokens wait.
std::optional<std::string> Callers::valid(const std::string& sent) {
  constexpr std::string_view kBearer = "Bearer ";
  const std::string token = sent.starts_with(kBearer) ? sent.substr(kBearer.size()) : sent;
  if (token.empty() || callers_.contains("token " + token)) return token;
  const std::optional<bool> known = knows_token_(token);
  if (known) return *known ? token : kInvalidToken;
  return look_up_unknown() < kMostUnknown ? std::optional(token) : std::nullopt;
}

/// Notes which tokens the member knows by now. Returns how many others there are.
std::ptrdiff_t Callers::look_up_unknown() {
  std::ptrdiff_t unknown = 0;
  for (auto& [name, caller] : callers_) {
    if (!caller->known) caller->known = knows_token_(caller->backend.identity->token) == true;
    unknown += caller->known ? 0 : 1;
  }
  return unknown;
}

/// The leader renews a token that is used there. Watches and serializable reads may never get
/// there.
void Callers::renew_tokens() {
  for (auto& [name, caller] : callers_) {
    const client::IdentityPtr& identity = caller->backend.identity;
    if (identity == nullptr || identity->token.empty() || identity->token == kInvalidToken)
      continue;
    if (caller->renewed_ms != 0 && base::boot_ms() < caller->renewed_ms + kRenewEveryMs) continue;
    caller->renewed_ms = base::boot_ms();
    caller->background.add(caller->client->read({}).ignoreResult());
  }
}

std::shared_ptr<const PortState::Methods> Callers::methods_for(const std::string& token,
                                                               const std::string& user,
                                                               const std::string& address) {
  std::shared_ptr<Caller> caller = everybody_;
  if (checks_rights_()) {
    const std::optional<std::string> shown = valid(token);
    caller = shown ? find(*shown, user, address) : nullptr;
  }
  if (caller == nullptr) return nullptr;
  caller->used_ms = base::boot_ms();
  return {caller, &caller->methods};
}

/// Makes the caller if there is none yet. Null: there are too many.
std::shared_ptr<Caller> Callers::find(const std::string& token, const std::string& user,
                                      const std::string& address) {
  const bool nameless = token.empty() && user.empty();
  const std::string name = nameless        ? kMachine + address.substr(0, address.rfind(':'))
                           : token.empty() ? "user " + user
                                           : "token " + token;
  const auto found = callers_.find(name);
  if (found != callers_.end()) return found->second;
  const auto machines = std::count_if(callers_.begin(), callers_.end(), [](const auto& each) {
    return each.first.starts_with(kMachine);
  });
  if (nameless && machines >= kMostMachines) return everybody_;
  if (callers_.size() >= kMost) forget_idle();
  if (callers_.size() >= kMost) return nameless ? everybody_ : nullptr;
  client::Options options = options_;
  if (!nameless) {
    options.identity = std::make_shared<client::Identity>();
    options.identity->token = token;
    if (token.empty()) options.identity->speaks_for = user;
  }
  const auto caller = std::make_shared<Caller>(loop_, options, backend_);
  caller->known = token.empty() || token == kInvalidToken || knows_token_(token).has_value();
  callers_[name] = caller;
  return caller;
}

/// Ends the clients of users who have made no call for a while. If there are too many users, it
/// does not wait so long.
void Callers::forget_idle() {
  look_up_unknown();
  const std::uint64_t idle_ms = callers_.size() >= kMost ? 0 : kIdleMs;
  for (auto at = callers_.begin(); at != callers_.end();) {
    const std::shared_ptr<Caller>& caller = at->second;
    const auto next = std::next(at);
    if (caller.use_count() == 1 &&
        base::boot_ms() >= caller->used_ms + (caller->known ? idle_ms : 0)) {
      auto closed = caller->client->close_session().ignoreResult();
      tasks_.add(closed.attach(std::shared_ptr<Caller>(caller)));
      callers_.erase(at);
    }
    at = next;
  }
}

}  // namespace etcd

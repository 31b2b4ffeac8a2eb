#include "client/identity.h"

#include <kj/debug.h>
#include <kj/timer.h>

#include <cstdlib>
#include <utility>

#include "base/clock.h"
#include "client/client.h"
#include "client/member_api.h"

namespace client {
namespace {

using Known = schema::Holdfast::Client;

kj::Promise<bool> identify(net::Loop& loop, Known member, const Identity& identity,
                           std::uint64_t timeout_ms) {
  auto request = member.identifyRequest();
  request.setToken(identity.token);
  request.setUser(identity.speaks_for);
  if (!identity.forwarded.serial.empty()) {
    request.setSerial(identity.forwarded.serial);
    request.setCertifiedMember(identity.forwarded.member);
  }
  auto answer = request.send().then([](capnp::Response<schema::Holdfast::IdentifyResults>&& reply) {
    const auto code = static_cast<base::Code>(reply.getCode());
    // Otherwise a valid token would leave this a connection of nobody.
    if (code == base::Code::kUnavailable)
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the member cannot check the token now"));
    return code == base::Code::kOk;
  });
  return loop.timer().timeoutAfter(timeout_ms * kj::MILLISECONDS, kj::mv(answer));
}

}  // namespace

IdentityPtr identity_of_environment() {
  const char* token = std::getenv(kRootTokenVariable);
  if (token == nullptr || *token == '\0') return nullptr;
  auto identity = std::make_shared<Identity>();
  identity->token = token;
  return identity;
}

kj::Promise<base::Status> log_in(net::Loop& loop, IdentityPtr identity) {
  Options options = identity->times;
  options.endpoints = identity->endpoints;
  options.identity = nullptr;
  auto client = Client::make(loop, std::move(options));
  if (!client.is_ok()) return client.status();
  auto asked = client.value()->log_in(identity->user, identity->password);
  return asked
      .then([identity](Outcome&& outcome) {
        if (outcome.status.is_ok()) identity->token = outcome.secret;
        identity->refused_ms =
            outcome.status.code() == base::Code::kUnauthenticated ? base::boot_ms() : 0;
        return outcome.status;
      })
      .attach(std::move(client).value());
}

bool may_log_in_again(const IdentityPtr& identity, const base::Status& refusal) {
  constexpr std::uint64_t kPauseMs = 5000;  // a wrong password can cost the leader a hash
  return refusal.code() == base::Code::kUnauthenticated && identity != nullptr &&
         !identity->password.empty() &&
         (identity->refused_ms == 0 || base::boot_ms() >= identity->refused_ms + kPauseMs);
}

base::Status with_login_failure(const IdentityPtr& identity, base::Status refusal) {
  if (refusal.code() != base::Code::kUnauthenticated || identity == nullptr ||
      identity->refused_ms == 0)
    return refusal;
  return {refusal.code(), "'" + identity->user + "' is no user any more, or has another password"};
}

kj::Promise<Known> introduce(net::Loop& loop, Known member, IdentityPtr identity,
                             std::uint64_t identify_ms) {
  if (identity == nullptr) return kj::mv(member);
  const bool begins = identity->token.empty() && !identity->password.empty();
  auto ready = begins ? log_in(loop, identity) : kj::Promise<base::Status>(base::Status::ok());
  return ready
      .then([&loop, member, identity, identify_ms](base::Status&&) mutable {
        return identify(loop, member, *identity, identify_ms);
      })
      .then([&loop, member, identity, identify_ms](bool known) mutable -> kj::Promise<bool> {
        if (known || identity->password.empty()) return known;
        // The token is too old, or the cluster was restored.
        return log_in(loop, identity)
            .then([&loop, member, identity,
                   identify_ms](base::Status&& status) mutable -> kj::Promise<bool> {
              if (!status.is_ok() && !status.retryable()) return false;
              if (!status.is_ok()) return KJ_EXCEPTION(DISCONNECTED, "nobody checks passwords now");
              return identify(loop, member, *identity, identify_ms).then([](bool now_known) {
                // Otherwise this would stay a connection of nobody. The next one may do better.
                if (!now_known) {
                  kj::throwFatalException(
                      KJ_EXCEPTION(DISCONNECTED, "the member does not know of the login yet"));
                }
                return now_known;
              });
            });
      })
      .then([member](bool) mutable { return kj::mv(member); });
}

}  // namespace client

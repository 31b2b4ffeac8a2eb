#include "server/door/forwarded_identity.h"

namespace server {

/// The logins of each machine count apart, since the leader takes them in turns
/// (password_turns.h). The pipeline's own calls serve each certificate of their user.
std::string identity_name_of(const Call& call) {
  const Caller& caller = *call.caller;
  const std::string serial = call.own ? "" : caller.certificate.serial;
  if (call.is<LogInRequest>()) return serial + " machine " + host_of(caller);
  if (!caller.token.empty()) return serial + " token " + caller.token;
  return caller.author.user.empty() ? serial : serial + " user " + caller.author.user;
}

/// A login needs no user, and that of one caller must not be taken for all of its machine.
client::IdentityPtr identity_of(const Call& call) {
  const Caller& caller = *call.caller;
  const bool has_user = !call.is<LogInRequest>() && !caller.author.user.empty();
  const bool has_certificate = !call.own && !caller.certificate.serial.empty();
  if (!has_user && !has_certificate) return nullptr;
  auto identity = std::make_shared<client::Identity>();
  if (has_certificate) identity->forwarded = caller.certificate;
  if (has_user) identity->token = caller.token;
  if (has_user && caller.token.empty()) identity->speaks_for = caller.author.user;
  return identity;
}

}  // namespace server

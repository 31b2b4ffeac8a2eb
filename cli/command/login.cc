#include "cli/command/login.h"

#include "cli/command/password.h"
#include "client/identity.h"

namespace client::ctl {

base::Status log_in_user(Global& global) {
  const auto password =
      read_password("Password of " + global.user, global.password_file, "HOLDFAST_PASSWORD");
  if (!password.is_ok()) return password.status();
  auto identity = std::make_shared<Identity>();
  identity->endpoints = global.client.endpoints;
  identity->user = global.user;
  identity->password = password.value();
  identity->times = global.client;
  global.client.identity = identity;
  net::Loop loop;
  base::Status told = loop.wait_for(log_in(loop, identity), global.client.timeout_ms + 1000,
                                    {base::Code::kUnavailable, "no member answers"});
  if (told.code() != base::Code::kUnauthenticated) return told;
  const std::string odd = oddity_of(password.value());
  if (odd.empty()) return told;
  return {told.code(), told.detail() + "; the password that was given " + odd};
}

}  // namespace client::ctl

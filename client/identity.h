// Who a program is to the members: a user with a password. (With a certificate it need say
// nothing.) The password is sent once, for a token, and the token on each new connection. Runs on
// the thread of a net::Loop.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include <kj/async.h>

#include "base/status.h"
#include "client/options.h"
#include "net/loop.h"
#include "net/shown_certificate.h"

namespace client {

/// All clients of a program may share one.
struct Identity {
  std::vector<std::string> endpoints{};  // whom to ask for a token
  std::string user{};
  std::string password{};    // empty: there is only the token
  std::string token{};       // empty: none yet
  std::string speaks_for{};  // only of a member: the user who has asked it to make the calls
  net::ShownCertificate forwarded{};  // only of a member: what that client has shown
  Options times{};               // a login waits as long as these say; their endpoints do not count
  std::uint64_t refused_ms = 0;  // when the last login was refused; 0: it was not
};
using IdentityPtr = std::shared_ptr<Identity>;

/// The variable with which the members of a test cluster were started, if they were: whoever has
/// its value is the user `root`.
inline constexpr char kRootTokenVariable[] = "HOLDFAST_ROOT_TOKEN";
/// Who this program is, if its environment has that variable. Null: nobody.
IdentityPtr identity_of_environment();

/// Gets a token. Errors: kUnauthenticated: the name or the password is wrong; those of calls.
kj::Promise<base::Status> log_in(net::Loop& loop, IdentityPtr identity);
/// Whether a new connection, which logs in again, may get past this refusal. `identity` may be
/// null.
bool may_log_in_again(const IdentityPtr& identity, const base::Status& refusal);
/// After a refused login, members say only that a call names no user. This gives the cause instead.
base::Status with_login_failure(const IdentityPtr& identity, base::Status refusal);

}  // namespace client

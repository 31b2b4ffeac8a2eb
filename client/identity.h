// Who a program is to the members: a user with a password. (With a certificate it need say
// nothing.) The password is sent once, for a token, and the token on each new connection. Runs on
// the thread of a net::Loop.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <kj/async.h>

#include "base/status.h"
#include "client/options.h"
#include "net/loop.h"

namespace client {

/// All clients of a program may share one.
struct Identity {
  std::vector<std::string> endpoints{};  // whom to ask for a token
  std::string user{};
  std::string password{};    // empty: there is only the token
  std::string token{};       // empty: none yet
  std::string speaks_for{};  // only of a member: the user who has asked it to make the calls
  Options times{};           // a login waits as long as these say; their endpoints do not count
};
using IdentityPtr = std::shared_ptr<Identity>;

/// The variable with which the members of a test cluster were started, if they were: whoever has
/// its value is the user `root`.
inline constexpr char kRootTokenVariable[] = "HOLDFAST_ROOT_TOKEN";
/// Who this program is, if its environment has that variable. Null: nobody.
IdentityPtr identity_of_environment();

/// Gets a token. Errors: kUnauthenticated: the name or the password is wrong; those of calls.
kj::Promise<base::Status> log_in(net::Loop& loop, IdentityPtr identity);

}  // namespace client

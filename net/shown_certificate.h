// The certificate that a client has shown, as far as a revocation can name it. A member may not
// have heard of a revocation when it admits a connection. So this goes with each call, and is
// judged again where the call takes effect. Plain data; any thread.
#pragma once

#include <string>

namespace net {

struct ShownCertificate {
  std::string serial{};  // as Identity::serial; empty: none was shown
  std::string member{};  // the name in it, if it is a member's
};

}  // namespace net

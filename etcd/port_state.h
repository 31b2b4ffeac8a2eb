// What all connections of the port share: the methods, and how much memory their calls hold. Runs
// on the thread of the port.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <kj/timer.h>

#include "etcd/host.h"
#include "etcd/memory.h"
#include "etcd/method.h"
#include "etcd/slots.h"
#include "etcd/watch_redirects.h"
#include "net/accounts.h"

namespace net {
class Socket;
}

namespace etcd {

/// The connection of a client, as its calls see it.
struct Origin {
  /// So many large answers are read and sent at once. The others wait.
  static constexpr std::size_t kLargeAnswers = 4;

  const Memory& memory;
  std::string address{};
  bool uncertified = false;       // as in Login
  bool is_other_account = false;  // so all its calls get other_account()
  net::ShownCertificate certificate{};
  Slots large_answers{kLargeAnswers};
  std::shared_ptr<void> connection{};  // see Host::connect()
  std::shared_ptr<Backend> backend{};  // of its last call
  net::Socket* unexposed = nullptr;    // its socket, until PortState::begins has exposed it
};

inline GrpcStatus other_account() {
  return {kPermissionDenied, "holdfast: " + std::string(net::kOtherAccount)};
}

struct PortState {
  static constexpr std::size_t kHeldBytes = 512 << 20;
  static constexpr std::size_t kHeldBytesOfConnection = 128 << 20;
  /// As etcd's own limit: a value of 1.5 MiB, and room for the rest of the request.
  static constexpr std::size_t kRequestBytes = 2 << 20;

  using Methods = std::vector<Method>;

  kj::Timer& timer;
  Methods methods{};
  /// For whoever shows this token, or else a certificate with the name `user`. Never null.
  std::function<std::shared_ptr<Backend>(Origin& origin, const std::string& token,
                                         const std::string& user)>
      backend_for{};
  /// `url`: a path, and its query.
  std::function<kj::Promise<Page>(const std::string& url)> page{};
  std::function<MemberView()> member = [] { return MemberView(); };
  /// Host::changes_of(). Requires: backend_for() was called.
  std::function<std::uint64_t(const Origin&)> changes_of = [](const Origin&) { return 0U; };
  bool has_tls = false;
  std::vector<InitialMember> initial_cluster{};
  base::Revision revision{};  // the newest one that any caller was told
  base::Term term{};          // the highest one
  /// The create revisions of the newest places whose turn this port has announced (place.h).
  std::set<base::Revision> granted_places{};
  HostRedirects redirects{};
  Memory memory{kHeldBytes};
  /// Called while watches wait for that memory.
  std::function<void()> wants_room = [] {};
  std::function<void(const Method& method, Origin& origin)> begins = [](const Method&, Origin&) {};
  /// Called when a call of a client at `address` has ended. kCanceled: nobody waited for its end.
  std::function<void(const Method& method, const std::string& address, const GrpcStatus& status)>
      ended = [](const Method&, const std::string&, const GrpcStatus&) {};
  /// Called instead if the call was refused before its service got a message.
  std::function<void(const Method& method, const GrpcStatus& status)> refused =
      [](const Method&, const GrpcStatus&) {};
};

/// Null if there is none.
inline const Method* find_method(const PortState::Methods& methods, std::string Method::*path,
                                 const std::string& wanted) {
  for (const Method& each : methods)
    if (each.*path == wanted) return &each;
  return nullptr;
}

}  // namespace etcd

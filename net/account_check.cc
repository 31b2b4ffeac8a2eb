#include "net/account_check.h"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <optional>
#include <utility>

#include "net/accounts.h"

namespace net {
namespace {

asio::ip::address unmapped(const asio::ip::address& address) {
  if (!address.is_v6() || !address.to_v6().is_v4_mapped()) return address;
  return asio::ip::make_address_v4(asio::ip::v4_mapped, address.to_v6());
}

void write_address(const asio::ip::address& address, void* to) {
  const auto copy = [to](const auto& bytes) { std::memcpy(to, bytes.data(), bytes.size()); };
  address.is_v4() ? copy(address.to_v4().to_bytes()) : copy(address.to_v6().to_bytes());
}

/// The socket at `own` that is connected to `other`, or else the one that listens at `own`. See
/// sock_diag(7).
std::optional<inet_diag_msg> find_socket(int netlink, const asio::ip::tcp::endpoint& own,
                                         const asio::ip::tcp::endpoint& other) {
  struct {
    nlmsghdr head;
    inet_diag_req_v2 body;
  } request{};
  request.head.nlmsg_len = sizeof request;
  request.head.nlmsg_type = SOCK_DIAG_BY_FAMILY;
  request.head.nlmsg_flags = NLM_F_REQUEST;
  request.body.sdiag_family = unmapped(own.address()).is_v4() ? AF_INET : AF_INET6;
  request.body.sdiag_protocol = IPPROTO_TCP;
  request.body.idiag_states = ~0U;
  inet_diag_sockid& id = request.body.id;
  id.idiag_sport = htons(own.port());
  id.idiag_dport = htons(other.port());
  write_address(unmapped(own.address()), id.idiag_src);
  write_address(unmapped(other.address()), id.idiag_dst);
  id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;
  struct {
    nlmsghdr head;
    inet_diag_msg body;
  } answer{};
  // The kernel answers within the send, and drops what does not fit into `answer`.
  if (::send(netlink, &request, sizeof request, 0) < 0 ||
      ::recv(netlink, &answer, sizeof answer, MSG_DONTWAIT) != ssize_t{sizeof answer} ||
      answer.head.nlmsg_type != SOCK_DIAG_BY_FAMILY)
    return std::nullopt;
  return answer.body;
}

}  // namespace

AccountCheck::AccountCheck(const asio::ip::tcp::endpoint& listening) {
  if (served_accounts().empty()) return;
  netlink_ = ::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
  if (netlink_ >= 0 && !find_socket(netlink_, listening, {listening.protocol(), 0}))
    ::close(std::exchange(netlink_, -1));
}

AccountCheck::~AccountCheck() {
  if (netlink_ >= 0) ::close(netlink_);
}

bool AccountCheck::serves(const asio::ip::tcp::socket& accepted) const {
  if (netlink_ < 0) return true;
  asio::error_code is_gone;
  const auto caller = accepted.remote_endpoint(is_gone);
  if (is_gone) return false;
  const auto found = find_socket(netlink_, caller, accepted.local_endpoint(is_gone));
  // Another machine gets here only if the owner has asked for a wider address.
  if (!found || found->idiag_state == TCP_LISTEN) return !unmapped(caller.address()).is_loopback();
  // A socket that its process has closed has no inode, and may pass for one of root.
  return found->idiag_inode != 0 && std::ranges::count(served_accounts(), found->idiag_uid) > 0;
}

}  // namespace net

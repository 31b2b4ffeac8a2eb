#include "jepsen/nodes/network.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <net/if.h>
#include <net/if_arp.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <linux/veth.h>

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstring>
#include <fstream>

namespace jepsen {
namespace {

constexpr char kSubnet[] = "10.77.0.", kHubAddress[] = "10.77.0.254";
constexpr char kBridge[] = "hub", kPort[] = "eth0";

base::Status refusal(const std::string& what) {
  return {base::Code::kIo, what + ": " + std::strerror(errno)};
}

template <class Struct>
std::string bytes_of(const Struct& value) {
  return {reinterpret_cast<const char*>(&value), sizeof value};
}

std::string attribute(std::uint16_t type, const std::string& payload) {
  std::string bytes =
      bytes_of(rtattr{static_cast<std::uint16_t>(RTA_LENGTH(payload.size())), type}) + payload;
  bytes.resize(RTA_ALIGN(bytes.size()));
  return bytes;
}

/// No interface has the one of a cut link.
std::string hardware_address(std::size_t node, bool is_cut) {
  return {2, 0, 0, 0, static_cast<char>(is_cut), static_cast<char>(node + 1)};
}

/// As `ip link add NAME up type KIND`. `more` and `data` are further attributes, of the link and of
/// its kind.
bool add_link(const std::string& name, const std::string& kind, const std::string& more = "",
              const std::string& data = "") {
  ifinfomsg link{};
  link.ifi_flags = link.ifi_change = IFF_UP;
  const std::string info =
      attribute(IFLA_INFO_KIND, kind) + (data.empty() ? "" : attribute(IFLA_INFO_DATA, data));
  const std::string body =
      bytes_of(link) + attribute(IFLA_IFNAME, name + '\0') + more + attribute(IFLA_LINKINFO, info);
  const std::string request =
      bytes_of(nlmsghdr{static_cast<std::uint32_t>(NLMSG_LENGTH(body.size())), RTM_NEWLINK,
                        NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE | NLM_F_EXCL, 1, 0}) +
      body;
  const kj::AutoCloseFd kernel(socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
  struct {
    nlmsghdr header;
    nlmsgerr answer;
  } reply{};
  if (send(kernel, request.data(), request.size(), 0) < 0 ||
      recv(kernel, &reply, sizeof reply, 0) < 0)
    return false;
  errno = -reply.answer.error;
  return errno == 0;
}

kj::AutoCloseFd udp_socket() {
  return kj::AutoCloseFd(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
}

sockaddr socket_address(const std::string& host) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  inet_pton(AF_INET, host.c_str(), &address.sin_addr);
  return std::bit_cast<sockaddr>(address);
}

/// Brings an interface up, with this address unless it is empty.
bool bring_up(const std::string& name, const std::string& host) {
  const kj::AutoCloseFd control = udp_socket();
  ifreq request{};
  name.copy(request.ifr_name, IFNAMSIZ - 1);
  const auto set = [&](unsigned long what, const std::string& address) {
    request.ifr_addr = socket_address(address);
    return ioctl(control, what, &request) == 0;
  };
  if (!host.empty() && !(set(SIOCSIFADDR, host) && set(SIOCSIFNETMASK, "255.255.255.0")))
    return false;
  request.ifr_flags = IFF_UP;
  return ioctl(control, SIOCSIFFLAGS, &request) == 0;
}

/// Without the right to do that, it first enters a user namespace in which it keeps its ids.
bool leave_machine_network() {
  // Killed nodes would otherwise leave their System V memory behind.
  constexpr int kKinds = CLONE_NEWNET | CLONE_NEWIPC;
  if (unshare(kKinds) == 0) return true;
  const std::string user = std::to_string(geteuid()), group = std::to_string(getegid());
  const auto tell = [](const std::string& file, const std::string& text) {
    return !(std::ofstream("/proc/self/" + file) << text).flush().fail();
  };
  return unshare(CLONE_NEWUSER | kKinds) == 0 && tell("setgroups", "deny") &&
         tell("uid_map", user + " " + user + " 1") && tell("gid_map", group + " " + group + " 1");
}

kj::AutoCloseFd own_namespace() {
  return kj::AutoCloseFd(::open("/proc/thread-self/ns/net", O_RDONLY | O_CLOEXEC));
}

}  // namespace

const std::string& Network::obstacle() {
  // There is no way back from a user namespace, so a child tries it.
  static const std::string kObstacle = [] {
    const pid_t child = fork();
    if (child == 0) _exit(Network().build(2).is_ok() ? 0 : std::max(errno, 1));
    int status = 0;
    if (child < 0 || waitpid(child, &status, 0) < 0) return std::string(std::strerror(errno));
    if (status == 0) return std::string();
    return std::string(std::strerror(WIFEXITED(status) ? WEXITSTATUS(status) : EPERM));
  }();
  return kObstacle;
}

base::Status Network::open(std::size_t nodes) {
  if (obstacle().empty()) return build(nodes);
  // Runs at the same time should not meet.
  subnet_ = "127." + std::to_string(1 + getpid() / 256 % 254) + "." +
            std::to_string(getpid() % 256) + ".";
  return {};
}

base::Status Network::build(std::size_t nodes) {
  subnet_ = kSubnet;
  if (!leave_machine_network()) return refusal("no network namespace can be made");
  hub_ = own_namespace();
  // A bridge otherwise takes the hardware address of one of its ports.
  if (!bring_up("lo", "") ||
      !add_link(kBridge, "bridge", attribute(IFLA_ADDRESS, hardware_address(99, false))) ||
      !bring_up(kBridge, kHubAddress))
    return refusal("no bridge can be made");
  for (std::size_t i = 0; i < nodes; ++i) {
    if (unshare(CLONE_NEWNET) != 0) return refusal("no network namespace can be made");
    namespaces_.push_back(own_namespace());
    if (setns(hub_, CLONE_NEWNET) != 0) return refusal("the network of the run cannot be entered");
    const std::string far_end = bytes_of(ifinfomsg{}) +
                                attribute(IFLA_IFNAME, std::string(kPort) + '\0') +
                                attribute(IFLA_ADDRESS, hardware_address(i, false)) +
                                attribute(IFLA_NET_NS_FD, bytes_of(namespaces_[i].get()));
    bool is_up = add_link("node" + std::to_string(i + 1), "veth",
                          attribute(IFLA_MASTER, bytes_of(if_nametoindex(kBridge))),
                          attribute(VETH_INFO_PEER, far_end));
    if (is_up) {
      const base::Status entered =
          inside(i, [&] { is_up = bring_up("lo", "") && bring_up(kPort, address_of(i)); });
      if (!entered.is_ok()) return entered;
    }
    if (!is_up) return refusal("no veth link can be made");
  }
  return {};
}

std::string Network::address_of(std::size_t node) const {
  return subnet_ + std::to_string(node + 1);
}

base::Status Network::inside(std::size_t node, const std::function<void()>& work) const {
  const bool moves = !namespaces_.empty();
  if (moves && setns(namespaces_[node], CLONE_NEWNET) != 0)
    return refusal("the network of a node cannot be entered");
  work();
  if (moves && setns(hub_, CLONE_NEWNET) != 0)
    return refusal("the network of the run cannot be entered");
  return {};
}

/// The sender of a cut link addresses its packets to nobody. That needs no packet filter.
base::Status Network::aim(Link link) {
  arpreq neighbour{};
  neighbour.arp_pa = socket_address(address_of(link.second));
  neighbour.arp_ha.sa_family = ARPHRD_ETHER;
  hardware_address(link.second, cuts_[link] > 0).copy(neighbour.arp_ha.sa_data, IFHWADDRLEN);
  neighbour.arp_flags = ATF_PERM | ATF_COM;
  std::memcpy(neighbour.arp_dev, kPort, sizeof kPort);
  base::Status set;
  const base::Status entered = inside(link.first, [&] {
    if (ioctl(udp_socket(), SIOCSARP, &neighbour) != 0) set = refusal("a link cannot be changed");
  });
  return entered.is_ok() ? set : entered;
}

base::Result<bool> Network::passes(Link link) const {
  kj::AutoCloseFd sender, receiver;
  base::Status entered = inside(link.first, [&] { sender = udp_socket(); });
  if (entered.is_ok()) entered = inside(link.second, [&] { receiver = udp_socket(); });
  if (!entered.is_ok()) return entered;
  sockaddr address = socket_address(address_of(link.second));
  socklen_t size = sizeof address;
  // A packet from the bridge follows, so that nobody must wait for one that never comes.
  constexpr int kArrivesMs = 1000;
  pollfd arrival{receiver, POLLIN, 0};
  char first = 0;
  if (bind(receiver, &address, size) != 0 || getsockname(receiver, &address, &size) != 0 ||
      sendto(sender, "n", 1, 0, &address, size) != 1 ||
      sendto(udp_socket(), "h", 1, 0, &address, size) != 1 || poll(&arrival, 1, kArrivesMs) != 1 ||
      recv(receiver, &first, 1, 0) != 1)
    return refusal("no packet reaches " + address_of(link.second));
  return first == 'n';
}

}  // namespace jepsen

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

#include <linux/if_link.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <linux/veth.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <climits>
#include <cstring>
#include <fstream>

#include "jepsen/nodes/way_out.h"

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

bool ask_kernel(std::uint16_t type, std::uint16_t flags, const std::string& body) {
  const std::string request =
      bytes_of(nlmsghdr{static_cast<std::uint32_t>(NLMSG_LENGTH(body.size())), type,
                        static_cast<std::uint16_t>(NLM_F_REQUEST | NLM_F_ACK | flags), 1, 0}) +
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

/// As `ip link add NAME up type KIND`. `more` and `data` are further attributes, of the link and of
/// its kind.
bool add_link(const std::string& name, const std::string& kind, const std::string& more = "",
              const std::string& data = "") {
  ifinfomsg link{};
  link.ifi_flags = link.ifi_change = IFF_UP;
  const std::string info =
      attribute(IFLA_INFO_KIND, kind) + (data.empty() ? "" : attribute(IFLA_INFO_DATA, data));
  return ask_kernel(
      RTM_NEWLINK, NLM_F_CREATE | NLM_F_EXCL,
      bytes_of(link) + attribute(IFLA_IFNAME, name + '\0') + more + attribute(IFLA_LINKINFO, info));
}

bool change_link(const std::string& name, std::uint8_t family, const std::string& attributes) {
  ifinfomsg link{};
  link.ifi_family = family;
  link.ifi_index = static_cast<int>(if_nametoindex(name.c_str()));
  return ask_kernel(RTM_SETLINK, 0, bytes_of(link) + attributes);
}

/// Whether the bridge passes multicast and broadcast of other ports on to this one.
bool let_flood(const std::string& port, bool floods) {
  const std::string flag = bytes_of(static_cast<std::uint8_t>(floods));
  return change_link(
      port, AF_BRIDGE,
      attribute(IFLA_PROTINFO | NLA_F_NESTED, attribute(IFLA_BRPORT_MCAST_FLOOD, flag) +
                                                  attribute(IFLA_BRPORT_BCAST_FLOOD, flag)));
}

/// A cut would not reach a link-local address of IPv6.
bool forgo_ipv6(const std::string& name) {
  const std::string none = attribute(IFLA_INET6_ADDR_GEN_MODE, {IN6_ADDR_GEN_MODE_NONE});
  return change_link(name, AF_UNSPEC, attribute(IFLA_AF_SPEC, attribute(AF_INET6, none))) ||
         errno == EAFNOSUPPORT;
}

std::string port_of(std::size_t node) {
  return "node" + std::to_string(node + 1);
}

kj::AutoCloseFd udp_socket() {
  return kj::AutoCloseFd(socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
}

sockaddr socket_address(const std::string& host, in_port_t port = 0) {
  sockaddr_in address{};
  address.sin_port = port;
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

/// In a user namespace, the process keeps its ids.
bool leave_machine_network(bool as_user) {
  // Killed nodes would otherwise leave their System V memory behind.
  constexpr int kKinds = CLONE_NEWNET | CLONE_NEWIPC;
  if (!as_user) return unshare(kKinds) == 0;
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

/// There is no way back from a namespace, so a child tries it. Returns the obstacle.
std::string Network::try_out(bool as_user) {
  std::array<int, 2> ends{};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return refusal("no pipe can be made").detail();
  const kj::AutoCloseFd reader(ends[0]);
  kj::AutoCloseFd writer(ends[1]);
  const pid_t child = fork();
  if (child == 0) {
    const base::Status built = Network().build(2, as_user);
    const std::string why = built.is_ok() ? "" : with_way_out(built.detail(), errno);
    _exit(write(writer, why.data(), why.size()) == 0 ? 0 : 1);
  }
  writer = nullptr;
  int status = 0;
  if (child < 0 || waitpid(child, &status, 0) < 0)
    return refusal("no process can be made").detail();
  if (status == 0) return "";
  std::array<char, PIPE_BUF> why{};
  return read(reader, why.data(), why.size() - 1) > 0
             ? why.data()
             : with_way_out("a process that makes one is killed", EPERM);
}

const Network::Way& Network::way() {
  static const Way kWay = try_out(false).empty() ? Way{} : Way{true, try_out(true)};
  return kWay;
}

base::Status Network::open(std::size_t nodes) {
  // One user namespace serves all runs of this process. The kernel nests only 32.
  static bool is_first = true;
  if (obstacle().empty()) return build(nodes, std::exchange(is_first, false) && way().as_user);
  // Runs at the same time should not meet.
  subnet_ = "127." + std::to_string(1 + getpid() / 256 % 254) + "." +
            std::to_string(getpid() % 256) + ".";
  return {};
}

base::Status Network::build(std::size_t nodes, bool as_user) {
  subnet_ = kSubnet;
  if (!leave_machine_network(as_user)) return refusal("no network namespace can be made");
  hub_ = own_namespace();
  // A bridge otherwise takes the hardware address of one of its ports.
  if (!bring_up("lo", "") ||
      !add_link(kBridge, "bridge", attribute(IFLA_ADDRESS, hardware_address(99, false)),
                attribute(IFLA_BR_MCAST_SNOOPING, std::string(1, 0))) ||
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
    bool is_up =
        add_link(port_of(i), "veth", attribute(IFLA_MASTER, bytes_of(if_nametoindex(kBridge))),
                 attribute(VETH_INFO_PEER, far_end));
    if (is_up) {
      const base::Status entered = inside(i, [&] {
        is_up = bring_up("lo", "") && forgo_ipv6(kPort) && bring_up(kPort, address_of(i));
      });
      if (!entered.is_ok()) return entered;
    }
    if (!is_up) return refusal("no veth link can be made");
  }
  // No node then needs a broadcast to find another.
  for (std::size_t i = 0; i < nodes * nodes; ++i) {
    const Link link{i / nodes, i % nodes};
    base::Status aimed = link.first == link.second ? base::Status() : aim(link);
    if (!aimed.is_ok()) return aimed;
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

/// The sender of a cut link addresses its packets to nobody. That needs no packet filter. The
/// bridge cannot choose by the sender, so the receiver gets no multicast or broadcast at all.
base::Status Network::aim(Link link) {
  const bool is_whole = std::ranges::none_of(
      cuts_, [&](const auto& each) { return each.first.second == link.second && each.second > 0; });
  if (!let_flood(port_of(link.second), is_whole)) return refusal("a link cannot be changed");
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
  sockaddr own = socket_address("0.0.0.0");
  socklen_t size = sizeof own;
  const auto send_to = [&](int from, const char* letter, const std::string& host) {
    const sockaddr to = socket_address(host, std::bit_cast<sockaddr_in>(own).sin_port);
    return sendto(from, letter, 1, 0, &to, size) == 1;
  };
  // A packet from the bridge follows, so that nobody must wait for one that never comes.
  constexpr int kArrivesMs = 1000, kOn = 1;
  pollfd arrival{receiver, POLLIN, 0};
  char first = 0;
  if (bind(receiver, &own, size) != 0 || getsockname(receiver, &own, &size) != 0 ||
      setsockopt(sender, SOL_SOCKET, SO_BROADCAST, &kOn, sizeof kOn) != 0 ||
      !send_to(sender, "n", address_of(link.second)) || !send_to(sender, "n", subnet_ + "255") ||
      !send_to(udp_socket(), "h", address_of(link.second)) || poll(&arrival, 1, kArrivesMs) != 1 ||
      recv(receiver, &first, 1, 0) != 1)
    return refusal("no packet reaches " + address_of(link.second));
  return first == 'n';
}

}  // namespace jepsen

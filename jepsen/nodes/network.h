// Gives each node of the user's store an address, and cuts the links between them. Each node has a
// network namespace with one port at a bridge. The bridge is in a new namespace of this process, so
// that clients reach all nodes, and nobody reaches anything else. Main thread, and no other may
// exist.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <kj/io.h>

#include "base/status.h"

namespace jepsen {

/// The direction of a link, from the first node to the second.
using Link = std::pair<std::size_t, std::size_t>;

class Network {
 public:
  /// Why this process cannot make such a network, and what helps. Empty: it can.
  static const std::string& obstacle() { return way().obstacle; }
  /// If there is an obstacle, the nodes get loopback addresses, and no link can be cut.
  base::Status open(std::size_t nodes);

  std::string address_of(std::size_t node) const;
  /// What `work` opens or starts is in the network of that node.
  base::Status inside(std::size_t node, const std::function<void()>& work) const;
  /// Packets are dropped without a word, until each cut of that link is mended.
  base::Status cut(Link link) { return ++cuts_[link] == 1 ? aim(link) : base::Status(); }
  base::Status mend(Link link) { return --cuts_[link] == 0 ? aim(link) : base::Status(); }
  /// Sends a unicast and a broadcast over the link, and tells whether one arrives.
  base::Result<bool> passes(Link link) const;

 private:
  struct Way {
    bool as_user = false;  // it takes a user namespace
    std::string obstacle{};
  };
  static const Way& way();
  static std::string try_out(bool as_user);
  base::Status build(std::size_t nodes, bool as_user);
  base::Status aim(Link link);

  std::string subnet_;
  kj::AutoCloseFd hub_;
  std::vector<kj::AutoCloseFd> namespaces_;
  std::map<Link, int> cuts_;
};

}  // namespace jepsen

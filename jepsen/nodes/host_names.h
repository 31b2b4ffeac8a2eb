// Gives the nodes the host names n1, n2 and so on. This process and all that it starts resolve them
// by an /etc/hosts of their own. Main thread, and no other may exist.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "base/status.h"

namespace jepsen {

class HostNames {
 public:
  ~HostNames();

  /// Writes the file `path`, and mounts it. Requires: Network::open() has made namespaces. After an
  /// error, all have the machine's name.
  base::Status open(const std::string& path, const std::vector<std::string>& addresses);
  /// What `work` starts has the name of that node.
  void as(std::size_t node, const std::function<void()>& work) const;

 private:
  std::string own_;  // the machine's name; empty unless open() has succeeded
};

}  // namespace jepsen

// Says what to do where the network of a run cannot be built. Any thread.
#pragma once

#include <string>

namespace jepsen {

/// `what` has failed in a user namespace, with this errno. Returns the cause and the remedy.
std::string with_way_out(const std::string& what, int error);

}  // namespace jepsen

#include "base/variables.h"

#include <algorithm>
#include <string_view>

#include "base/suggestion.h"

namespace base {

std::vector<UnknownVariable> unknown_variables(const char* const* environment,
                                               std::vector<std::string> known) {
  const std::string prefix = "HOLDFAST_";
  // What the command line reads, and what it sets for the programs that it runs.
  for (const char* name :
       {"CERTS",           "CLUSTER_ID",     "CORE_DUMPS",        "DIAL_TIMEOUT",
        "ENDPOINTS",       "ETCD_PASSWORD",  "FENCE_INCARNATION", "FENCE_REVISION",
        "FENCE_TARGET",    "LOCK_LEASE",     "LOCK_NAME",         "LOCK_TOKEN",
        "NEW_PASSWORD",    "PASSWORD",       "PASSWORD_FILE",     "PLAYGROUND_OWNERS",
        "ROOT_TOKEN",      "TIMEOUT",        "TIME_SCALE",        "USER",
        "WATCH_CAUSE",     "WATCH_EVENT",    "WATCH_LEASE",       "WATCH_KEY",
        "WATCH_REMAINING", "WATCH_REVISION", "WATCH_VALUE",       "WATCH_VALUE_FILE",
        "WRITE_OUT"})
    known.push_back(prefix + name);
  std::vector<UnknownVariable> unknown;
  for (; *environment != nullptr; ++environment) {
    const std::string_view entry = *environment;
    const std::string name(entry.substr(0, entry.find('=')));
    const bool of_service =
        name.find("_SERVICE_") != std::string::npos || name.find("_PORT") != std::string::npos;
    if (name.starts_with(prefix) && !of_service &&
        std::count(known.begin(), known.end(), name) == 0)
      unknown.push_back({name, closest(name, known)});
  }
  return unknown;
}

}  // namespace base

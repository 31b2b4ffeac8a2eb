#include "base/core_dumps.h"

#include <sys/prctl.h>

#include <cstdlib>
#include <string_view>

namespace base {

/// A limit of zero bytes (`ulimit -c 0`) would not be enough: the kernel ignores that limit if it
/// hands core dumps to a program, as it does with systemd.
void forbid_core_dumps() {
  const char* const wanted = std::getenv("HOLDFAST_CORE_DUMPS");
  if (wanted == nullptr || std::string_view(wanted) != "yes") prctl(PR_SET_DUMPABLE, 0);
}

}  // namespace base

#include "base/system_random.h"

#include <sys/random.h>

#include <cerrno>
#include <cstring>

namespace base {

Result<std::uint64_t> system_random() {
  std::uint64_t number = 0;
  while (number == 0) {
    if (::getrandom(&number, sizeof number, 0) != sizeof number && errno != EINTR) {
      return Status(Code::kIo, std::string("cannot get a random number: ") + std::strerror(errno));
    }
  }
  return number;
}

LeaseId random_lease_id() {
  const auto number = system_random();
  return LeaseId(number ? number.value() >> 1 | 1 : 0);  // etcd's ids have a sign
}

}  // namespace base

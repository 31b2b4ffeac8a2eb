#include "jepsen/nodes/way_out.h"

#include <cerrno>

#include "lab/process.h"

namespace jepsen {

std::string with_way_out(const std::string& what, int error) {
  const auto holds = [](const std::string& setting, char digit) {
    const auto text = lab::read_file("/proc/sys/kernel/" + setting);
    return text && text->starts_with(digit);
  };
  if (error == ENOSPC)
    return "this user may make no more namespaces. Raise user.max_user_namespaces, "
           "user.max_net_namespaces and user.max_ipc_namespaces with sysctl";
  if (error == EOPNOTSUPP)
    return what + ". Load the kernel's modules: `sudo modprobe -a bridge veth`";
  if (holds("apparmor_restrict_unprivileged_userns", '1'))
    return what +
           ". AppArmor restricts them: `sudo sysctl "
           "kernel.apparmor_restrict_unprivileged_userns=0` "
           "lifts that for all users, until you set it to 1 or reboot. A container needs "
           "`--cap-add SYS_ADMIN --cap-add NET_ADMIN` instead";
  if (holds("unprivileged_userns_clone", '0'))
    return what + ". `sudo sysctl kernel.unprivileged_userns_clone=1` allows them for all users";
  return what +
         ". Start a container with `--cap-add SYS_ADMIN --cap-add NET_ADMIN`, or, for a user other "
         "than root, with `--security-opt seccomp=unconfined`. Elsewhere, use sudo";
}

}  // namespace jepsen

#include "jepsen/nodes/host_names.h"

#include <sched.h>
#include <sys/mount.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "jepsen/nodes/cuts.h"

namespace jepsen {
namespace {

constexpr char kHostsFile[] = "/etc/hosts";

/// Processes that run already keep their name.
bool take_host_name(const std::string& name) {
  return unshare(CLONE_NEWUTS) == 0 && sethostname(name.data(), name.size()) == 0;
}

}  // namespace

HostNames::~HostNames() {
  if (!own_.empty()) umount2(kHostsFile, MNT_DETACH);
}

base::Status HostNames::open(const std::string& path, const std::vector<std::string>& addresses) {
  std::ofstream file(path);
  for (std::size_t i = 0; i < addresses.size(); ++i)
    file << addresses[i] << ' ' << name_of_node(i) << '\n';
  file << std::ifstream(kHostsFile).rdbuf();
  file.close();
  // A node may change its user.
  std::error_code error;
  permissions(std::filesystem::path(path), std::filesystem::perms::others_read,
              std::filesystem::perm_options::add, error);
  utsname machine{};
  // As a slave, this namespace passes no mount on to the machine.
  if (uname(&machine) != 0 || !take_host_name(machine.nodename) || unshare(CLONE_NEWNS) != 0 ||
      mount(nullptr, "/", nullptr, MS_REC | MS_SLAVE, nullptr) != 0 ||
      mount(path.c_str(), kHostsFile, nullptr, MS_BIND, nullptr) != 0)
    return {base::Code::kIo,
            std::string(kHostsFile) + " cannot be covered: " + std::strerror(errno)};
  own_ = machine.nodename;
  return {};
}

void HostNames::as(std::size_t node, const std::function<void()>& work) const {
  const bool is_renamed = !own_.empty() && take_host_name(name_of_node(node));
  work();
  if (is_renamed) (void)take_host_name(own_);
}

}  // namespace jepsen

#include "server/status/divergence.h"

#include "base/hash.h"
#include "base/ids.h"
#include "storage/volume/files.h"

namespace server {
namespace {

constexpr const char* kDivergenceFile = "/DIVERGED";

/// A fixed program may have the same version number, so its bytes decide.
std::string program_line() {
  const auto program = storage::read_file("/proc/self/exe");
  const bool is_known = program.is_ok() && program.value();
  return "program " + base::to_hex(is_known ? base::hash64(*program.value()) : 0) + "\n";
}

}  // namespace

base::Status write_divergence(const std::string& member_directory, const std::string& reason) {
  return storage::replace_file(member_directory + kDivergenceFile, program_line() + reason + "\n");
}

std::string read_divergence(const std::string& member_directory) {
  const auto text = storage::read_file(member_directory + kDivergenceFile);
  if (!text.is_ok() || !text.value()) return "";
  const std::string first = program_line();
  if (!text.value()->starts_with(first)) return "";
  const std::string rest = text.value()->substr(first.size());
  return rest.substr(0, rest.find('\n'));
}

}  // namespace server

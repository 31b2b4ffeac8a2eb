#include "tests/runner/paths.h"

namespace paths {

std::string source() {
  return SOURCE_FOLDER;
}

std::string programs() {
  return PROGRAMS_FOLDER;
}

std::string tool(const std::string& package, const std::string& program) {
  return source() + "/build/tools/" + package + "/usr/bin/" + program;
}

}  // namespace paths

// Where the tests in C++ find files and programs. Only paths.cc is compiled with the place of the
// checkout, so that ccache has all other objects for a clone at any path.
#pragma once

#include <string>

namespace paths {

/// The root of the checkout.
std::string source();
/// The folder with the programs of this build.
std::string programs();
/// A program of a Debian package that scripts/setup has unpacked.
std::string tool(const std::string& package, const std::string& program);

inline std::string etcdctl() {
  return tool("etcd-client", "etcdctl");
}
inline std::string scenarios() {
  return source() + "/tests/scenarios";
}

}  // namespace paths

// Counts the calls of the port, in the metric that etcd has for this. Runs on the thread of the
// port.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "etcd/method.h"

namespace etcd {

class CallCounts {
 public:
  void add(const Method& method, int code);
  /// In Prometheus' text format.
  std::string metrics() const;

 private:
  struct Counts {
    bool streams = false;
    std::map<int, std::uint64_t> by_code;
  };
  std::map<std::string, Counts> by_path_;
};

}  // namespace etcd

// What `holdfast bench` has measured, for people and for programs. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "base/histogram.h"
#include "client/outcome.h"

namespace client::ctl {

/// What is measured.
struct Benchmark {
  bool writes = true;
  std::string prefix = "bench/";
  bool stale = false;  // gets: each client reads what the first endpoint has
  std::uint32_t clients = 64;
  std::uint32_t duration_ms = 10'000;
  std::size_t value_bytes = 256;
  std::uint64_t key_space = 1'000'000;
  std::uint64_t seed = 1;
  std::uint32_t rate = 0;  // calls a second; 0: as many as the clients can
};

/// What a run measured. Latencies are those of successful operations only. They go from the call to
/// its outcome, with all retries.
struct BenchReport {
  std::uint64_t operations = 0;                 // successful
  std::map<std::string, std::uint64_t> errors;  // by the name of the code
  std::uint64_t not_found = 0;                  // gets of keys that do not exist
  std::uint64_t retries = 0;
  std::uint64_t repeated = 0;  // puts that had been applied already when they were sent again
  /// Each endpoint once, as all clients together have seen it.
  std::vector<EndpointReport> endpoints;
  double seconds = 0;              // from the first call to the last outcome
  std::uint64_t log_syncs = 0;     // of all members that could be asked, during the run
  bool log_syncs_known = false;    // whether the same members answered before and after the run
  double longest_gap_seconds = 0;  // the longest time in which nothing succeeded
  double longest_gap_began_seconds = 0;  // since the run began
  base::Histogram latency_us;

  void add(const EndpointReport& endpoint);
  double throughput_per_second() const {
    return seconds > 0 ? static_cast<double>(operations) / seconds : 0;
  }
  double syncs_per_operation() const {
    return operations > 0 ? static_cast<double>(log_syncs) / static_cast<double>(operations) : 0;
  }
};

std::string json_of(const BenchReport& report, const Benchmark& how);
std::string simple_of(const BenchReport& report, const Benchmark& how);

}  // namespace client::ctl

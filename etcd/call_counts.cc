#include "etcd/call_counts.h"

#include <array>

#include "base/metrics.h"

namespace etcd {
namespace {

/// By number, as Go spells them.
constexpr std::array kCodeNames = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};

}  // namespace

void CallCounts::add(const Method& method, int code) {
  Counts& counts = by_path_[method.grpc_path];
  counts.streams = method.streams;
  ++counts.by_code[code];
}

std::string CallCounts::metrics() const {
  base::MetricsText text;
  text.family("grpc_server_handled_total", "Calls that have ended. Only at the etcd port.",
              "counter");
  for (const auto& [path, counts] : by_path_) {
    const std::size_t slash = path.rfind('/');
    const bool both_ways = path == kWatchPath || path.ends_with("/LeaseKeepAlive");
    const char* type = both_ways ? "bidi_stream" : counts.streams ? "server_stream" : "unary";
    for (const auto& [code, count] : counts.by_code) {
      text.sample("grpc_server_handled_total",
                  {{"grpc_code", kCodeNames.at(static_cast<std::size_t>(code))},
                   {"grpc_method", path.substr(slash + 1)},
                   {"grpc_service", path.substr(1, slash - 1)},
                   {"grpc_type", type}},
                  static_cast<double>(count));
    }
  }
  return text.text();
}

}  // namespace etcd

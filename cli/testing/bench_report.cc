#include "cli/testing/bench_report.h"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <nlohmann/json.hpp>

namespace client::ctl {
namespace {

double ms(std::uint64_t us) {
  return static_cast<double>(us) / 1000.0;
}

}  // namespace

/// Of the breakers, the one that is the least closed counts. The budgets add up.
void BenchReport::add(const EndpointReport& endpoint) {
  const auto at = std::find_if(endpoints.begin(), endpoints.end(), [&](const EndpointReport& each) {
    return each.address == endpoint.address;
  });
  if (at == endpoints.end()) {
    endpoints.push_back(endpoint);
    return;
  }
  if (endpoint.breaker > at->breaker) {
    at->breaker = endpoint.breaker;
    at->note = endpoint.note;
  }
  at->sent += endpoint.sent;
  at->answered += endpoint.answered;
  at->refused += endpoint.refused;
  at->retry_budget += endpoint.retry_budget;
}

std::string json_of(const BenchReport& report, const Benchmark& how) {
  nlohmann::ordered_json json = {{"benchmark", how.writes ? "put" : "get"},
                                 {"clients", how.clients},
                                 {"rate", how.rate},
                                 {"value_size", how.value_bytes},
                                 {"key_space", how.key_space},
                                 {"duration_seconds", report.seconds},
                                 {"operations", report.operations},
                                 {"throughput_per_second", report.throughput_per_second()},
                                 {"p50_ms", ms(report.latency_us.quantile(0.5))},
                                 {"p90_ms", ms(report.latency_us.quantile(0.9))},
                                 {"p99_ms", ms(report.latency_us.quantile(0.99))},
                                 {"p99_9_ms", ms(report.latency_us.quantile(0.999))},
                                 {"max_ms", ms(report.latency_us.max())},
                                 {"longest_gap_ms", report.longest_gap_seconds * 1000},
                                 {"longest_gap_began_seconds", report.longest_gap_began_seconds},
                                 {"errors", nlohmann::ordered_json::object()},
                                 {"retries", report.retries},
                                 {"repeated", report.repeated}};
  for (const auto& [name, count] : report.errors) json["errors"][name] = count;
  json["endpoints"] = nlohmann::ordered_json::array();
  for (const EndpointReport& each : report.endpoints) {
    json["endpoints"].push_back({{"address", each.address},
                                 {"breaker", name_of(each.breaker)},
                                 {"sent", each.sent},
                                 {"answered", each.answered},
                                 {"refused", each.refused},
                                 {"retry_budget", std::floor(each.retry_budget)},
                                 {"note", each.note}});
  }
  if (!how.writes) json["not_found"] = report.not_found;
  if (report.log_syncs_known) {
    json["log_syncs"] = report.log_syncs;
    json["syncs_per_operation"] = report.syncs_per_operation();
  } else {
    json["log_syncs"] = nullptr;
    json["syncs_per_operation"] = nullptr;
  }
  return json.dump() + "\n";
}

std::string simple_of(const BenchReport& report, const Benchmark& how) {
  char text[512];
  std::snprintf(text, sizeof text,
                "%s, %u clients, %zu-byte values: %llu operations in %.2f s\n"
                "throughput  %.0f /s\n"
                "latency     p50 %.2f  p90 %.2f  p99 %.2f  p99.9 %.2f  max %.2f ms\n"
                "longest time in which none succeeded  %.0f ms, from %.2f s on\n",
                how.writes ? "put" : "get", how.clients, how.value_bytes,
                static_cast<unsigned long long>(report.operations), report.seconds,
                report.throughput_per_second(), ms(report.latency_us.quantile(0.5)),
                ms(report.latency_us.quantile(0.9)), ms(report.latency_us.quantile(0.99)),
                ms(report.latency_us.quantile(0.999)), ms(report.latency_us.max()),
                report.longest_gap_seconds * 1000, report.longest_gap_began_seconds);
  std::string all = text;
  if (report.log_syncs_known) {
    std::snprintf(text, sizeof text, "log syncs   %llu on all members, %.3f an operation\n",
                  static_cast<unsigned long long>(report.log_syncs), report.syncs_per_operation());
    all += text;
  }
  for (const EndpointReport& each : report.endpoints) {
    if (each.breaker == Breaker::kClosed && each.refused == 0) continue;
    all += "endpoint    " + each.address + ": breaker " + std::string(name_of(each.breaker)) +
           ", " + std::to_string(each.sent) + " calls sent, " + std::to_string(each.refused) +
           " refused as overloaded; " + each.note + "\n";
  }
  for (const auto& [name, count] : report.errors)
    all += "errors      " + name + " " + std::to_string(count) + "\n";
  if (report.repeated > 0)
    all +=
        "repeated    " + std::to_string(report.repeated) + " had been applied before the retry\n";
  if (report.not_found > 0) all += "not found   " + std::to_string(report.not_found) + "\n";
  return all;
}

}  // namespace client::ctl

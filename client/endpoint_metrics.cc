#include "client/endpoint_metrics.h"

#include <cmath>
#include <string_view>

#include "base/metrics.h"

namespace client {

std::string metrics_of(const std::vector<EndpointReport>& endpoints) {
  base::MetricsText to;
  const auto family = [&](std::string_view name, std::string_view help, std::string_view type,
                          const auto& value_of) {
    to.family(name, help, type);
    for (const EndpointReport& each : endpoints)
      to.sample(name, {{"endpoint", each.address}}, std::floor(each.*value_of));
  };
  constexpr std::string_view kBreaker = "holdfast_client_breaker";
  to.family(kBreaker, "1 for the state that the circuit breaker of the endpoint is in.", "gauge");
  for (const EndpointReport& each : endpoints) {
    for (const Breaker state : {Breaker::kClosed, Breaker::kHalfOpen, Breaker::kOpen})
      to.sample(kBreaker, {{"endpoint", each.address}, {"state", std::string(name_of(state))}},
                each.breaker == state ? 1 : 0);
  }
  family("holdfast_client_retry_budget",
         "How many calls that the endpoint refused may be sent again soon.", "gauge",
         &EndpointReport::retry_budget);
  family("holdfast_client_calls_sent_total", "Calls sent to the endpoint, with all repetitions.",
         "counter", &EndpointReport::sent);
  family("holdfast_client_calls_answered_total", "Calls that the endpoint carried out.", "counter",
         &EndpointReport::answered);
  family("holdfast_client_calls_refused_total",
         "Calls that the endpoint refused because it had too much to do.", "counter",
         &EndpointReport::refused);
  return to.text();
}

}  // namespace client

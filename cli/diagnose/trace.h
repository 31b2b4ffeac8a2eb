// `holdfast trace`: shows the requests that members keep because they were slow or failed, and
// where each request waited. The output is a table, JSON, or a file for a trace viewer
// (chrome://tracing, Perfetto).
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/diagnose/answers.h"

namespace client::ctl {

/// One request at one member. The times of its spans count from its beginning.
struct KeptRequest {
  std::string member;
  std::string trace;  // 16 hex digits
  std::string kind;
  std::uint64_t at_ms = 0;  // since 1970, by the member's clock
  double took_ms = 0;
  std::string outcome, detail;
  std::uint64_t term = 0, index = 0;
  struct Span {
    std::string name;
    std::uint64_t at_us = 0, took_us = 0;
  };
  std::vector<Span> spans;
};

/// The requests in the answers, oldest first. If `trace` is not empty, only those whose trace id
/// begins with it.
std::vector<KeptRequest> requests_of(const std::vector<HealthAnswer>& answers,
                                     const std::string& trace);
std::string simple_traces(const std::vector<KeptRequest>& requests);
nlohmann::ordered_json json_of(const std::vector<KeptRequest>& requests);
/// The trace event format of Chrome: each member is a process; each request and each of its spans
/// is an asynchronous event.
nlohmann::ordered_json chrome_of(const std::vector<KeptRequest>& requests);

}  // namespace client::ctl

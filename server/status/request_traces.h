// Remembers the newest requests that were slow or failed, and how long each of them spent at each
// step: log sync, commit, apply and so on. `holdfast trace` shows them. A client can give its
// request an id, by which it is found again. Door thread.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <vector>

#include "server/status/ended_request.h"
#include "server/status/timelines.h"

namespace server {

/// One step of a request. A step that is named after a member lasts until that member has
/// acknowledged the entry.
struct TraceSpan {
  std::string name;  // "append", "log sync", "n2", "commit", "apply", "answer"
  std::uint64_t began_us = 0, ended_us = 0;
};
/// The steps of the request whose times are known, in order. `name_of` gives the name of a member.
std::vector<TraceSpan> spans_of(const EndedRequest& request, const Timelines::Reached& reached,
                                const std::function<std::string(base::MemberId)>& name_of);

/// Invariant: keeps only the newest kMost requests. Error texts are cut to kMostDetailBytes, since
/// they may repeat what a client sent.
class RequestTraces {
 public:
  static constexpr std::size_t kMost = 256;
  static constexpr std::size_t kMostDetailBytes = 1000;
  static constexpr std::uint64_t kSlowUs = 100'000;

  using NameOf = std::function<std::string(base::MemberId)>;
  /// `member`: the name of this member. `name_of` gives the name of any member.
  RequestTraces(std::string member, const Timelines& timelines, NameOf name_of)
      : member_(std::move(member)), timelines_(timelines), name_of_(std::move(name_of)) {}

  /// Remembers the request if it took at least kSlowUs, or failed for a reason that may need a
  /// look. Common errors, such as an invalid argument or overload, are left out. So are requests
  /// without an id: this member sends itself one a second (status/probe.h), and when it is not well
  /// they would push out those of clients.
  void ended(const EndedRequest& request);
  /// {"member", "requests": [{"trace", "kind", "at_ms", "took_ms", "outcome", "detail", "term",
  /// "index", "spans": [{"name", "at_us", "took_us"}]}]}, the oldest request first. `at_us` counts
  /// from the beginning of the request.
  std::string json() const;

 private:
  struct Kept {
    EndedRequest request;
    std::uint64_t began_wall_ms = 0;
    std::vector<TraceSpan> spans;
  };
  const std::string member_;
  const Timelines& timelines_;
  const NameOf name_of_;
  std::deque<Kept> kept_;
};

}  // namespace server

// What each member finds about itself and the others. `health`, `matrix`, `why` and `trace` are
// made of these answers. Loop thread.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "cli/command/global.h"
#include "cli/diagnose/cluster_status.h"
#include "cli/diagnose/conditions.h"
#include "net/loop.h"

namespace client::ctl {

/// The answer of one member. Invariant: either `document` is an object
/// (server/status/health_page.h), or `error` says why there is none.
struct HealthAnswer {
  std::string endpoint;
  std::string error;
  nlohmann::ordered_json document;
  std::string name = {};      // of the member; empty if neither it nor another one has said it
  bool belongs = true;        // false: it is no member of the cluster, perhaps not any more
  base::Status refusal = {};  // why the member does not answer this client; ok: that is not why

  bool answered() const { return error.empty(); }
};

/// Each asks all members, also those that the endpoints do not name. ask_health() asks what a
/// member finds about itself and the others. ask_traces() asks for the requests that it keeps
/// (client::traces()).
std::vector<HealthAnswer> ask_health(const Global& global);
std::vector<HealthAnswer> ask_traces(const Global& global);
/// Asks those members that have just told their status.
std::vector<HealthAnswer> ask_health(net::Loop& loop, const Global& global, const Answers& told);

bool nobody_answered(const std::vector<HealthAnswer>& answers);
/// Says why nobody has answered the command `what`, and returns the exit code. Whoever has no right
/// to ask hears that.
int report_silence(const std::string& what, const std::vector<HealthAnswer>& answers,
                   Format format);

/// A line for each member that did not answer: "not asked: ENDPOINT: why". What the others say may
/// not be everything then.
std::string not_asked(const std::vector<HealthAnswer>& answers);

// For all functions below: `only` is the name or number of the one member to show. Empty: all.

/// Whether the answer is that of the member `only`.
bool is_meant(const HealthAnswer& answer, const std::string& only);
/// What the members find about those that are shown, each condition once.
std::vector<FoundCondition> conditions_of(const ClusterStatus& cluster, const std::string& only);
/// What those that are shown cannot reach, and who cannot reach them.
std::vector<Unreached> unreached_of(const std::vector<HealthAnswer>& answers,
                                    const std::string& only);
/// The conditions for people, one a line. Empty if there are none.
std::string condition_lines(const std::vector<FoundCondition>& conditions);
/// A line for each member, and then everything that is wrong with them and with their links, and
/// who found it.
std::string simple_health(const std::vector<HealthAnswer>& answers, const ClusterStatus& cluster,
                          const std::string& only);

}  // namespace client::ctl

#include "jepsen/check/coverage.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <sstream>
#include <unordered_map>

namespace jepsen {
namespace {

/// A number that the run wrote down about itself; 0 if there is none.
double number(const History& history, const char* key) {
  const auto found = history.about.find(key);
  return found == history.about.end() ? 0 : std::strtod(found->second.c_str(), nullptr);
}

/// Of a thousand writes, how many overlapped with another write of the same key.
std::uint64_t contended_permille(const History& history) {
  std::unordered_map<std::uint32_t, std::uint32_t> busy_until;  // place of the last end, by key
  std::uint64_t writes = 0, contended = 0;
  for (const Operation& operation : history.operations) {
    bool counted = false, met = false;
    for (const Micro& micro : history.micros_of(operation)) {
      if (!micro.writes()) continue;
      counted = true;
      std::uint32_t& until = busy_until[micro.key];
      met = met || until > operation.invoked;
      if (operation.returned != kOpen) until = std::max(until, operation.returned);
    }
    writes += counted ? 1 : 0;
    contended += counted && met ? 1 : 0;
  }
  return writes == 0 ? 0 : contended * 1000 / writes;
}

/// A fault that the run was asked to inject and did not. Empty: there is none.
std::string missing_fault(const History& history, const std::vector<Episode>& episodes) {
  const auto found = history.about.find("nemesis");
  if (found == history.about.end()) return "";
  std::istringstream names(found->second);
  for (std::string name; std::getline(names, name, '+');) {
    const bool met = std::any_of(episodes.begin(), episodes.end(),
                                 [&](const Episode& episode) { return episode.fault == name; });
    if (!met && name != "none") return name;
  }
  return "";
}

/// A fault that has a bound, but during which nothing was ever written, however often it was
/// injected. Empty: there is none.
std::string idle_fault(const std::vector<Episode>& episodes) {
  std::map<std::string, std::uint64_t> writes;
  for (const Episode& episode : episodes)
    if (episode.bound_ms != 0) writes[episode.fault] += episode.writes;
  for (const auto& [fault, count] : writes)
    if (count == 0) return fault;
  return "";
}

std::string percent(std::uint64_t permille) {
  return std::to_string(permille / 10) + "." + std::to_string(permille % 10) + "%";
}

/// The user's program chooses its own rate, keys and members. But it must have met the faults.
Finding coverage_of_command(const History& history, const std::vector<Episode>& episodes,
                            Finding finding) {
  const auto answered = std::ranges::count_if(history.operations, [](const Operation& each) {
    return each.end == End::kOk && each.count > 0 && !each.stale;
  });
  const auto faulted = std::ranges::count_if(history.operations, [&](const Operation& each) {
    return std::ranges::any_of(episodes, [&](const Episode& episode) {
      return each.invoked_ns <= episode.end_ns &&
             std::max(each.invoked_ns, each.returned_ns) >= episode.begin_ns;
    });
  });
  finding.verdict = Verdict::kUnknown;
  if (answered == 0) {
    finding.why =
        "the command recorded no call that ended ok; it must append them to the file "
        "$JEPSEN_HISTORY";
  } else if (const std::string missing = missing_fault(history, episodes); !missing.empty()) {
    finding.why = "the command ended before " + missing + " began; let it call for $JEPSEN_SECONDS";
  } else if (faulted == 0 && !episodes.empty()) {
    finding.why =
        "no call was recorded during a fault; flush each line, or give each event a `time` in "
        "nanoseconds";
  } else {
    finding.verdict = Verdict::kValid;
    finding.why = std::to_string(answered) + " calls ended ok, and " + std::to_string(faulted) +
                  " calls met a fault";
  }
  return finding;
}

}  // namespace

Finding check_coverage(const History& history, const std::vector<Episode>& episodes,
                       std::uint64_t unknown) {
  Finding finding;
  finding.checker = "coverage";
  finding.checked = history.size();
  if (history.about.contains("command")) return coverage_of_command(history, episodes, finding);
  const double rate = number(history, "rate");
  if (rate == 0 || history.size() == 0) {
    finding.verdict = Verdict::kEmpty;
    finding.why = "it is not known what was asked for";
    return finding;
  }
  std::uint64_t first_ns = history.end_ns;
  for (const Episode& episode : episodes) first_ns = std::min(first_ns, episode.begin_ns);
  const std::uint64_t begin_ns = history.operations.front().invoked_ns;
  std::set<std::string> answered;
  double calm = 0;
  for (const Operation& operation : history.operations) {
    if (operation.end != End::kOk) continue;
    calm += operation.returned_ns <= first_ns ? 1 : 0;
    if (operation.node != 0) answered.insert(history.nodes[operation.node]);
  }
  const double calm_rate =
      calm / std::max(0.001, static_cast<double>(first_ns - std::min(begin_ns, first_ns)) / 1e9);
  const std::uint64_t contended = contended_permille(history);
  const std::uint64_t unknown_permille = unknown * 1000 / history.size();
  const auto weak = [&](std::string why) {
    finding.verdict = Verdict::kUnknown;
    const std::string starved = why_starved(history, 0, history.end_ns, UINT64_MAX);
    finding.why = std::move(why) + (starved.empty() ? "" : ". Also, " + starved);
    return finding;
  };
  constexpr double kCalmPart = 0.5;
  constexpr std::uint64_t kUnknownPermille = 200, kContendedPermille = 50;
  // A time scale stretches the calm, so a slower machine makes as many calls in it.
  if (calm_rate * std::max(1.0, number(history, "time_scale")) < rate * kCalmPart)
    return weak("only " + std::to_string(static_cast<int>(calm_rate)) +
                " calls a second went well before the first fault, of " +
                std::to_string(static_cast<int>(rate)) +
                "; a slow or distant store needs a lower --rate");
  if (unknown_permille >= kUnknownPermille)
    return weak(percent(unknown_permille) + " of the calls had an unknown end");
  if (static_cast<double>(answered.size()) < number(history, "nodes"))
    return weak("only " + std::to_string(answered.size()) + " members answered anybody");
  const bool shared_keys = history.keys.size() * 20 < history.size();
  if (shared_keys && contended < kContendedPermille)
    return weak("only " + percent(contended) + " of the writes met another one of their key");
  if (const std::string missing = missing_fault(history, episodes); !missing.empty())
    return weak(missing + " was asked for, and never happened");
  if (const std::string idle = idle_fault(episodes); !idle.empty())
    return weak("nothing was written during any " + idle);
  finding.why =
      std::to_string(static_cast<int>(calm_rate)) + " calls a second before the first fault, " +
      percent(contended) + " of the writes met another of their key, " + percent(unknown_permille) +
      " of all had an unknown end, " + std::to_string(answered.size()) + " members answered";
  return finding;
}

}  // namespace jepsen

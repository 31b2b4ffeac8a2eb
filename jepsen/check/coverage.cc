#include "jepsen/check/coverage.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <set>
#include <sstream>
#include <unordered_map>

#include "base/text.h"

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

std::uint64_t load_ended_ns(const History& history) {
  const auto note = std::ranges::find(history.notes, "load-ended", &Event::f);
  return note == history.notes.end() ? UINT64_MAX : note->time_ns;
}

/// Lines without a time get that of their arrival. If the first to arrive after `at_ns` have two
/// calls of one process, they have waited in a buffer and may be older. Returns their time then.
std::uint64_t past_buffered_lines(const History& history, std::uint64_t at_ns) {
  std::uint64_t first_ns = 0;
  std::set<std::uint32_t> processes;
  for (const Operation& call : history.operations) {
    if (call.invoked_ns <= at_ns) continue;
    if (first_ns == 0) first_ns = call.invoked_ns;
    if (call.invoked_ns != first_ns) break;
    if (!processes.insert(call.process).second) return first_ns;
  }
  return at_ns;
}

/// Why a store that the last fault has broken would pass, too. Empty: it need not.
std::string why_blind(const History& history, const std::vector<Episode>& episodes,
                      const Observed& observed) {
  if (episodes.empty()) return "";
  const Episode& last = *std::ranges::max_element(episodes, {}, &Episode::end_ns);
  const std::string healed =
      " the last fault (" + last.fault + ") was healed at " + seconds(last.end_ns);
  if (observed.first_effect_ns > last.end_ns)
    return "no write or acquire succeeded before" + healed;
  if (const std::uint64_t ended_ns = load_ended_ns(history); ended_ns <= last.end_ns)
    return "the calls ended at " + seconds(ended_ns) + ", before" + healed +
           "; handle errors, and call for $JEPSEN_SECONDS, which grows with --duration";
  const auto succeeds_after = [&](std::uint64_t at_ns) {
    return std::ranges::any_of(history.operations, [&](const Operation& each) {
      return each.end == End::kOk && each.invoked_ns > at_ns;
    });
  };
  const std::uint64_t from_ns = past_buffered_lines(history, last.end_ns);
  if (!succeeds_after(last.end_ns))
    return "no call succeeded after" + healed +
           "; give calls a timeout, and reconnect after an error";
  if (!succeeds_after(from_ns))
    return "buffered lines do not show that a call succeeded after" + healed +
           "; flush each line, or give it a `time`";
  const bool tests_lock = observed.last_holder_ns.has_value();
  if (tests_lock && observed.last_holder_ns <= from_ns)
    return "no acquire or release succeeded after" + healed;
  if (tests_lock && observed.last_contention_ns <= from_ns)
    return "no process contended for a held lock after" + healed;
  if ((!tests_lock || observed.last_read_ns) && observed.last_read_ns <= from_ns)
    return "no call read a written key after" + healed;
  return "";
}

/// The part `field` of the note `cases`; nil if there is none.
Value cases_of(const History& history, const char* field) {
  const auto note = std::ranges::find(history.notes, "cases", &Event::f);
  const Value* found = note == history.notes.end() ? nullptr : note->value.find(field);
  return found == nullptr ? Value::nil() : *found;
}

/// A hard case that the workload was meant to cause, and did not. Empty: there is none.
std::string missing_case(const History& history) {
  const Value met = cases_of(history, "met"), demanded = cases_of(history, "demanded");
  for (const Value& name : demanded.items) {
    const auto is_met = [&](const Value& each) {
      return each.is_pair() && each.items[0].text == name.text && each.items[1].number > 0;
    };
    if (std::ranges::none_of(met.items, is_met)) return name.text;
  }
  return "";
}

/// The user's program chooses its own rate, keys and members. But it must have met the faults.
Finding coverage_of_command(const History& history, const std::vector<Episode>& episodes,
                            const Observed& observed, Finding finding) {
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
  } else if (const std::string blind = why_blind(history, episodes, observed); !blind.empty()) {
    finding.why = blind + ". Read command.log and command.jsonl";
  } else if (faulted == 0 && !episodes.empty()) {
    finding.why =
        "no call was recorded during a fault; flush each line, or give each event a `time` in "
        "nanoseconds";
  } else {
    finding.verdict = Verdict::kValid;
    finding.why = count_of(answered, "call") + " ended ok";
    if (!episodes.empty()) finding.why += "; " + count_of(faulted, "call") + " ran during a fault";
  }
  return finding;
}

Finding coverage_of_foreign(const History& history, Finding finding) {
  finding.verdict = Verdict::kEmpty;
  finding.why = "it is not known what was asked for";
  const std::vector<Episode> faults = foreign_episodes_of(history);
  if (faults.empty() || !faults.back().ended) return finding;
  const Episode& last = faults.back();
  std::uint64_t calls = 0;
  for (const Operation& call : history.operations) {
    const bool is_later = last.end_ns != 0 && call.invoked_ns != 0 ? call.invoked_ns >= last.end_ns
                                                                   : call.invoked > last.end_place;
    if (is_later && call.end == End::kOk) return finding;
    calls += is_later ? 1 : 0;
  }
  if (calls == 0) return finding;
  finding.verdict = Verdict::kUnknown;
  finding.why = "no call succeeded after the last fault (" + last.fault + ") had ended, of " +
                std::to_string(calls) +
                ", so the history does not show that the store kept its data; let it recover, "
                "and read again";
  return finding;
}

}  // namespace

std::uint64_t indeterminate_permille(const History& history, const std::vector<Episode>& episodes) {
  const bool excuses = history.about.contains("own_store");
  // When the last fault ends of which the store, or a node, has not recovered yet.
  std::optional<std::uint64_t> store_ns;
  std::map<std::string, std::uint64_t> nodes_ns;
  std::uint64_t calls = 0, unknown = 0;
  auto next = excuses ? episodes.begin() : episodes.end();
  for (const Operation& call : history.operations) {
    for (; next != episodes.end() && next->begin_ns <= call.invoked_ns; ++next) {
      store_ns = std::max(store_ns.value_or(0), next->end_ns);
      for (const std::string& name : base::split_list(next->targets)) nodes_ns[name] = next->end_ns;
    }
    const bool writes = std::ranges::any_of(history.micros_of(call), &Micro::writes);
    const auto node = nodes_ns.find(history.nodes[call.node]);
    const bool is_excused = store_ns || node != nodes_ns.end();
    calls += is_excused ? 0 : 1;
    unknown += !is_excused && writes && call.end == End::kUnknown ? 1 : 0;
    if (call.end != End::kOk) continue;
    if (writes && store_ns <= call.invoked_ns) store_ns.reset();
    if (node != nodes_ns.end() && node->second <= call.invoked_ns) nodes_ns.erase(node);
  }
  return calls == 0 ? 0 : unknown * 1000 / calls;
}

Finding check_coverage(const History& history, const std::vector<Episode>& episodes,
                       const Observed& observed, std::uint64_t unknown_permille) {
  Finding finding;
  finding.checker = kCoverageChecker;
  finding.checked = history.size();
  if (history.about.contains("command"))
    return coverage_of_command(history, episodes, observed, finding);
  const double rate = number(history, "rate");
  if (rate == 0 || history.size() == 0) return coverage_of_foreign(history, finding);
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
  const auto weak = [&](std::string why) {
    finding.verdict = Verdict::kUnknown;
    const std::string starved = why_starved(history, 0, history.end_ns, UINT64_MAX);
    finding.why = std::move(why) + (starved.empty() ? "" : ". Also, " + starved);
    // The reason for that explains what is missing, and other advice would mislead.
    if (history.about.contains("own_store") &&
        std::ranges::count(history.notes, "abandoned", &Event::f) > 0)
      finding.why = "the run ended early";
    return finding;
  };
  constexpr double kCalmPart = 0.5;
  constexpr std::uint64_t kUnknownPermille = 200, kContendedPermille = 50;
  // In the user's own store, all nodes but one may refuse all calls.
  const bool all_serve = !history.about.contains("own_store");
  // A time scale stretches the calm, so a slower machine makes as many calls in it.
  if (all_serve && calm_rate * std::max(1.0, number(history, "time_scale")) < rate * kCalmPart)
    return weak("only " + std::to_string(static_cast<int>(calm_rate)) +
                " calls a second succeeded before the first fault, of " +
                std::to_string(static_cast<int>(rate)) +
                "; a slow or distant store needs a lower --rate");
  if (unknown_permille >= kUnknownPermille)
    return weak(
        percent(unknown_permille) +
        " of the calls were indeterminate (info); if calls take over 2 s, raise --time-scale");
  if (all_serve && static_cast<double>(answered.size()) < number(history, "nodes"))
    return weak("only " + count_of(answered.size(), "member") + " served calls");
  const bool shared_keys = history.keys.size() * 20 < history.size();
  if (all_serve && shared_keys && contended < kContendedPermille)
    return weak("only " + percent(contended) +
                " of the writes were contended; raise --clients, or lower --keys");
  if (const std::string missing = missing_case(history); !missing.empty())
    return weak("the run never met " + missing + "; raise --duration");
  if (const std::string missing = missing_fault(history, episodes); !missing.empty())
    return weak(missing + " was asked for, and never happened");
  if (const std::string idle = idle_fault(episodes); !idle.empty())
    return weak("nothing was written during any " + idle);
  if (std::string blind = why_blind(history, episodes, observed); !blind.empty())
    return weak(std::move(blind));
  const std::string planned =
      calm_rate < rate * kCalmPart && !all_serve
          ? ", of " + std::to_string(static_cast<int>(rate)) + " that were planned"
          : "";
  finding.why = std::to_string(static_cast<int>(calm_rate)) + " calls a second without faults" +
                planned + "; " + percent(contended) + " of writes contended; " +
                percent(unknown_permille) + " of calls indeterminate";
  return finding;
}

std::vector<std::string> remarks_on_cases(const History& history) {
  const Value all = cases_of(history, "met");
  std::string met, unmet;
  for (const Value& each : all.items) {
    if (!each.is_pair()) continue;
    const std::int64_t times = each.items[1].number;
    std::string& list = times > 0 ? met : unmet;
    list += (list.empty() ? "" : "; ") + each.items[0].text;
    if (times > 0) list += " (" + std::to_string(times) + ")";
  }
  std::vector<std::string> remarks;
  if (!met.empty()) remarks.push_back("hard cases met: " + met);
  if (!unmet.empty()) remarks.push_back("hard cases not met: " + unmet);
  return remarks;
}

std::string remark_on_early_exit(const History& history) {
  const std::uint64_t ended_ns = load_ended_ns(history);
  if (!history.about.contains("command") ||
      static_cast<double>(ended_ns) >= number(history, "duration_ms") * 1e6)
    return "";
  return "the command exited at " + seconds(ended_ns) + ", so the run was shorter than --duration";
}

}  // namespace jepsen

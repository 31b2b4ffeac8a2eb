#include "jepsen/check/availability.h"

#include <algorithm>
#include <map>

namespace jepsen {
namespace {

std::uint64_t number(const Value& value, const char* key) {
  const Value* found = value.find(key);
  return found == nullptr ? 0 : static_cast<std::uint64_t>(found->number);
}

std::string text(const Value& value, const char* key) {
  const Value* found = value.find(key);
  return found == nullptr ? "" : found->text;
}

/// When writes were acknowledged, in order.
std::vector<std::uint64_t> successes(const History& history) {
  std::vector<std::uint64_t> all;
  for (const Operation& operation : history.operations) {
    const auto micros = history.micros_of(operation);
    const bool writes = std::any_of(micros.begin(), micros.end(), [](const Micro& m) {
      return m.writes() || m.kind == Micro::Kind::kAcquire || m.kind == Micro::Kind::kRelease;
    });
    if (writes && operation.end == End::kOk && operation.returned_ns > 0)
      all.push_back(operation.returned_ns);
  }
  std::sort(all.begin(), all.end());
  return all;
}

/// `until_ns`: when the next fault begins, or else when the load ended.
void measure(const std::vector<std::uint64_t>& writes, std::uint64_t until_ns, Episode& episode) {
  const auto first = std::lower_bound(writes.begin(), writes.end(), episode.begin_ns);
  const auto after = std::lower_bound(first, writes.end(), episode.end_ns);
  episode.writes = static_cast<std::uint64_t>(after - first);
  // A write that was under way when the fault began counts from that moment.
  std::uint64_t last = episode.begin_ns;
  const auto pause_until = [&](std::uint64_t end_ns) {
    if (const std::uint64_t ms = (end_ns - last) / kNsPerMs; ms > episode.longest_ms)
      episode.longest_ms = ms, episode.longest_from_ns = last;
    last = end_ns;
  };
  for (auto at = first; at != writes.end() && *at < until_ns; ++at) pause_until(*at);
  pause_until(std::max(until_ns, last));
  const std::uint64_t recovered_ns = after == writes.end() ? until_ns : *after;
  episode.recovery_ms = (std::max(recovered_ns, episode.end_ns) - episode.end_ns) / kNsPerMs;
}

std::string pause_of(const Episode& episode, std::uint32_t scale) {
  return span_text(episode.longest_ms) +
         (episode.bound_ms == 0 ? " (no limit)"
                                : " (limit " + span_text(episode.bound_ms * scale) + ")");
}

}  // namespace

std::vector<Episode> episodes_of(const History& history) {
  std::vector<Episode> episodes;
  std::map<std::uint64_t, std::size_t> numbers;
  std::uint64_t over_ns = history.end_ns;  // when the load ended
  for (const Event& note : history.notes) {
    if (note.f == "load-ended") over_ns = note.time_ns;
    if (note.actor != "nemesis") continue;
    const std::uint64_t which = number(note.value, "number");
    if (note.f == "begin") {
      numbers[which] = episodes.size();
      Episode& episode = episodes.emplace_back();
      episode.fault = text(note.value, "fault");
      episode.targets = text(note.value, "targets");
      episode.bound_ms = number(note.value, "bound_ms");
      episode.overlaps = number(note.value, "overlaps") != 0;
      episode.begin_ns = note.time_ns;
      continue;
    }
    const auto found = numbers.find(which);
    if (found == numbers.end()) continue;
    Episode& episode = episodes[found->second];
    if (note.f == "proof") episode.proofs.push_back(text(note.value, "text"));
    if (note.f == "skipped") episode.skipped = true;
    if (note.f == "end") episode.end_ns = note.time_ns, episode.ended = true;
  }
  const auto writes = successes(history);
  for (std::size_t i = 0; i < episodes.size(); ++i) {
    if (episodes[i].end_ns == 0) episodes[i].end_ns = over_ns;
    measure(writes, i + 1 < episodes.size() ? episodes[i + 1].begin_ns : over_ns, episodes[i]);
  }
  return episodes;
}

std::string why_starved(const History& history, std::uint64_t from_ns, std::uint64_t until_ns,
                        std::uint64_t late_ms) {
  std::uint64_t span_ms = 0, ran_ms = 0, waited_ms = 0, stalled_ms = 0;
  for (const Event& note : history.notes) {
    if (note.f != "cpu" || note.time_ns < from_ns ||
        note.time_ns > until_ns + number(note.value, "span_ms") * kNsPerMs)
      continue;
    span_ms += number(note.value, "span_ms");
    ran_ms += number(note.value, "ran_ms");
    waited_ms += number(note.value, "waited_ms");
    stalled_ms += number(note.value, "stalled_ms");
  }
  // The run's own members compete with it, too.
  constexpr std::uint64_t kOwnRivals = 3;
  const bool has_rivals = waited_ms > kOwnRivals * ran_ms && waited_ms * 10 > span_ms;
  if (!has_rivals && (stalled_ms == 0 || stalled_ms < late_ms)) return "";
  return "this machine was busy: the run itself did not get the CPU for " +
         std::to_string(std::max(waited_ms, stalled_ms)) + " of " + std::to_string(span_ms) +
         " ms. Raise --time-scale, or use a quiet machine";
}

Finding check_availability(const History& history, const std::vector<Episode>& episodes,
                           std::uint32_t scale) {
  Finding finding;
  finding.checker = "availability";
  finding.checked = episodes.size();
  // Returns whether that is the store's fault.
  const auto fails = [&](const char* name, const Episode& episode, const std::string& why,
                         const std::string& starved) {
    finding.verdict = starved.empty() ? Verdict::kInvalid : Verdict::kUnknown;
    finding.why = name + episode.fault + " of " + episode.targets + " at " +
                  seconds(episode.begin_ns) + ": " + why +
                  (starved.empty() ? "" : ". But " + starved);
    return starved.empty();
  };
  for (const Episode& episode : episodes) {
    if (!episode.ended) {
      finding.verdict = Verdict::kUnknown;
      finding.why = "the run ended during " + episode.fault + " of " + episode.targets;
      continue;
    }
    // Without a majority, nothing may reach the disk or the link that the fault has broken.
    if (episode.proofs.empty() && !episode.skipped && !episode.overlaps &&
        fails("ineffective fault: ", episode, "the member shows no sign of it",
              why_starved(history, episode.begin_ns, episode.end_ns, UINT64_MAX)))
      return finding;
    if (episode.bound_ms == 0) continue;
    const std::uint64_t bound_ms = episode.bound_ms * scale, from_ns = episode.longest_from_ns;
    if (episode.longest_ms > bound_ms &&
        fails("late failover: ", episode, "writes paused for " + pause_of(episode, scale),
              why_starved(history, from_ns, from_ns + episode.longest_ms * kNsPerMs,
                          episode.longest_ms - bound_ms)))
      return finding;
  }
  for (const Event& note : history.notes) {
    if (note.f != "skipped") continue;
    finding.verdict = Verdict::kUnknown;
    finding.why = "a fault could not be injected: " + text(note.value, "fault") + ": " +
                  text(note.value, "text");
    return finding;
  }
  if (finding.verdict == Verdict::kUnknown) return finding;
  if (episodes.empty()) {
    finding.verdict = Verdict::kEmpty;
    finding.why = "there was no fault";
    return finding;
  }
  const Episode& longest = *std::ranges::max_element(episodes, {}, &Episode::longest_ms);
  const Episode& limited = *std::ranges::max_element(episodes, {}, [](const Episode& each) {
    return std::pair(each.bound_ms != 0, each.longest_ms);
  });
  finding.why =
      count_of(episodes.size(), "fault") + "; longest write pause " + pause_of(limited, scale);
  if (longest.longest_ms > limited.longest_ms)
    finding.why += ", and under " + longest.fault + " " + pause_of(longest, scale);
  return finding;
}

}  // namespace jepsen

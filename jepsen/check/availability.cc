#include "jepsen/check/availability.h"

#include <algorithm>
#include <map>

#include "base/excerpt.h"
#include "base/scheduler_times.h"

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

/// `until_ns`: when the next fault begins, or else `over_ns`, when the load ended.
void measure(const std::vector<std::uint64_t>& writes, std::uint64_t until_ns,
             std::uint64_t over_ns, Episode& episode) {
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
  const std::uint64_t recovered_ns = after == writes.end() ? over_ns : *after;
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
      episode.recovery_bound_ms = number(note.value, "recovery_bound_ms");
      episode.failover_ms = number(note.value, "failover_ms");
      episode.is_bound_assumed = number(note.value, "assumed") != 0;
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
    measure(writes, i + 1 < episodes.size() ? episodes[i + 1].begin_ns : over_ns, over_ns,
            episodes[i]);
  }
  return episodes;
}

std::vector<Episode> foreign_episodes_of(const History& history) {
  std::vector<Episode> episodes;
  for (const Event& note : history.notes) {
    if (note.actor != "nemesis") continue;
    const auto says = [&](std::initializer_list<const char*> words) {
      return std::ranges::any_of(words, [&](const char* each) { return note.f.starts_with(each); });
    };
    const bool is_on = !episodes.empty() && !episodes.back().ended;
    const bool restarts =
        note.f == "start" && !episodes.empty() && episodes.back().fault.starts_with("kill");
    if (restarts || says({"stop", "end", "heal", "resume", "restart", "recover", "reset"})) {
      // Jepsen writes one line before it heals, and one after.
      if (episodes.empty()) continue;
      episodes.back().end_ns = note.time_ns;
      episodes.back().end_place = static_cast<std::uint32_t>(note.index);
      episodes.back().ended = true;
    } else if (!is_on) {
      Episode& episode = episodes.emplace_back();
      episode.fault = note.f;
      episode.targets = note.value.is_name() ? base::excerpt(note.value.text) : "the nemesis";
      episode.begin_ns = note.time_ns;
      episode.end_ns = history.end_ns;
    }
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
  const bool has_rivals = base::is_machine_busy(ran_ms, waited_ms, span_ms);
  if (!has_rivals && (stalled_ms == 0 || stalled_ms < late_ms)) return "";
  return "this machine was busy: the run itself did not get the CPU for " +
         std::to_string(std::max(waited_ms, stalled_ms)) + " of " + std::to_string(span_ms) +
         " ms. Raise --time-scale, or use a quiet machine";
}

Findings check_availability(const History& history, const std::vector<Episode>& episodes,
                            std::uint32_t scale) {
  Anomalies anomalies(history, "availability");
  std::string doubt;
  for (const Episode& episode : episodes) {
    // An excuse says why it need not be the store's fault.
    const auto fail = [&](const char* kind, const std::string& what, const std::string& excuse) {
      const std::string why = kind + episode.fault + " of " + episode.targets + " at " +
                              moment(history, episode.begin_ns) + ": " + what;
      if (excuse.empty()) {
        anomalies.add(why, {});
      } else {
        doubt = why + ". But " + excuse;
      }
    };
    const auto starved = [&](std::uint64_t from_ns, std::uint64_t ms, std::uint64_t bound_ms) {
      return why_starved(history, from_ns, from_ns + ms * kNsPerMs, ms - bound_ms);
    };
    if (!episode.ended) {
      doubt = "the run ended during " + episode.fault + " of " + episode.targets;
      continue;
    }
    // Without a majority, nothing may reach the disk or the link that the fault has broken.
    if (episode.proofs.empty() && !episode.skipped && !episode.overlaps)
      fail("ineffective fault: ", "the member shows no sign of it",
           why_starved(history, episode.begin_ns, episode.end_ns, UINT64_MAX));
    const std::uint64_t bound_ms = episode.bound_ms * scale;
    const std::uint64_t recovery_bound_ms = episode.recovery_bound_ms * scale;
    if (bound_ms != 0 && episode.longest_ms > bound_ms) {
      fail("late failover: ", "writes paused for " + pause_of(episode, scale),
           starved(episode.longest_from_ns, episode.longest_ms, bound_ms));
    } else if (recovery_bound_ms != 0 && episode.recovery_ms > recovery_bound_ms) {
      fail("late recovery: ",
           "no write succeeded for " + span_text(episode.recovery_ms) + " after its end (limit " +
               span_text(recovery_bound_ms) + ")",
           episode.is_bound_assumed
               ? "your store may need that long; say how long with --bound-ms"
               : starved(episode.end_ns, episode.recovery_ms, recovery_bound_ms));
    }
  }
  if (const auto note = std::ranges::find(history.notes, "skipped", &Event::f);
      note != history.notes.end())
    doubt = "a fault could not be injected: " + text(note->value, "fault") + ": " +
            text(note->value, "text");
  if (!doubt.empty()) return anomalies.or_else(Verdict::kUnknown, doubt, episodes.size());
  if (episodes.empty()) return anomalies.or_else(Verdict::kEmpty, "there was no fault");
  const Episode& longest = *std::ranges::max_element(episodes, {}, &Episode::longest_ms);
  const Episode& limited = *std::ranges::max_element(episodes, {}, [](const Episode& each) {
    return std::pair(each.bound_ms != 0, each.longest_ms);
  });
  std::string why =
      count_of(episodes.size(), "fault") + "; longest write pause " + pause_of(limited, scale);
  if (longest.longest_ms > limited.longest_ms)
    why += ", and under " + longest.fault + " " + pause_of(longest, scale);
  return anomalies.or_else(Verdict::kValid, why, episodes.size());
}

}  // namespace jepsen

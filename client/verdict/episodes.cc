#include "client/verdict/episodes.h"

#include <algorithm>
#include <map>
#include <utility>

#include "base/natural_order.h"
#include "base/wire_names.h"

namespace client {
namespace {

/// A condition in the journal of one member.
struct Finding {
  JournalEvent began;
  std::uint64_t ended_ms = 0;  // 0: it is ongoing
  /// The member's process ended first. Nobody knows for how long the condition stood after that.
  bool lost = false;
  /// It ended because the member heard too few others to judge them any longer.
  bool unjudged = false;
};

/// A member notices that it is isolated within this time after it has ceased to judge others.
constexpr std::uint64_t kNoticesMs = 1000;

bool is_isolation(const Finding& finding) {
  return finding.began.condition.kind == base::kind::kIsolated &&
         finding.began.condition.member == finding.began.by;
}

/// Marks the findings about others that ended while their member was isolated.
void mark_unjudged(std::vector<Finding>& all) {
  for (const Finding& isolation : all) {
    if (!is_isolation(isolation)) continue;
    for (Finding& each : all) {
      const health::ConditionKey& key = each.began.condition;
      const bool is_about_others = key.member != each.began.by || !key.other.empty();
      each.unjudged |= each.began.by == isolation.began.by && is_about_others && !each.lost &&
                       each.began.at_ms <= isolation.began.at_ms &&
                       each.ended_ms + kNoticesMs >= isolation.began.at_ms &&
                       (isolation.ended_ms == 0 || each.ended_ms < isolation.ended_ms);
    }
  }
}

/// When a condition ended, by the clock that its beginning was written down with. The clock may
/// have been set right in between.
std::uint64_t end_of(const JournalEvent& began, const JournalEvent& ended) {
  const bool told = began.ran_ms != 0 && ended.ran_ms > began.ran_ms;
  return told ? began.at_ms + (ended.ran_ms - began.ran_ms) : ended.at_ms;
}

/// Each end belongs to the beginning before it in the same journal. Other journals do not help,
/// since each member ends only what it has found itself. A process that has begun anew knows
/// nothing of what it found before.
std::vector<Finding> findings_of(const std::vector<JournalEvent>& events) {
  std::vector<Finding> all;
  std::map<std::string, std::vector<std::size_t>> open;  // the findings of each member that stand
  for (const JournalEvent& event : events) {
    std::vector<std::size_t>& own = open[event.by];
    if (event.what == base::event::kCondition) {
      own.push_back(all.size());
      all.push_back({event});
    } else if (event.what == base::event::kConditionEnded || event.what == base::event::kStarted) {
      const bool lost = event.what == base::event::kStarted;
      std::erase_if(own, [&](std::size_t at) {
        const bool ends = lost || all[at].began.condition == event.condition;
        if (ends) {
          all[at].ended_ms = end_of(all[at].began, event);
          all[at].lost = lost;
        }
        return ends;
      });
    }
  }
  mark_unjudged(all);
  return all;
}

/// Collects the findings of one episode.
class EpisodeBuilder {
 public:
  explicit EpisodeBuilder(const Finding& first) : episode_{first.began} { add(first); }

  /// Whether a finding of the same kind and members belongs to it. Requires: it began no earlier.
  bool takes(const Finding& finding) const {
    const JournalEvent& began = finding.began;
    if (began.condition.stage != episode_.began.condition.stage) return false;
    return is_ongoing_ || began.at_ms <= last_ms_ ||
           began.at_ms < episode_.began.at_ms + kSameEventMs;
  }
  void add(const Finding& finding) {
    if (std::ranges::count(episode_.found_by, finding.began.by) == 0)
      episode_.found_by.push_back(finding.began.by);
    is_ongoing_ |= finding.ended_ms == 0;
    last_ms_ = std::max(last_ms_, finding.ended_ms);
    std::uint64_t& end_ms = finding.unjudged ? unjudged_ms_ : ended_ms_;
    if (!finding.lost) end_ms = std::max(end_ms, finding.ended_ms);
  }
  Episode finish() && {
    if (unjudged_ms_ > ended_ms_) ended_ms_ = 0;
    if (!is_ongoing_) episode_.ended_ms = std::max(ended_ms_, episode_.began.at_ms);
    std::sort(episode_.found_by.begin(), episode_.found_by.end(), base::NaturalOrder());
    return std::move(episode_);
  }

 private:
  Episode episode_;
  bool is_ongoing_ = false;
  std::uint64_t last_ms_ = 0;      // when the last finding ended, or was lost
  std::uint64_t ended_ms_ = 0;     // when the last one ended that was neither lost nor unjudged
  std::uint64_t unjudged_ms_ = 0;  // when the last unjudged one ended
};

}  // namespace

std::vector<Episode> episodes_of(const std::vector<JournalEvent>& events) {
  std::vector<Finding> findings = findings_of(events);
  std::ranges::stable_sort(findings, {}, [](const Finding& each) { return each.began.at_ms; });
  std::vector<EpisodeBuilder> builders;
  std::map<health::ConditionKey, std::vector<std::size_t>> places;  // by a key without its stage
  for (const Finding& each : findings) {
    health::ConditionKey key = each.began.condition;
    key.stage.clear();
    std::vector<std::size_t>& alike = places[key];
    const auto same = std::find_if(alike.rbegin(), alike.rend(),
                                   [&](std::size_t at) { return builders[at].takes(each); });
    if (same != alike.rend()) {
      builders[*same].add(each);
    } else {
      alike.push_back(builders.size());
      builders.emplace_back(each);
    }
  }
  std::vector<Episode> episodes;
  episodes.reserve(builders.size());
  for (EpisodeBuilder& each : builders) episodes.push_back(std::move(each).finish());
  return episodes;
}

}  // namespace client

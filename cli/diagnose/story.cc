#include "cli/diagnose/story.h"

#include <algorithm>
#include <ctime>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "base/duration.h"
#include "base/natural_order.h"
#include "base/text.h"
#include "base/wire_names.h"
#include "cli/command/print.h"

namespace client::ctl {
namespace {

using nlohmann::ordered_json;
using Event = JournalEvent;

/// The names of all members that any answer knows, by id.
std::map<std::string, std::string> names_by_id(const std::vector<HealthAnswer>& answers) {
  std::map<std::string, std::string> names;
  for (const HealthAnswer& answer : answers) {
    const auto known = answer.document.find("names");
    if (known == answer.document.end()) continue;
    for (const auto& [id, name] : known->items()) {
      if (name != id) names[id] = name.get<std::string>();
    }
  }
  return names;
}

/// A member writes the id of another one into its journal while it does not know the name yet.
std::string with_names(std::string text, const std::map<std::string, std::string>& names) {
  for (const auto& [id, name] : names) {
    for (auto at = text.find(id); at != std::string::npos; at = text.find(id, at + name.size()))
      text.replace(at, id.size(), name);
  }
  return text;
}

/// Who led in one term, and how that began and ended. Events belong together if they have the same
/// term. Their times do not help: the members' clocks may differ, and journals may have gaps.
struct Reign {
  std::string leader;
  std::optional<Event> began;         // when the leader became leader, from its own journal
  std::map<std::string, Event> told;  // when each other member first heard of this leader
  std::optional<Event> stood;         // when the leader became a candidate
  std::optional<Event> gave_up;       // when the leader gave up, from its own journal
  std::string heir;                   // the member that the leader asked to lead next
  std::vector<std::string> withdrew;  // the members that withdrew their support
  bool process_ended = false;         // the leader's process ended while it led
};

class Leaders {
 public:
  explicit Leaders(const std::vector<HealthAnswer>& answers) {
    // The members that say that they lead, and the term.
    std::map<std::string, std::uint64_t> leading;
    std::map<std::pair<std::string, std::uint64_t>, Event> stood;
    for (const Event& event : events_of(answers)) {
      if (event.what == base::event::kStarted) {
        const auto led = leading.find(event.by);
        if (led != leading.end()) reigns_[led->second].process_ended = true;
        leading.erase(event.by);
      } else if (event.what == base::event::kBecameCandidate) {
        terms_.insert(event.term);
        stood.emplace(std::pair(event.by, event.term), event);
      } else {
        take(event, leading);
      }
    }
    for (auto& [term, reign] : reigns_) {
      const auto own = stood.find({reign.leader, term});
      if (own != stood.end()) reign.stood = own->second;
    }
    for (const HealthAnswer& answer : answers) {
      if (answer.document.contains("member")) {
        members_.insert(answer.document.value("member", ""));
      }
      if (answer.document.contains("rows")) note_clock(answer.document["rows"]);
    }
  }

  std::vector<Happening> changes() const {
    std::vector<Happening> changes;
    for (auto at = reigns_.begin(); at != reigns_.end(); ++at) {
      const auto& [term, reign] = *at;
      const auto began_ms = beginning_of(reign);
      if (!began_ms) continue;
      Happening change;
      change.kind = Happening::Kind::kLeaderChange;
      change.at_ms = *began_ms;
      change.member = reign.leader;
      change.term = term;
      change.text = "leads in term " + std::to_string(term);
      if (at != reigns_.begin()) {
        const auto before = std::prev(at);
        if (knows_terms_between(before->first, term)) {
          explain(before->second, reign, change);
        } else {
          change.text += ". Who led before is not known";
        }
      }
      add_gap(reign, change);
      changes.push_back(std::move(change));
    }
    if (!reigns_.empty()) {
      if (auto end = end_without_successor(reigns_.rbegin()->second)) changes.push_back(*end);
    }
    return changes;
  }

  /// When the cluster got its very first leader. 0: the journals do not reach back so far.
  std::uint64_t founded_ms() const {
    if (reigns_.empty() || !knows_terms_between(0, reigns_.begin()->first)) return 0;
    return beginning_of(reigns_.begin()->second).value_or(0);
  }

 private:
  static std::optional<Happening> end_without_successor(const Reign& last) {
    if (!last.gave_up) return std::nullopt;
    Happening end;
    end.at_ms = last.gave_up->at_ms;
    end.member = last.leader;
    end.text = "gave up: " + last.gave_up->reason + ". No later leader is known";
    return end;
  }
  void take(const Event& event, std::map<std::string, std::uint64_t>& leading) {
    if (event.what == base::event::kBecameLeader) {
      Reign& reign = reign_of(event.term, event.by);
      reign.began = event;
      leading[event.by] = event.term;
    } else if (event.what == base::event::kLeaderChanged && !event.peer.empty()) {
      reign_of(event.term, event.peer).told.emplace(event.by, event);
    } else if (event.what == base::event::kSteppedDown) {
      reign_of(event.term, event.by).gave_up = event;
      leading.erase(event.by);
    } else if (event.what == base::event::kHandedOver) {
      reign_of(event.term, event.by).heir = event.peer;
    } else if (event.what == base::event::kSupportWithdrawn) {
      reign_of(event.term, event.peer).withdrew.push_back(event.by);
    }
  }
  Reign& reign_of(std::uint64_t term, const std::string& leader) {
    terms_.insert(term);
    Reign& reign = reigns_[term];
    reign.leader = leader;
    return reign;
  }
  void note_clock(const ordered_json& rows) {
    for (const auto& row : rows) {
      const bool right =
          row.value("clock", "") == "agreed" && row.value("clock_off_ms", std::int64_t{0}) == 0;
      if (right) right_clocks_.insert(row.value("observer", ""));
    }
  }

  /// When the leader began to lead. If its own journal does not say so, two other members must have
  /// heard of it at about the same time. A single one may have heard of it late, after a restart.
  static std::optional<std::uint64_t> beginning_of(const Reign& reign) {
    if (reign.began) return reign.began->at_ms;
    std::vector<std::uint64_t> times;
    for (const auto& [by, event] : reign.told) times.push_back(event.at_ms);
    std::sort(times.begin(), times.end());
    if (times.size() < 2 || times[1] > times[0] + kSameEventMs) return std::nullopt;
    return times[0];
  }
  /// Whether the journals mention every term between these two. If they do not, somebody else may
  /// have led in a missing one.
  bool knows_terms_between(std::uint64_t before, std::uint64_t term) const {
    const auto known = std::distance(terms_.upper_bound(before), terms_.lower_bound(term));
    return static_cast<std::uint64_t>(known) == term - before - 1;
  }

  void explain(const Reign& before, const Reign& now, Happening& change) const {
    const std::string& old = before.leader;
    const bool asked = now.stood && !now.stood->reason.empty();
    change.text += old == now.leader ? ", again" : ", instead of " + old;
    if (before.gave_up) {
      change.text += ". " + old + " gave up: " + before.gave_up->reason;
      if (before.heir == now.leader) change.text += "; " + old + " chose " + now.leader;
      change.took_ms = without_leader_ms(*before.gave_up, now, asked);
    } else if (before.process_ended) {
      change.text += ". The process of " + old + " had ended";
    } else {
      if (asked) change.text += ". " + old + " chose " + now.leader;
      if (!asked && now.stood && before.withdrew.empty()) {
        change.text += ". " + now.leader + " heard nothing more from " + old;
      }
      change.text += ". Why " + old + " stopped leading is not known";
      if (!members_.contains(old)) change.text += ": it does not answer";
    }
    if (!before.withdrew.empty()) {
      change.text += "; support withdrawn by " + base::list_of_names(before.withdrew);
    }
  }

  /// A leader that has died, or stood still, has not written down when it stopped. Its last entry
  /// tells that within a second, even if all members were down meanwhile.
  void add_gap(const Reign& now, Happening& change) const {
    const std::uint64_t last_ms = now.began ? now.began->last_entry_ms : 0;
    const bool asked = now.stood && !now.stood->reason.empty();
    const bool goes_by_entry =
        last_ms != 0 && last_ms <= change.at_ms && right_clocks_.contains(now.leader) &&
        (!change.took_ms || (!asked && change.at_ms - last_ms > *change.took_ms + kSameEventMs));
    if (goes_by_entry) change.took_ms = change.at_ms - last_ms;
    if (!change.took_ms) return;
    change.text += ". Nobody led for " + std::to_string(*change.took_ms) + " ms" +
                   (goes_by_entry ? ", counted from the last entry of the log" : "");
  }

  /// For how long nobody led. To compare the times of two members, both clocks must be right. But
  /// if the old leader asked the new one to lead, the new leader's clock is enough: it became a
  /// candidate when the old one gave up.
  std::optional<std::uint64_t> without_leader_ms(const Event& gave_up, const Reign& now,
                                                 bool asked) const {
    if (!now.began) return std::nullopt;
    const bool comparable =
        right_clocks_.contains(gave_up.by) && right_clocks_.contains(now.leader);
    if (!asked && !comparable) return std::nullopt;
    const std::uint64_t from_ms = asked ? now.stood->at_ms : gave_up.at_ms;
    // An old leader that was cut off may give up only after the new one was elected.
    if (from_ms > now.began->at_ms) return std::nullopt;
    return now.began->at_ms - from_ms;
  }

  std::map<std::uint64_t, Reign> reigns_;  // by term
  std::set<std::uint64_t> terms_;          // the terms that any journal mentions
  std::set<std::string> members_;          // the members that answered
  std::set<std::string> right_clocks_;     // the members whose clocks agree with a majority
};

/// What is neither a condition nor a change of leader. Nothing if the event explains no more than
/// these do.
std::optional<Happening> line_of(const Event& event) {
  Happening happening;
  happening.at_ms = event.at_ms;
  happening.member = event.by;
  if (event.what == base::event::kFaultSet || event.what == base::event::kFaultCleared) {
    happening.kind = Happening::Kind::kFault;
    happening.is_cleared = event.what == base::event::kFaultCleared;
    happening.text = (happening.is_cleared ? "fault cleared: " : "fault injected: ") + event.reason;
  } else if (event.what == base::event::kQuarantined ||
             event.what == base::event::kQuarantineEnded || event.what == base::event::kDiverged ||
             event.what == base::event::kTransferAborted ||
             event.what == base::event::kOverloaded || event.what == base::event::kOverloadEnded) {
    happening.text = event.what + (event.peer.empty() ? "" : " (" + event.peer + ")") +
                     (event.reason.empty() ? "" : ": " + event.reason);
  } else if (event.what == base::event::kLogFileLost ||
             event.what == base::event::kHistoryCompacted) {
    happening.text = event.reason;
  } else if (event.what == base::event::kAutoJoin) {
    happening.text = "--auto-join: " + event.reason;
  } else if (event.what == base::event::kPeerUnreachable) {
    happening.text = "cannot reach " + event.peer + " " + event.reason;
  } else {
    return std::nullopt;
  }
  return happening;
}

/// "2024-05-31" in local time.
std::string day_of(std::uint64_t at_ms) {
  const auto seconds = static_cast<std::time_t>(at_ms / 1000);
  std::tm parts{};
  localtime_r(&seconds, &parts);
  char text[16];
  return {text, std::strftime(text, sizeof text, "%Y-%m-%d", &parts)};
}

}  // namespace

std::string sentence(const Happening& one) {
  if (one.kind != Happening::Kind::kCondition) return one.text;
  std::string text = one.text + " (found by ";
  for (std::size_t i = 0; i < one.sources.size(); ++i)
    text += (i == 0 ? "" : ", ") + one.sources[i];
  if (one.ended_ms == 0) return text + "; ongoing)";
  if (one.ended_ms == one.at_ms) return text + "; duration unknown)";
  const std::uint64_t ms = one.ended_ms - one.at_ms;
  if (ms < 1000 || ms >= 10'000) return text + "; lasted " + base::format_duration(ms) + ")";
  return text + "; lasted " + std::to_string(ms / 1000) + "." + std::to_string(ms / 100 % 10) +
         " s)";
}

std::string time_of(std::uint64_t at_ms) {
  const auto seconds = static_cast<std::time_t>(at_ms / 1000);
  std::tm parts{};
  localtime_r(&seconds, &parts);
  char text[48];
  const std::size_t length = std::strftime(text, sizeof text, "%H:%M:%S", &parts);
  std::snprintf(text + length, sizeof text - length, ".%03u", static_cast<unsigned>(at_ms % 1000));
  char zone[8] = "";
  (void)std::strftime(zone, sizeof zone, "%z", &parts);
  return text + (parts.tm_gmtoff == 0 ? "Z" : std::string(zone).insert(3, ":"));
}

std::vector<JournalEvent> events_of(const std::vector<HealthAnswer>& answers) {
  const std::map<std::string, std::string> names = names_by_id(answers);
  std::vector<Event> events;
  for (const HealthAnswer& answer : answers) {
    if (!answer.document.contains("events")) continue;
    const std::string by = answer.document.value("member", answer.endpoint);
    for (const auto& each : answer.document["events"]) {
      Event& event = events.emplace_back(event_of(each));
      event.by = by;
      for (std::string* text :
           {&event.peer, &event.reason, &event.condition.member, &event.condition.other})
        *text = with_names(*text, names);
    }
  }
  return events;
}

std::vector<Happening> story_of(const std::vector<HealthAnswer>& answers) {
  const std::vector<Event> events = events_of(answers);
  const Leaders leaders(answers);
  const std::uint64_t founded_ms = leaders.founded_ms();
  std::vector<Happening> story;
  for (const auto& [began, found_by, ended_ms] : episodes_of(events)) {
    // The members of each new cluster wait for `holdfast init`.
    const bool was_waiting =
        began.condition.kind == base::kind::kNoMember && ended_ms != 0 && began.at_ms <= founded_ms;
    if (was_waiting) continue;
    story.push_back({Happening::Kind::kCondition, began.at_ms, began.peer, began.reason, found_by,
                     std::nullopt, ended_ms, began.condition});
  }
  for (const Event& event : events) {
    if (auto happening = line_of(event)) story.push_back(std::move(*happening));
  }
  for (Happening& change : leaders.changes()) story.push_back(std::move(change));
  std::stable_sort(story.begin(), story.end(),
                   [](const Happening& a, const Happening& b) { return a.at_ms < b.at_ms; });
  return story;
}

std::string simple_why(const std::vector<Happening>& story) {
  if (story.empty()) return "nothing was decided in the last day\n";
  const bool one_day = day_of(story.front().at_ms) == day_of(story.back().at_ms);
  std::string text, day;
  for (const Happening& one : story) {
    if (!one_day && day != day_of(one.at_ms)) {
      day = day_of(one.at_ms);
      text += day + "\n";
    }
    text += time_of(one.at_ms) + "  " + base::printable(one.member + "  " + sentence(one)) + "\n";
  }
  return text;
}

ordered_json json_of(const std::vector<Happening>& story) {
  static constexpr const char* kKinds[] = {"leader-change", "condition", "fault", "other"};
  ordered_json json = ordered_json::array();
  for (const Happening& one : story) {
    ordered_json each = {{"kind", kKinds[static_cast<std::size_t>(one.kind)]},
                         {"at_ms", one.at_ms},
                         {"member", one.member},
                         {"text", one.text}};
    if (one.took_ms) each["took_ms"] = *one.took_ms;
    if (one.kind == Happening::Kind::kFault) each["cleared"] = one.is_cleared;
    if (one.kind == Happening::Kind::kCondition) {
      each["condition"] = one.condition.kind;
      each["stage"] = one.condition.stage;
      each["found_by"] = one.sources;
      each["ended_ms"] = one.ended_ms;
    }
    json.push_back(std::move(each));
  }
  return json;
}

}  // namespace client::ctl

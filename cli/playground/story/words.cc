#include "cli/playground/story/words.h"

#include <algorithm>
#include <map>
#include <string_view>

#include "base/natural_order.h"
#include "base/wire_names.h"

namespace client::ctl::playground {
namespace {

using Phrases = std::map<std::string_view, std::string_view>;

/// By the names of base/wire_names.h.
const Phrases kFindings = {
    {"stalled", "cannot store writes"},
    {"dead", "is silent"},
    {"unreachable", "does not answer"},
    {"unserved", "serves no clients"},
    {"catching-up", "catches up"},
    {"stopped", "was shut down"},
    {"time-ahead", "leads a store whose time is ahead of the clocks"},
    {"gray", "answers, but does no work"},
    {"slow", "is slow"},
    {"all-slow", "leads slowly, and nobody would do better"},
    {"isolated", "hears too few others"},
    {"partial", "is out of reach for some"},
    {"one-way", "hears members that do not hear it"},
    {"slow-link", "is at the end of a slow connection"},
    {"no-quorum", "hears too few others to decide anything"},
    {"stuck", "stands still"},
    {"full", "has no space left on its disk"},
    {"clock", "has a wrong clock"},
    {"quarantined", "has lost data, and does not count until it is repaired"},
    {"draining", "is shutting down"},
    {"no-member", "is no member of the cluster"},
    {"needs-snapshot", "waits for a snapshot"},
    {"log-failed", "could not write its log"},
    {"no-leader", "has no leader that serves"},
    {"apply-behind", "applies writes late"},
    {"no-agreed-time", "finds no time that most clocks agree on"},
    {"nearly-full", "has nearly used up its quota"},
    {"at-limit", "has reached a limit"},
    {"exposed", "is open to other machines, without TLS"},
    {"certificate", "has a certificate that expires soon"},
    {"suspected", "answers no ping"},
    {"moved", "runs at a new address"},
    {"copied", "has a copy that runs beside it"},
    {"diverged", "has another state than the majority"},
    {"states-differ", "finds that the states differ"},
    {"unheard", "answers clients, but no member hears it"},
    {"split-brain", "leads a second cluster"},
};

/// By act. The members take the place of the percent sign.
const Phrases kDeeds = {
    {"hang-disk", "You made the disk of % hang"},
    {"hang-volume", "You made the volume of % hang"},
    {"kill", "You crashed %"},
    {"pause", "You froze %"},
    {"isolate", "You cut % off from the others"},
    {"cut", "You cut a link of % in one direction"},
    {"slow-disk", "You slowed the disk of %"},
    {"slow-link", "You slowed the network of %"},
    {"narrow-link", "You narrowed the network of %"},
    {"lossy", "You made the network of % lose messages"},
    {"starve", "You left % little CPU"},
    {"stall", "You made % get stuck"},
    {"skew-clock", "You set the clock of % wrong"},
    {"heal", "You healed %"},
    {"restart", "You restarted %"},
    {"resume", "You resumed %"},
};

Entry entry_of_links(const std::vector<Link>& links) {
  std::vector<std::string> names;
  for (const auto& [a, b] : links) names.push_back(a + "–" + b);
  const std::string more = "Nothing passes there, and no member is told.";
  if (names.size() == 1) return {0, Entry::Kind::kFault, "You cut the link " + names[0], more};
  return {0, Entry::Kind::kFault, "You cut " + std::to_string(names.size()) + " links",
          base::list_of_names(names) + ". " + more};
}

std::string deed_of(const lab::Act& act, const std::string& whom) {
  const auto phrase = kDeeds.find(act.name);
  if (phrase == kDeeds.end()) return in_quotes(act.name) + " was done to " + whom + ": " + act.what;
  return std::string(phrase->second).replace(phrase->second.find('%'), 1, whom);
}

}  // namespace

nlohmann::ordered_json entry_json(const Entry& entry) {
  static constexpr const char* kKinds[] = {"fault", "found", "step", "good"};
  nlohmann::ordered_json json = {
      {"at_ms", entry.at_ms}, {"kind", kKinds[static_cast<std::size_t>(entry.kind)]},
      {"text", entry.text},   {"more", entry.more},
      {"what", entry.what},   {"begins", entry.begins}};
  if (entry.took_ms) json["took_ms"] = *entry.took_ms;
  return json;
}

Entry entry_of(const Happening& happening) {
  Entry entry{happening.at_ms, Entry::Kind::kStep, happening.member, sentence(happening)};
  if (happening.kind == Happening::Kind::kCondition) {
    entry.kind = Entry::Kind::kFound;
    entry.text += " " + finding_of(happening.condition.kind, happening.condition.stage);
  } else if (happening.kind == Happening::Kind::kLeaderChange) {
    const std::size_t end = entry.more.find(". ");
    entry.kind = Entry::Kind::kGood;
    entry.text += " " + entry.more.substr(0, end);
    entry.more = end == std::string::npos ? "" : entry.more.substr(end + 2);
  } else if (happening.kind == Happening::Kind::kFault && !happening.is_cleared) {
    entry.kind = Entry::Kind::kFault;
  }
  return entry;
}

Entry entry_of(const lab::Order& order, const std::vector<std::string>& names,
               const std::string& leader) {
  if (const auto links = links_cut_by(order, names); !links.empty()) return entry_of_links(links);
  const lab::Aim aim = lab::aim(order, names, "").value();
  std::vector<std::string> victims;
  for (const std::size_t i : aim.victims) victims.push_back(names[i]);
  const bool is_all = victims.size() == names.size() && order.act->ends_others();
  const std::string everybody = order.act->is("heal") ? "everything" : "all members";
  Entry entry{0, Entry::Kind::kGood,
              deed_of(*order.act, is_all ? everybody : base::list_of_names(victims)),
              "Whoever missed writes gets them now."};
  if (order.act->ends_others()) return entry;
  entry.kind = Entry::Kind::kFault;
  if (std::ranges::count(victims, leader) > 0) {
    entry.more = leader + " was the leader.";
  } else {
    entry.more =
        (victims.size() == 1 ? victims[0] + " was not" : "None of them was") + " the leader.";
  }
  if (order.said.size() > 1) entry.more += " The step was " + in_quotes(order.text()) + ".";
  return entry;
}

std::string finding_of(const std::string& kind, const std::string& stage) {
  if (kind == base::kind::kStalled && stage == "apply") return "applies no writes";
  const auto phrase = kFindings.find(kind);
  // A newer member may know more of them.
  return phrase == kFindings.end() ? "has the condition " + in_quotes(kind)
                                   : std::string(phrase->second);
}

std::string in_words(std::uint64_t ms) {
  if (ms < 1000) return std::to_string(ms) + " ms";
  const std::uint64_t tenths = (ms + 50) / 100;
  return std::to_string(tenths / 10) + "." + std::to_string(tenths % 10) + " s";
}

std::string in_quotes(const std::string& words) {
  return words.empty() ? "" : "“" + words + "”";
}

std::vector<Link> links_cut_by(const lab::Order& order, const std::vector<std::string>& names) {
  const bool is_cut = order.act->is("cut") && order.value("--one-way").empty();
  if (!is_cut && !order.act->is("partition")) return {};
  const lab::Aim aim = lab::aim(order, names, "").value();
  const auto cuts = [&](std::size_t a, std::size_t b) {
    if (!is_cut) return aim.group_of[a] != aim.group_of[b];
    return std::ranges::count(aim.victims, a) > 0 && (aim.other == "all" || aim.other == names[b]);
  };
  std::vector<Link> links;
  for (std::size_t a = 0; a < names.size(); ++a)
    for (std::size_t b = a + 1; b < names.size(); ++b)
      if (cuts(a, b) || cuts(b, a)) links.emplace_back(names[a], names[b]);
  return links;
}

}  // namespace client::ctl::playground

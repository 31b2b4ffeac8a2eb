#include "jepsen/check/kinds.h"

#include <algorithm>
#include <sstream>

#include "base/suggestion.h"
#include "base/text.h"

namespace jepsen {
namespace {

struct KindOfAnomaly {
  std::string_view name;
  std::string_view noun = "";  // with % in place of the plural's s; empty: the name, and an s
};

constexpr KindOfAnomaly kKinds[] = {
    {"lost write"},
    {"divergence"},
    {"lost update"},
    {"garbage read"},
    {"garbage", "garbage element%"},
    {"aborted read"},
    {"future read"},
    {"duplicate write"},
    {"unexpected write"},
    {"duplicate element"},
    {"duplicate", "duplicate% in lists"},
    {"mutual exclusion violated", "time% mutual exclusion violated"},
    {"stale token"},
    {"fencing violated", "time% fencing violated"},
    {"lock without a lease", "lock% without a lease"},
    {"lost lock"},
    {"early expiry", "case% of early expiry"},
    {"incompatible order", "read% of an incompatible order"},
    {"internal", "internal error% of transactions"},
    {"G0", "G0 cycle%"},
    {"G1a", "G1a read%"},
    {"G1b", "G1b read%"},
    {"G1c", "G1c cycle%"},
    {"G-single", "G-single cycle%"},
    {"G-nonadjacent", "G-nonadjacent cycle%"},
    {"long fork"},
    {"G2", "G2 cycle%"},
    {"G0-realtime", "G0-realtime cycle%"},
    {"G1c-realtime", "G1c-realtime cycle%"},
    {kStaleRead},
    {"G-single-realtime", "G-single-realtime cycle%"},
    {"G-nonadjacent-realtime", "G-nonadjacent-realtime cycle%"},
    {"G2-realtime", "G2-realtime cycle%"},
    {"duplicate revision"},
    {"wrong revision"},
    {kRealTimeViolation},
    {"inconsistent read"},
    {"revision gap"},
    {"not serializable", "call% not serializable"},
    {kNotLinearizable, "call% not linearizable"},
    {"lost event"},
    {"lost delete"},
    {"wrong event"},
    {"reordered event"},
    {"event before the start", "event% before the start"},
    {"premature progress", "notice% of premature progress"},
    {"backward progress", "notice% of backward progress"},
    {"deadlock"},
    {"missed expiry", "case% of missed expiry"},
    {""},
    {"late failover"},
    {"late recovery", "case% of late recovery"},
    {"ineffective fault"},
};

const KindOfAnomaly* find_kind(std::string_view name) {
  const auto* found = std::ranges::find(kKinds, name, &KindOfAnomaly::name);
  return found != std::end(kKinds) ? found : find_kind("");
}

std::string noun_of(const KindOfAnomaly& kind, bool is_plural) {
  std::string noun = kind.noun.empty() ? std::string(kind.name) + "%" : std::string(kind.noun);
  return noun.replace(noun.find('%'), 1, is_plural ? "s" : "");
}

/// Without regard to case, and with a space for each dash or underscore.
std::string loosely(std::string_view text) {
  std::string words = base::lower_case(std::string(text)), joined;
  std::ranges::replace_if(
      words, [](char each) { return each == '-' || each == '_'; }, ' ');
  std::istringstream stream(words);
  for (std::string word; stream >> word;)
    if (word != "item") joined += (joined.empty() ? "" : " ") + word;
  return joined;
}

}  // namespace

std::size_t rank_of(std::string_view kind) {
  return static_cast<std::size_t>(find_kind(kind) - kKinds);
}

std::string count_of_kind(std::uint64_t count, std::string_view kind) {
  const KindOfAnomaly& found = *find_kind(kind);
  return found.name.empty() ? "" : std::to_string(count) + " " + noun_of(found, count != 1);
}

std::vector<std::string> names_of_kinds() {
  std::vector<std::string> names;
  for (const KindOfAnomaly& each : kKinds)
    if (!each.name.empty()) names.emplace_back(each.name);
  return names;
}

base::Result<std::vector<std::string>> parse_kinds(const std::string& list) {
  const std::vector<std::string> names = names_of_kinds();
  std::vector<std::string> kinds;
  std::istringstream stream(list);
  for (std::string typed; std::getline(stream, typed, ',');) {
    const std::string wanted = loosely(typed);
    if (wanted.empty()) continue;
    const auto found = std::ranges::find_if(names, [&](const std::string& name) {
      return wanted == loosely(name) || wanted == loosely(noun_of(*find_kind(name), false)) ||
             wanted == loosely(noun_of(*find_kind(name), true));
    });
    if (found == names.end()) {
      const std::string meant = base::closest(typed, names);
      return base::Status(base::Code::kInvalidArgument,
                          "there is no anomaly \"" + typed + "\"; " +
                              (meant.empty() ? "" : "did you mean `" + meant + "`? ") +
                              "`holdfast-jepsen list` names them");
    }
    kinds.push_back(*found);
  }
  return kinds;
}

bool is_among(std::string_view kind, const std::vector<std::string>& allowed) {
  return std::ranges::any_of(allowed, [kind](const std::string& each) {
    return kind == each || kind == each + "-realtime";
  });
}

}  // namespace jepsen

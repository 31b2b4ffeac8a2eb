#include "tests/explore/bounds.h"

#include <algorithm>
#include <charconv>
#include <map>
#include <sstream>

namespace explore {
namespace {

constexpr std::array<std::string_view, kKinds> kNames = {
    "propose",  "read",   "crash",    "lose",    "lie",    "slow",    "compact",
    "transfer", "resign", "withdraw", "add",     "remove", "replace", "voters",
    "deliver",  "tick",   "timeout",  "persist", "install"};
/// The id of a read has three bits for the reads that are left.
constexpr std::uint32_t kMaxBudget = 7;

base::Status wrong_bounds(const std::string& why) {
  return {base::Code::kInvalidArgument, why};
}

}  // namespace

std::string_view name_of(Kind kind) {
  return kNames.at(static_cast<std::size_t>(kind));
}

base::Result<Bounds> parse_bounds(const std::string& words) {
  Bounds bounds;
  const std::map<std::string, std::uint32_t*> fields = {
      {"members", &bounds.members}, {"spares", &bounds.spares}, {"twin", &bounds.twin},
      {"cold", &bounds.cold},       {"terms", &bounds.terms},   {"repeats", &bounds.repeats},
      {"states", &bounds.states}};
  std::istringstream all(words);
  for (std::string word; all >> word;) {
    const std::string name = word.substr(0, word.find('='));
    const char* end = word.data() + word.size();
    std::uint32_t number = 0;
    const auto read =
        std::from_chars(std::min<const char*>(&word[name.size()] + 1, end), end, number);
    if (read.ec != std::errc() || read.ptr != end)
      return wrong_bounds(word + " is not NAME=NUMBER");
    const auto kind = static_cast<Kind>(std::ranges::find(kNames, name) - kNames.begin());
    if (fields.contains(name)) {
      *fields.at(name) = number;
    } else if (!has_budget(kind)) {
      return wrong_bounds("there is no bound " + name);
    } else if (number > kMaxBudget) {
      return wrong_bounds(name + " is at most " + std::to_string(kMaxBudget));
    } else {
      bounds.budget[kind] = static_cast<std::uint8_t>(number);
    }
  }
  if (bounds.members == 0 ||
      std::max({bounds.members, bounds.spares, bounds.slots()}) > Bounds::kMaxSlots)
    return wrong_bounds("members, spares and a twin must be 1 to 6 processes");
  if (bounds.twin > bounds.members) return wrong_bounds("twin must be the id of a member");
  if (bounds.terms == 0 || bounds.terms > Bounds::kMaxTerms) return wrong_bounds("terms is 1 to 7");
  if (bounds.repeats == 0 || bounds.states == 0)
    return wrong_bounds("repeats and states are at least 1");
  return bounds;
}

}  // namespace explore

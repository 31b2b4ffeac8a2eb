// The entries of the page's story, and the words in which they tell orders and findings. Pure.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cli/diagnose/story.h"
#include "lab/act.h"

namespace client::ctl::playground {

struct Entry {
  enum class Kind : std::uint8_t { kFault, kFound, kStep, kGood };
  std::uint64_t at_ms = 0;
  Kind kind = Kind::kStep;
  std::string text, more = {};
  std::string what = {};  // "order" (no load), or the name of an event of the journals
  std::optional<std::uint64_t> took_ms = {};  // of an election: how long nobody led
  bool begins = false;                        // an incident: all was well before it
};

/// The fields under their names. `kind` is "fault", "found", "step" or "good".
nlohmann::ordered_json entry_json(const Entry& entry);
/// A line of `holdfast why`.
Entry entry_of(const Happening& happening);
/// An order that breaks or heals, with names in the place of roles. `leader` may be empty.
Entry entry_of(const lab::Order& order, const std::vector<std::string>& names,
               const std::string& leader);

/// The rest of a sentence about a member that has this condition: "cannot store writes".
std::string finding_of(const std::string& kind, const std::string& stage);
/// "369 ms" or "1.2 s".
std::string in_words(std::uint64_t ms);
std::string in_quotes(const std::string& words);

using Link = std::pair<std::string, std::string>;
/// The links that `cut` or `partition` cuts in both directions. Empty for other orders.
std::vector<Link> links_cut_by(const lab::Order& order, const std::vector<std::string>& names);

}  // namespace client::ctl::playground

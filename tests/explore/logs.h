// Every entry that any leader has made in a search. By its chain hash, an entry names the whole log
// up to it. So the entries form a tree, and a log or a state is one small number, its *tip*.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <limits>
#include <memory>
#include <unordered_map>
#include <vector>

#include "base/check.h"
#include "raft/entry.h"

namespace explore {

using Tip = std::uint16_t;  // zero is the empty log

class Logs {
 public:
  /// Returns the tip of the entry. Requires: the entry before it is known.
  Tip learn(const raft::EntryPtr& entry) {
    const auto [at, is_new] = tips_.try_emplace(entry->hash.value, static_cast<Tip>(all_.size()));
    if (!is_new) return at->second;
    CHECK(all_.size() < std::numeric_limits<Tip>::max(), "the bounds allow too many logs");
    Tip before = 0;
    while (raft::chain_hash(all_.at(before).entry->hash, *entry) != entry->hash) ++before;
    const raft::Configuration* in_force = all_[before].configuration;
    if (entry->kind == raft::EntryKind::kConfiguration)
      in_force = &configuration(number_of(raft::decode_configuration(entry->payload).value()));
    all_.push_back({entry, before, in_force});
    return at->second;
  }

  Tip tip(raft::ChainHash hash) const { return hash.value == 0 ? 0 : tips_.at(hash.value); }
  const raft::EntryPtr& entry(Tip tip) const { return all_[tip].entry; }
  Tip before(Tip tip) const { return all_[tip].before; }
  std::uint64_t index(Tip tip) const { return entry(tip)->index.value; }
  /// The newest configuration in this log. Null: it has none.
  const raft::Configuration* configuration_in(Tip tip) const { return all_[tip].configuration; }
  /// This log, cut back to at most `last` entries.
  Tip prefix(Tip tip, std::uint64_t last) const {
    while (index(tip) > last) tip = before(tip);
    return tip;
  }
  /// Whether `log` begins with all of `part`.
  bool holds(Tip log, Tip part) const { return prefix(log, index(part)) == part; }

  /// Configurations get numbers, too.
  std::size_t number_of(const raft::Configuration& wanted) {
    const auto number = std::ranges::find(configurations_, wanted) - configurations_.begin();
    if (number == std::ssize(configurations_)) configurations_.push_back(wanted);
    return static_cast<std::size_t>(number);
  }
  const raft::Configuration& configuration(std::size_t number) const {
    return configurations_[number];
  }

 private:
  struct Known {
    raft::EntryPtr entry;
    Tip before = 0;
    const raft::Configuration* configuration = nullptr;
  };

  std::vector<Known> all_{{std::make_shared<raft::Entry>()}};
  std::unordered_map<std::uint64_t, Tip> tips_;  // by chain hash
  std::deque<raft::Configuration> configurations_;
};

}  // namespace explore

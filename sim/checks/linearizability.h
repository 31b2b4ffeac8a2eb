// Checks whether the history of one key is linearizable, with the search of jepsen/check/search.h.
// It looks at values only and ignores revisions, so it can find what revision_check.h misses if
// revisions are wrong. Runs on any thread.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "sim/world/history.h"

namespace sim {

/// One operation on one key. Values are numbers here, and 0 means that the key is absent.
struct RegisterCall {
  enum class Kind : std::uint8_t { kRead, kWrite, kCas, kFailedCas };
  Kind kind = Kind::kRead;
  std::uint32_t expected = 0;  // kCas, kFailedCas
  std::uint32_t value = 0;     // what was read, written, or seen by a failed kCas
  /// kWrite: the value before, if the reply named it.
  std::optional<std::uint32_t> previous{};
  Time invoked = 0;
  Time returned = kOpen;   // kOpen: it may take effect at any later time, or never
  std::size_t origin = 0;  // its place in the history
};

enum class Linearizable : std::uint8_t { kYes, kNo, kUndecided };

/// Returns kUndecided if the search would look at more than `max_states` states.
Linearizable check_register(std::vector<RegisterCall> calls, std::size_t max_states = 1'000'000);

/// The calls on one key. `happened` tells of each operation without an answer whether it ever took
/// effect. If not, it is left out; this must be known for sure.
std::vector<RegisterCall> calls_on(const History& history, const std::string& key,
                                   const std::vector<bool>& happened);
/// The same, but looks only at the operations at `places`, which must be all that touch the key.
std::vector<RegisterCall> calls_on(const History& history, const std::string& key,
                                   const std::vector<bool>& happened,
                                   const std::vector<std::size_t>& places);
/// For each key the places of the operations that touch it, including ranges over it. Keys that
/// appear only in ranges are left out.
std::map<std::string, std::vector<std::size_t>> places_of_keys(const History& history);

}  // namespace sim

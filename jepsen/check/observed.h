// Whether the calls of a history have observed anything, so that a checker could refute it. Pure;
// any thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "jepsen/history/history.h"

namespace jepsen {

struct Observed {
  /// A call that has ended could have shown the effect of a write that was acknowledged or seen: by
  /// what it read or compared, by taking or releasing a lock, or by its revision.
  bool anything = false;
  std::size_t written_keys = 0;
  std::size_t unobserved_keys = 0;             // of these
  std::uint64_t first_effect_ns = UINT64_MAX;  // when the first such write or acquire ended
  /// When the last call began that has read or compared what another one may have written.
  std::optional<std::uint64_t> last_read_ns{};
  std::optional<std::uint64_t> last_holder_ns{};      // likewise, that has got or released a lock
  std::optional<std::uint64_t> last_contention_ns{};  // likewise, that has met a held lock
  /// For each key: its first_effect_ns and its last_read_ns.
  std::vector<std::pair<std::uint64_t, std::uint64_t>> spans_ns{};
};

/// `counts_nil`: History::nil_reads will
/// be checked. Requires: resolve_unknown() has not changed the history yet.
Observed find_observed(const History& history, std::int64_t initial, bool counts_nil);

/// What to look at if nothing was observed.
std::string advice_on_empty(const History& history, const Observed& observed, bool counts_nil);

/// A line for each `f`, such as "read: 7 ok, 1 fail, 0 info".
std::vector<std::string> describe_tallies(const History& history);

}  // namespace jepsen

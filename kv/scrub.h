// Scrubbing: computes digests of the state, so that the members can compare them and find a state
// that has diverged. Members that have applied the same entries have the same digests, as long as
// their versions store rows in the same layout. The disk thread runs it, on a frozen state.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>

#include "base/status.h"
#include "kv/state_machine.h"

namespace kv {

/// The state is divided into ranges with a digest each, which tells roughly where states differ.
/// There are 16 ranges of keys, by the upper four bits of the first byte. Then come history,
/// versions, sessions together with users and roles, and leases.
inline constexpr std::size_t kScrubRanges = 20;
using ScrubDigests = std::array<std::uint64_t, kScrubRanges>;
/// The name of a range for people, such as "keys 60..6f" or "history".
std::string name_of_scrub_range(std::size_t range);

/// Reads one frozen state to its end, in slices.
/// Invariant: rows that may differ between healthy members are not part of any digest. These are
/// the compacted history, which each member removes when it has time, and the rows of kMeta except
/// those of users and roles. Of the position, only the running digest counts: it is part of the
/// history's digest. From kScrubSkipsTexts on, the texts of stored refusals do not count either.
/// A compacted event counts all the same, with its key, while that key refers to it.
class ScrubReading {
 public:
  explicit ScrubReading(StateSnapshot frozen) : frozen_(std::move(frozen)) {}

  /// Reads about `slice_bytes` more. Returns true if there is more to read. Errors: kIo, kCorrupt;
  /// kUnavailable: another state was installed in the meantime.
  base::Result<bool> advance(std::size_t slice_bytes);
  /// The entry after which the state was frozen.
  Index index() const { return frozen_.position.applied; }
  /// Requires: advance() has returned false.
  const ScrubDigests& digests() const { return digests_; }

 private:
  void add(const EngineRow& row);
  base::Result<std::size_t> add_referred(const EngineRow& row);

  StateSnapshot frozen_;
  EnginePage page_;
  std::size_t added_ = 0;  // of its rows
  ScrubDigests digests_{};
};

}  // namespace kv

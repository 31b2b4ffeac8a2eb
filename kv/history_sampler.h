// Estimates how much of the disk old versions take. The state stores no such number, and a scan
// would take minutes. So this looks at a few events, at even distances in the history's files. The
// disk thread runs it, on a frozen state.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/random.h"
#include "base/status.h"
#include "kv/row.h"
#include "kv/state_machine.h"

namespace kv {

struct HistoryUsage {
  Revision compacted{};  // of the state that was sampled
  /// A compaction up to here takes at most half of the revisions, and about half of their bytes at
  /// most.
  Revision older_half{};
  std::uint64_t old_bytes = 0;  // of versions that are neither current nor compacted
  /// The part of them that was overwritten, or deleted routinely. A recent or a single large delete
  /// is left out, so that it can be undone.
  std::uint64_t churn_bytes = 0;
  bool awaits_space = false;  // that of an earlier compaction has not returned yet
};

class HistorySampler {
 public:
  explicit HistorySampler(StateSnapshot frozen);
  /// Looks at one event. Returns true if there is more to do. Errors: as EngineSnapshot::read().
  base::Result<bool> advance();
  /// Requires: advance() has returned false.
  const HistoryUsage& usage() const { return usage_; }

 private:
  static constexpr std::size_t kSamples = 64;
  enum class Fate : std::uint8_t { kCurrent, kOverwritten, kDeleted, kCompacted };

  void measure();
  std::uint64_t bytes_before(std::uint64_t revision, std::uint64_t sub_index = 0) const;
  Version block_end(std::uint64_t offset) const;
  base::Result<Fate> fate_at(std::uint64_t offset);
  base::Result<Fate> fate_of(const Event& event);
  std::uint64_t routinely_deleted() const;

  StateSnapshot frozen_;
  base::Random random_{frozen_.position.revision.value};
  std::size_t samples_left_ = kSamples;  // the newest comes first
  std::uint64_t sample_bytes_ = 0;       // what each stands for
  std::vector<Revision> puts_;           // among those that were read; newest first
  /// Samples of keys that are deleted, by how many of those puts came after they were replaced.
  std::array<std::uint64_t, kSamples + 1> deleted_{};
  std::size_t compacted_samples_ = 0;
  HistoryUsage usage_;
};

}  // namespace kv

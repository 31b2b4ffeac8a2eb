// Keeps the default history from filling the volume: has it sampled while room is short, asks the
// leader for a compaction, and as the leader reports one. A member with room does none of that.
// Pure.
//
// An exact count of old versions would need a new format, and would tax each write. So each member
// estimates it for its own volume. The estimate leaves out the newest deletes and the largest one.
// Otherwise a wrong `del --prefix` would set off the compaction that prevents its undo.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "health/space.h"
#include "kv/history_sampler.h"
#include "server/loop/readings.h"

namespace server {

class HistoryPressure {
 public:
  explicit HistoryPressure(bool compacts) : compacts_(compacts) {}

  /// Whether the history should be sampled now. If so, sampled() must follow.
  bool begins_sample(const kv::Position& position, const Room& room, std::uint64_t now_ms);
  void sampled(const kv::HistoryUsage& usage, std::uint64_t now_ms);
  /// How much of the state are old versions, by the last sample.
  std::uint64_t old_bytes() const { return usage_.old_bytes; }
  /// Whether history must go, or is compacted already and must give its space back.
  bool is_due(const kv::Position& position, const Room& room) const;
  /// What a health report says.
  std::optional<health::LowSpace> judge(const kv::Position& position, const Room& room) const;
  /// `member` asks for this compaction. Returns up to where this leader should propose one now, if
  /// at all.
  std::optional<base::Revision> propose(base::Revision from, base::Revision to,
                                        const std::string& member, std::uint64_t now_ms);
  /// Call it once for each health report. Once the proposed compaction is applied, it returns what
  /// to tell people.
  std::optional<std::string> take_report(const kv::Position& position);

 private:
  struct Proposal {
    base::Revision to;
    std::string member;
    base::Revision from;
    std::uint64_t repeat_ms = 0;
  };

  const bool compacts_;  // --compact-when-full
  kv::HistoryUsage usage_;
  /// The compacted revision and the size of the state at the last sample.
  std::pair<base::Revision, std::uint64_t> sampled_at_;
  std::uint64_t sample_began_ms_ = 0, next_sample_ms_ = 0;
  std::optional<Proposal> proposal_;
};

}  // namespace server

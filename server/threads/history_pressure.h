// Keeps the default history from filling the volume: has it sampled while room is short, asks the
// leader for a compaction, and as the leader reports one. A member with room does none of that.
// Loop thread.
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
#include "server/status/shared.h"

namespace server {

class HistoryPressure {
 public:
  explicit HistoryPressure(Shared& shared) : shared_(shared) {}

  /// Whether the history should be sampled now. If so, sampled() must follow.
  bool begins_sample(const kv::Position& position, std::uint64_t now_ms);
  void sampled(const kv::HistoryUsage& usage, std::uint64_t now_ms);
  /// Once for each health report. Returns what that says.
  std::optional<health::LowSpace> judge(const kv::Position& position);
  /// `member` asks for this compaction. Returns up to where this leader should propose one now, if
  /// at all.
  std::optional<base::Revision> propose(base::Revision from, base::Revision to,
                                        const std::string& member, std::uint64_t now_ms);

 private:
  struct Proposal {
    base::Revision to;
    std::string member;
    base::Revision from;
    std::uint64_t repeat_ms = 0;
  };
  bool is_pressed(const kv::Position& position) const;
  void follow_proposal(const kv::Position& position);

  Shared& shared_;
  kv::HistoryUsage usage_;
  /// The compacted revision and the size of the state at the last sample.
  std::pair<base::Revision, std::uint64_t> sampled_at_;
  std::uint64_t sample_began_ms_ = 0, next_sample_ms_ = 0;
  std::optional<Proposal> proposal_;
};

}  // namespace server

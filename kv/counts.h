// Counts the keys of a range without a walk over them. Kubernetes asks for the same counts again
// and again. The answer is an earlier count, plus the creates and less the deletes since then. Only
// reads use this: each member remembers other counts, so no write may depend on them. The apply
// thread owns it.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "kv/types.h"

namespace kv {

/// The number of keys that a range had at a revision.
struct RangeCount {
  KeyRange range;
  Revision revision;
  std::uint64_t keys = 0;
};

/// Example: "a/" had 100 keys at revision 7. Revision 8 creates "a/x", and 9 deletes "b/y". So "a/"
/// has 101 keys at revision 9.
///
/// Invariant: while it records, `changes_` has every create and delete after `complete_from_`.
class Counts {
 public:
  static constexpr std::size_t kMaxRanges = 256;
  /// For the creates and deletes. A count that is older than all that fit is of no use.
  static constexpr std::size_t kMaxBytes = 2 << 20;

  /// A read counts keys while the state is at `now`. So creates and deletes are recorded from here
  /// on, until they fill kMaxBytes without another call.
  void record_from(Revision now);
  /// The transaction that runs has created or deleted a key.
  void add(Revision revision, std::string_view key, bool created);
  /// The transaction that would have had this revision was refused.
  void roll_back(Revision revision);
  /// Another state was installed. No count up to its revision is trusted.
  void reset(Revision now) { stop(now.next()); }

  /// Takes the result of a walk, which may have ended long after it began.
  void remember(RangeCount count);
  /// nullopt: the range needs a walk. Requires: the state has reached `at`.
  std::optional<std::uint64_t> derive(const KeyRange& range, Revision at);

 private:
  struct KeyChange {
    Revision revision;
    std::string key;
    bool created = false;
    std::size_t size_bytes() const { return sizeof(KeyChange) + key.size(); }
  };

  void stop(Revision complete_from);

  Revision last_read_;  // as given to record_from(); 0: nothing is recorded
  Revision complete_from_;
  std::deque<KeyChange> changes_;  // the oldest first
  std::size_t bytes_ = 0;          // of changes_
  std::deque<RangeCount> counts_;  // one for each range; the least recently used first
};

}  // namespace kv

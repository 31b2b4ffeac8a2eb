// What the attempts of a call say about its outcome: whether a write may have been applied. The
// client and the pipeline of a member both go by this. Pure.
#pragma once

#include <cstdint>

#include "base/status.h"

namespace client {

/// Invariant: after an attempt that may have been applied, no conclusion says "not applied", unless
/// the session rules that out.
class Attempts {
 public:
  /// An attempt has failed.
  void note(const base::Status& failure);
  /// The session has proved that no attempt was applied, or ever will be.
  void rule_out() { unknown_ = {}; }

  /// Whether the outcome of some attempt is unknown.
  bool is_in_doubt() const { return !unknown_.is_ok(); }
  /// Of the last attempt that was surely not applied. Ok: there was none.
  const base::Status& refusal() const { return refusal_; }
  /// The failure that says most: the last one that may have been applied, else refusal().
  const base::Status& gravest() const { return is_in_doubt() ? unknown_ : refusal_; }

  /// What the caller is told if `last` is the newest that is known about the call. It is never
  /// "unknown" for a call without an effect. `recorded`: as in Outcome.
  base::Status conclude(const base::Status& last, bool has_effect, bool recorded = false) const;
  /// The code for a call whose deadline has passed.
  base::Code at_deadline(bool is_under_way) const;

 private:
  base::Status unknown_;
  base::Status refusal_;
};

}  // namespace client

// The history of a run: what clients asked for, when, and what they were told. The two checks of
// linearizability (revision_check.h and linearizability.h) judge it at the end. Runs on the thread
// of the simulation.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "base/hlc.h"
#include "base/ids.h"
#include "sim/world/event_queue.h"

namespace sim {

inline constexpr Time kOpen = std::numeric_limits<Time>::max();

/// What a client does. kStaleGet reads what the asked member has, kPastRange reads at an earlier
/// revision, and kCompact gives up all versions up to a revision.
enum class Verb : std::uint8_t {
  kPut,
  kGet,
  kDelete,
  kCas,
  kRange,
  kStaleGet,
  kPastRange,
  kCompact
};

/// What an answer said about one key. Without a value the key was absent.
struct Seen {
  std::string key;
  std::optional<std::string> value;
  base::Revision modified;  // of the last change of the key
};

/// One operation of a client, with all its retries. Invariants:
/// - returned == kOpen: the client never learned the outcome. The write may take effect at any
///   later time, or never.
/// - All values that clients write are different.
struct Operation {
  std::uint64_t client = 0;
  Verb verb = Verb::kGet;
  std::string key;                        // for a range: its begin
  std::string end;                        // for a range: its end
  std::string value;                      // kPut, kCas: what it writes
  std::optional<std::string> expected{};  // kCas; nullopt: the key must be absent
  base::Revision at{};                    // kPastRange, kCompact
  Time invoked = 0;
  Time returned = kOpen;
  // Once returned:
  bool wrote = false;  // the operation changed something, at `revision`
  base::Revision revision{};
  base::Revision shown{};   // the revision of the state that answered
  base::HybridTime time{};  // the time of that state
  /// kGet, kRange, kStaleGet and a failed kCas: what was there. kPut: what was there before, if the
  /// client asked for it.
  std::vector<Seen> seen{};
  bool asked_previous = false;
  bool refused = false;  // kPastRange, kCompact: the revision had been compacted already

  bool writes() const {
    return verb == Verb::kPut || verb == Verb::kDelete || verb == Verb::kCas ||
           verb == Verb::kCompact;
  }
  /// Whether the answer describes the state at the time of the operation. Stale reads and reads of
  /// the past describe an earlier one.
  bool is_current() const { return verb != Verb::kStaleGet && verb != Verb::kPastRange; }
  bool open() const { return returned == kOpen; }
};

using History = std::vector<Operation>;

std::string to_string(const Operation& operation);

}  // namespace sim

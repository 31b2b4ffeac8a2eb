// One event of a history: a call began or ended, a fault was injected, or something was noticed.
// Pure; any thread.
#pragma once

#include <cstdint>
#include <string>

#include "base/status.h"
#include "jepsen/history/value.h"

namespace jepsen {

inline constexpr std::uint64_t kNsPerMs = 1'000'000;

/// kFail: the call surely did not happen, and never will. kInfo: the call may have happened, or may
/// happen later. Events that do not belong to a client have kInfo, too; there it has no special
/// meaning.
enum class Type : std::uint8_t { kInvoke, kOk, kFail, kInfo };
const char* name_of(Type type);

/// The words that `Event::f` can be, with `value` at the invocation and at the end:
///   read      [key nil]            [key value]          value -1: absent
///   write     [key value]          the same             value -1: a delete
///   cas       [key [old new]]      the same; `observed` if another value was found
///   txn       [[op key value]…]    reads filled in      op: r, w, append; or r, append on lists
///   add       element              the same             a set
///   members   nil                  [element…]
///   versions  [key nil]            [key [value…]]       all that was ever written, oldest first;
///                                                       from the `first`th on, if it says so
/// Keys, values and elements may be of any type. The key may stand in a field `key`.
/// It may be missing in a history of a single register, and in files of other programs. A new
/// word also needs a Micro::Kind (history.h). The compiler then names most places that must know
/// it.
struct Event {
  std::int64_t process = -1;  // the number of a client, from 0; -1: not a client
  std::string actor{};        // who it is, if not a client: nemesis, watch-3, feed…
  Type type = Type::kInfo;
  std::string f{};
  Value value{};
  std::uint64_t time_ns = 0;  // since the run began, by one monotonic clock
  std::string error{};
  std::string node{};          // the member that answered
  std::uint64_t revision = 0;  // from the answer; 0: none
  std::uint64_t term = 0;
  Value more{};             // a map of everything else that is known; nil: nothing
  bool has_value = true;    // false: the file has no field `value` for it
  bool has_time = true;     // likewise
  std::int64_t index = -1;  // the number that the file gives it; -1: none

  bool of_client() const { return process >= 0; }
};

/// Translates put, get and delete. A delete is a write of no value.
void read_store_verb(Event& event);
/// The field by which the answer of a call seems to say that the call did nothing, such as
/// "swapped": false. Empty: there is none.
std::string field_that_says_no(const Event& event);

/// The event as one line of a file. Its keys are index, time, process, type, f, value, error, node,
/// revision, term, and those of `more`.
Value to_value(const Event& event, std::uint64_t index);
/// Errors: kCorrupt, saying what is missing.
base::Result<Event> to_event(Value value);

}  // namespace jepsen

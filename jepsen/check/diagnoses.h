// Checks what members said was wrong against the faults that were injected. Pure.
//
// - Accurate: no member, link or stage is blamed that has had no such fault. No member lists a
//   consequence that these faults cannot have there.
// - Complete: a fault that can be observed is named in time, and is still named when it is healed.
// - It clears: nothing is said for long after the healing.
//
// These are allowed, since they are true, or nobody can observe better:
// - `no-leader` and `unserved` at the faulty member, or anywhere if the leader or a majority is
//   hit.
// - `catching-up` if a log or a link of this member or of the leader is hit.
// - `no-quorum` and `isolated` where the faults can silence a majority.
// - `full` that a member says of itself, where those that it hears and that have room are too few.
// - `dead` for a member that nobody hears. Its peers cannot tell; `status` says `unheard`.
// - `slow` at either end of a slow link, and `gray` for a member that hears nobody.
// - `all-slow` while the world and the load are slow.
// - A brief `no-leader` on links below 24 Mbit/s: a leader with full links tries a transfer.
// - A slow or one-way link of a healed member, up to 8 Mbit/s: catching up fills that link.
// - A brief `stalled` in a run with a kill or a pause, if each fsync takes 300 ms: a new process
//   has not yet learnt that its fsyncs are slow.
// - No diagnosis of a fault that does not double the cost of a write, of a narrow link, or of loss
//   that is below 15%, idle or in a slow world. It hides in the jitter, or too few packets meet it.
// - No diagnosis of loss that follows bad links at another member: during its cooldown, a new
//   leader does not report its own packet loss.
// - No diagnosis beside a second fault of the same member, or without a sound majority.
//
// A cause is the name of a condition, with its stage if it has one: "dead", "slow/disk".
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace jepsen {

std::string cause_of(std::string_view condition, std::string_view stage);
/// Whether it says what a member cannot do, and blames nobody.
bool is_consequence(std::string_view cause);

struct InjectedFault {
  std::string kind;  // a row of the table in diagnoses.cc, such as "hang-disk"
  std::string member;
  std::string other;  // for a fault of one link: its other end
  std::uint64_t from_ms = 0, until_ms = 0;
  bool above_threshold = true;  // false: it may go unnoticed
  bool comes_and_goes = false;  // so it need not be named in the end
  bool hits_leader = true;      // false: neither of its members has led while it lasted
};
/// Whether it can keep members from hearing each other.
bool can_silence(const InjectedFault& fault);

/// One member has listed one condition, without a break.
struct Diagnosis {
  std::string observer;
  std::string cause;
  std::string member;
  std::string other;  // for a condition of a link
  std::uint64_t from_ms = 0, until_ms = 0;
  std::string reason = {};
};

/// For how long a cause is true of the world itself.
struct Background {
  std::uint64_t until_ms = UINT64_MAX;
  std::uint64_t longest_ms = UINT64_MAX;  // at a time
};

struct DiagnosedRun {
  std::size_t members = 0;
  std::vector<InjectedFault> faults;
  std::vector<Diagnosis> diagnoses;
  /// The causes that are true without any fault, such as "all-slow/disk".
  std::map<std::string, Background> background;
  /// A member that catches up after its fault fills its links for seconds.
  bool has_narrow_links = false;
  std::uint64_t named_within_ms = 0, clear_within_ms = 0;
};

/// One sentence for each violation, which begins with "false", "missed" or "lingers".
/// Requires: the table has the kind of each fault.
std::vector<std::string> check_diagnoses(const DiagnosedRun& run);

/// The first diagnosis by which another member has named the fault while it lasted; null: none.
const Diagnosis* first_naming(const DiagnosedRun& run, const InjectedFault& fault);

}  // namespace jepsen

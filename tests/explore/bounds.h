// What can happen in a search, and how often. A search is written as words, such as
// "members=4 remove=1 lose=1": four voters, of which one may be removed and one may lose data.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/ids.h"
#include "base/status.h"

namespace explore {

/// The kinds before kDeliver happen only as often as the bounds allow. Each comment says what
/// Action::arg is.
enum class Kind : std::uint8_t {
  kPropose,
  kRead,      // the id of the read
  kCrash,     // a Crash
  kLose,      // a Loss. The member notices it when it starts again.
  kLie,       // a Loss that only peers can notice, as on a disk that ignores fsync
  kSlow,      // from now until the next crash, each log write needs a kPersist
  kCompact,   // the log is compacted, so a member that lags needs a snapshot
  kTransfer,  // the id of the successor
  kResign,    // the same. The leader does not wait until it has caught up, as at a stall.
  kWithdraw,  // a follower withdraws its support, and campaigns
  kAdd,       // the id of the member. These three change the members as the server does.
  kRemove,
  kReplace,
  kVoters,   // the new voters, as one bit for each slot. The core allows any set.
  kDeliver,  // the number of the message
  kTick,
  kTimeout,  // of the election timer
  kPersist,
  kInstall,  // a snapshot that has arrived
};
inline constexpr std::size_t kBudgets = static_cast<std::size_t>(Kind::kDeliver);
inline constexpr std::size_t kKinds = static_cast<std::size_t>(Kind::kInstall) + 1;
constexpr bool has_budget(Kind kind) {
  return kind < Kind::kDeliver;
}
std::string_view name_of(Kind kind);

/// What becomes of the state machine in a crash.
enum Crash : std::uint32_t { kKeepsState, kStateFallsBack, kLosesState };

/// What a disk has lost of its synced data.
struct Loss {
  static constexpr std::uint32_t kFirst = 1, kLast = 5;
  explicit Loss(std::uint32_t arg) : entries(arg / 2), has_vote(arg % 2 == 1) {}
  std::uint32_t entries;
  bool has_vote;  // and its term
};

/// Something that happens at one process. A *slot* is a process with its data directory.
struct Action {
  Kind kind = Kind::kTick;
  std::uint8_t slot = 0;
  std::uint32_t arg = 0;
  bool operator==(const Action&) const = default;
};

/// How often each kind may still happen.
class Budget {
 public:
  std::uint8_t& operator[](Kind kind) { return left_.at(static_cast<std::size_t>(kind)); }
  std::uint8_t operator[](Kind kind) const { return left_.at(static_cast<std::size_t>(kind)); }

 private:
  std::array<std::uint8_t, kBudgets> left_{};
};

struct Bounds {
  static constexpr std::uint32_t kMaxSlots = 6, kMaxTerms = 7;

  std::uint32_t members = 3;  // the first voters
  std::uint32_t spares = 0;   // further members, with empty directories
  std::uint32_t twin = 0;     // an empty directory runs under this id, beside the member itself
  std::uint32_t cold = 0;     // 1: begin before the first election, and not with n1 as the leader
  std::uint32_t terms = 2;    // the highest term
  std::uint32_t repeats = 2;  // so many states are expanded that the search takes for alike
  std::uint32_t states = 1'000'000;
  Budget budget;

  std::uint32_t ids() const { return members + spares; }
  std::uint32_t slots() const { return ids() + (twin != 0 ? 1 : 0); }
  base::MemberId id_of(std::uint32_t slot) const {
    return base::MemberId(slot < ids() ? slot + 1 : twin);
  }
  static base::Incarnation incarnation_of(std::uint32_t slot) {
    return base::Incarnation(101 + slot);
  }
};

/// Reads words of the form NAME=NUMBER. A name is that of a field of Bounds, or of a Kind with a
/// budget. A later word overrides an earlier one. Errors: kInvalidArgument.
base::Result<Bounds> parse_bounds(const std::string& words);

}  // namespace explore

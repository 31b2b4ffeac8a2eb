#include "server/pipeline/call.h"

#include <array>
#include <initializer_list>

#include "base/check.h"

namespace server {
namespace {

using enum Call::Stage;

constexpr unsigned set_of(std::initializer_list<Call::Stage> stages) {
  unsigned set = 0;
  for (const Call::Stage each : stages) set |= 1U << static_cast<unsigned>(each);
  return set;
}

/// Where an attempt that has ended leaves its call.
constexpr unsigned kSettled = set_of({kRetry, kEnded});
/// Where Pipeline::dispatch() takes a call that needs no password.
constexpr unsigned kDispatched =
    set_of({kRights, kTurn, kWindow, kSession, kLoop, kLeader}) | kSettled;

/// The stages that may follow each one. A call that leaves the loop for a new leader is dispatched
/// again, and that leader may be gone by then. So a login can go back to its password, and a read
/// can get the loop's answer while it waits for a retry.
constexpr std::array kMoves = {
    /* kAdmission */ kDispatched | set_of({kPassword}),
    /* kRights    */ kDispatched,
    /* kPassword  */ set_of({kLoop}) | kSettled,
    /* kTurn      */ kDispatched,
    /* kWindow    */ kDispatched,
    /* kSession   */ kDispatched,
    /* kLoop      */ kDispatched | set_of({kPassword, kReader}),
    /* kReader    */ kSettled,
    /* kLeader    */ kDispatched,
    /* kRetry     */ kDispatched | set_of({kPassword, kReader}),
    /* kEnded     */ 0U,
};
static_assert(kMoves.size() == static_cast<std::size_t>(kEnded) + 1);

}  // namespace

void Call::move_to(Stage next) {
  CHECK((kMoves[static_cast<std::size_t>(stage)] & set_of({next})) != 0,
        "a call moves from stage " + std::to_string(static_cast<int>(stage)) + " to " +
            std::to_string(static_cast<int>(next)));
  stage = next;
}

}  // namespace server

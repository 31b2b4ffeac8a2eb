// What must hold in each state of a search. The first checks look at one process while it acts.
// They show a bug at its cause, long before it costs a write. check_cluster() has the safety
// properties of the Raft paper. Each check throws a Violation, and so does a failed CHECK of the
// core.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <stdexcept>

#include "tests/explore/process.h"

namespace explore {

struct Violation : std::runtime_error {
  using std::runtime_error::runtime_error;
};

// ---- One process ----

/// An entry that is to be written.
void check_entry(Tip tip, const Logs& logs);
/// An entry is added to a log on the disk, or to a state. Returns the new tip.
Tip check_follows(Tip tip, const raft::Entry& entry, const Logs& logs);
void check_output(const raft::Output& output, const Process& process);
/// At the moment when the message leaves.
void check_sent(const raft::Message& message, const Process& process, const Logs& logs);
/// After each action.
void check_process(const Process& process, const Logs& logs);

/// The id of a read holds how far the log was committed when the read began, so that check_output()
/// can tell a stale answer. `number` is below 8, and makes the id unique.
constexpr std::uint32_t read_id(std::uint64_t committed, std::uint32_t number) {
  return static_cast<std::uint32_t>(committed) * 8 + number;
}

// ---- The cluster ----

/// What has happened on the way to a state, and no process remembers.
struct History {
  Tip committed = 0;
  std::array<std::uint8_t, Bounds::kMaxTerms + 1> leaders{};  // by term: its slot and epoch
  std::array<std::uint8_t, Bounds::kMaxTerms + 1> commits{};  // by term: its highest commit index
};

/// The process in `slot` has just changed from `before`. Adds that to the history.
void check_cluster(std::span<const Facts* const> all, std::uint32_t slot, const Facts& before,
                   const Logs& logs, History& history);

}  // namespace explore

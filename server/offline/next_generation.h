// How one member goes on alone after a quorum was lost for good (`holdfast recover`). It keeps all
// that it has, and begins a new generation of the cluster, so that members of the old one are not
// heard any more. This file has the steps, which work on any log and any state. recovery.h applies
// them to a data directory.
#pragma once

#include <memory>
#include <string>

#include "base/status.h"
#include "kv/state_machine.h"
#include "raft/core.h"
#include "storage/log/log_store.h"

namespace server {

/// The member that goes on, and what it has.
struct Survivor {
  storage::Identity identity;
  raft::Member member;                // as the configuration describes it
  raft::Configuration configuration;  // in force at `last`
  kv::Position state;                 // what it has applied, and what was therefore committed
  base::Index last;                   // the last entry of its log
  base::Term last_term;
  base::HybridTime last_time;  // of that entry
  base::Term term;             // the highest term that it knows of
  std::string quarantine;      // why it is in quarantine; empty: it is not
};

/// Describes the survivor. `state` and `log` are those of its data directory, after
/// storage::reconcile. Errors: kInvalidArgument: it is in no configuration; kUnavailable: its log
/// begins after the end of its state, so that it lacks the entries between them.
base::Result<Survivor> find_survivor(const storage::Identity& identity, const kv::Position& state,
                                     const raft::Recovered& log);

/// The names of all members, sorted, with commas.
std::string names_of(const raft::Configuration& configuration);
/// Which entries are kept although they may never have been committed: "index 7 to 9", "index 7" or
/// "nothing".
std::string describe_kept(const Survivor& survivor);
/// What may be lost, in a sentence or two.
std::string describe_loss(const Survivor& survivor);

/// Copies all rows of the survivor's state to `to`, and finishes it. Errors: kIo, kCorrupt,
/// kDiskFull.
base::Result<std::unique_ptr<kv::IncomingEngine>> copy_rows(kv::StateMachine& machine,
                                                            std::unique_ptr<kv::IncomingEngine> to);
/// Applies every entry of the log to the copy, because any of them may have been acknowledged to a
/// client. Returns the position of the copy, which is durable then. Errors: as StateMachine::apply.
base::Result<kv::Position> apply_log(const raft::Recovered& log, std::unique_ptr<kv::Engine> engine,
                                     const kv::Limits& limits = {});
/// The number of the generation that follows `from`. `chosen`: what the operator asks for; 0 stands
/// for the next one. Errors: kInvalidArgument: it must be above `from`, and there are not so many.
base::Result<std::uint64_t> choose_generation(std::uint64_t chosen, std::uint64_t from);
/// Returns the position at which `generation` begins, which choose_generation() has returned. The
/// survivor is its only voter, and is bound to the data directory with this `incarnation`.
/// `applied` is what apply_log() has returned.
kv::Position begin_alone(const Survivor& survivor, const kv::Position& applied,
                         base::Incarnation incarnation, std::uint64_t generation,
                         std::uint64_t now_ms);

}  // namespace server

// Breaks the cluster of a run on purpose. It plans acts of the lab (lab/act.h), and carries them
// out one after the other. Loop thread. carry_out() runs the loop, so no handler of the loop may
// call it.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/random.h"
#include "jepsen/recorder.h"
#include "lab/effect.h"

namespace jepsen {

/// What an act hits, as the plan says. Which members that are is decided when the act begins.
enum class Target : std::uint8_t { kLeader, kFollower, kRandom, kAll };
const char* name_of(Target target);

/// Parses names of acts that are joined by "+". "none" stands for no act. Errors: kInvalidArgument
/// if a run cannot do one of them.
base::Result<std::vector<const lab::Act*>> acts_of(const std::string& nemesis);
/// Stands in a plan for a fault of --fault. It is timed like a pause.
const lab::Act& users_fault();
/// Whether one of the acts swaps programs (lab/upgrades.h). The cluster then begins with the old
/// one, and the plan ends with a finalization. Requires: acts_of(nemesis) is no error.
bool swaps_programs(const std::string& nemesis);

/// One entry of a plan: an act, and how long it lasts. What the history says about it afterwards is
/// an Episode (check/availability.h).
struct Strike {
  lab::Order order;  // without NODE, since `target` decides that
  Target target = Target::kRandom;
  std::uint64_t calm_ms = 0;            // how long nothing happens before the act
  std::uint64_t for_ms = 0;             // how long the act lasts once it has begun
  std::uint64_t bound_ms = 0;           // how long writes may fail; 0: for as long as the act lasts
  std::uint64_t recovery_bound_ms = 0;  // how long they may fail after its end; 0: any time
  std::uint64_t failover_ms = 0;        // as in an Episode
  bool is_repetition = false;           // the plan has had this act before
  bool overlaps = false;                // it begins and ends while the one before it lasts
};
/// Makes a plan of acts with calm times between them. The same arguments always give the same plan,
/// but not the same history. `target` is that of all acts, or "mixed". `bound_ms` replaces the
/// bounds of the acts, unless it is 0. An act with a bound lasts longer than that. Otherwise writes
/// could fail for as long as the act lasts, and nobody would notice. So many users_fault()
/// follow the acts. Requires: acts_of(nemesis) is no error.
std::vector<Strike> make_plan(const std::string& nemesis, const std::string& target,
                              std::uint64_t duration_ms, std::uint64_t seed,
                              std::uint64_t bound_ms = 0, std::size_t users_faults = 0);

/// Lets every second strike overlap the one before it, if both acts allow that. The second keeps a
/// bound only if the pair leaves a majority of the nodes. `from_outside`: the acts need no help
/// of the members, so that any two can overlap that spare some. Returns whether there is any pair.
bool let_overlap(std::vector<Strike>& plan, std::size_t nodes, bool from_outside = false);

/// Writes the notes about one fault (check/availability.h).
class FaultNotes {
 public:
  FaultNotes(Recorder& recorder, std::uint64_t number) : recorder_(recorder), number_(number) {}
  /// `is_bound_assumed`: nobody has promised the recovery_bound_ms of the strike.
  void begin(const Strike& strike, const std::string& fault, const std::string& targets,
             bool is_bound_assumed = false);
  void proof(const std::string& text);
  void skipped(const std::string& fault, const std::string& why);
  void end();

 private:
  Value about() const { return Value::map().set("number", Value::of_count(number_)); }

  Recorder& recorder_;
  const std::uint64_t number_;
};

/// Called in the middle of a fault, with the member that it has hit.
using Meanwhile = std::function<void(std::size_t victim)>;

/// Carries out a strike, and writes notes about it (check/availability.h). It does not hit
/// `spared`.
void carry_out(lab::Scene& scene, Recorder& recorder, const Strike& strike, std::uint64_t number,
               std::optional<std::size_t> spared = std::nullopt, const Meanwhile& meanwhile = {});

}  // namespace jepsen

#include "jepsen/systems/user_faults.h"

#include "jepsen/api.h"
#include "jepsen/systems/lasting.h"
#include "jepsen/user_command.h"

namespace jepsen {
namespace {

/// Returns UserCommand::failure(). `yields`: Ctrl-C ends the command.
std::string run_line(Harness& harness, const std::string& line, const UserVictim& victim,
                     bool yields) {
  std::vector<std::string> variables = victim.variables;
  variables.push_back("JEPSEN_MEMBER=" + std::to_string(victim.member + 1));
  UserCommand command({"sh", "-c", line}, variables, harness.how.out + "/nemesis.log",
                      /*is_bound=*/false);
  // A command that is cut short could take effect after the healing, so it gets some time.
  (void)harness.wait_until([&] { return command.has_exited() || (yields && is_interrupted()); },
                           kPatienceMs);
  (void)harness.wait_until([&] { return command.has_exited(); }, Api::kCallMs);
  return command.failure();
}

}  // namespace

void carry_out_user_fault(Harness& harness, const Strike& strike, std::uint64_t number,
                          const UserVictim& victim, const Meanwhile& meanwhile) {
  const ExternalArguments& how = harness.how.external;
  // Every second strike hits the leader, and each fault should get its turn at that.
  const std::size_t count = how.faults.size(), turn = victim.turn.value_or(number - 1);
  const std::size_t fault = (turn + (count % 2 == 0 ? turn / count : 0)) % count;
  const std::string name = name_of_fault(fault);
  harness.say(name + " of " + victim.name + ", " + harness.progress());
  FaultNotes notes(harness.recorder, number);
  notes.begin(strike, name, victim.name, /*is_bound_assumed=*/harness.how.bound_ms == 0);
  const std::string failure = run_line(harness, how.faults[fault], victim, /*yields=*/true);
  if (failure.empty()) {
    notes.proof("its command exited with 0");
    // A process that the command has asked to stop may take a moment.
    constexpr std::uint64_t kStopsMs = 1500;
    harness.leave_keys();
    (void)harness.let_run(kStopsMs);
    victim.after_fault();
    if (let_fault_last(harness, strike, {number, strike.for_ms - kStopsMs, victim.member}) &&
        meanwhile)
      meanwhile(victim.member);
  } else if (!is_interrupted()) {
    harness.abandon("the command of " + name + " " + failure);
  }
  // A command that has failed may have done a part of its work.
  if (is_interrupted()) harness.say("interrupted; healing " + victim.name);
  victim.before_healing();
  const std::string unhealed = run_line(harness, how.heals[fault], victim, /*yields=*/false);
  victim.after_healing();
  if (!unhealed.empty())
    harness.abandon(victim.name + " may still have " + name +
                    (harness.how.node.empty() ? ", so heal it by hand" : "") + ": --heal " +
                    unhealed);
  if (failure.empty() && unhealed.empty()) notes.end();
}

}  // namespace jepsen

// Gives one run of real.py to the checker of diagnoses. Times are milliseconds.
//
// Input: "KIND MEMBER FROM UNTIL MUST_BE_NAMED COMES_AND_GOES NAMED_WITHIN CLEAR_WITHIN", and then
// a line "FROM UNTIL CAUSE MEMBER OTHER REASON" for each condition of each status. "-" is no
// member. Output: when and how the fault was first named, or "-", and then a line for each
// violation.
#include <algorithm>
#include <iostream>

#include "jepsen/check/diagnoses.h"

int main() {
  jepsen::DiagnosedRun run;
  run.members = 3;
  jepsen::InjectedFault fault;
  std::cin >> fault.kind >> fault.member >> fault.from_ms >> fault.until_ms >>
      fault.above_threshold >> fault.comes_and_goes >> run.named_within_ms >> run.clear_within_ms;
  if (!std::cin) return 2;
  if (fault.kind != "none") run.faults.push_back(fault);
  jepsen::Diagnosis said;
  while (std::cin >> said.from_ms >> said.until_ms >> said.cause >> said.member >> said.other) {
    std::getline(std::cin.ignore(), said.reason);
    said.observer = "status";
    if (said.other == "-") said.other.clear();
    const auto earlier = std::ranges::find_if(run.diagnoses, [&](const auto& each) {
      return each.until_ms == said.from_ms && each.cause == said.cause &&
             each.member == said.member && each.other == said.other;
    });
    (earlier == run.diagnoses.end() ? run.diagnoses.emplace_back(said) : *earlier).until_ms =
        said.until_ms;
  }
  if (!std::cin.eof()) return 2;
  const jepsen::Diagnosis* first = run.faults.empty() ? nullptr : jepsen::first_naming(run, fault);
  std::cout << (first != nullptr ? std::to_string(first->from_ms) + " " + first->cause : "-")
            << '\n';
  for (const std::string& violation : jepsen::check_diagnoses(run)) std::cout << violation << '\n';
}

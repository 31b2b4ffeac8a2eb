// `holdfast-jepsen run`: starts a cluster, calls it, breaks it, heals it, and judges the history.
// Main thread.
#pragma once

#include <string>

#include "jepsen/arguments.h"
#include "jepsen/check/check.h"

namespace jepsen {

/// Makes one run, or one for each seed of --runs, and judges it. Its folder then holds
/// history.jsonl, history.edn, keys/, calls.jsonl, logs/, index.html and result.json. Exit code 0
/// if the history is valid; 2 if the arguments do not describe a run.
int run_seeds(const RunArguments& arguments);

/// The name of a run, such as "register-kill-3-1".
std::string name_of(const RunArguments& arguments);
/// Judges the history that one of our runs has left in a folder. The checkers of its workload must
/// have found something to check.
base::Result<Judgement> judge_folder(const std::string& folder, History& history);

}  // namespace jepsen

// Makes a violation easy to follow: shrinks its trace, writes it as steps, and plays it again.
#pragma once

#include <string>
#include <vector>

#include "tests/explore/model.h"

namespace explore {

/// What a trace does when it is played.
struct Playback {
  std::string violation;  // empty: it ends without one
  std::string steps;      // a line for each, with what has become of its process
  /// The trace as one word, such as "1propose0,2deliver0". It counts messages in the order in which
  /// the trace sends them, so it means the same in each run.
  std::string word;
};

/// Returns the trace without the steps that the violation does not need.
std::vector<Action> shrink(Model& model, std::vector<Action> trace, const std::string& violation);
/// Requires: each step is possible.
Playback play(Model& model, const std::vector<Action>& trace);
/// Plays Playback::word. Errors: kInvalidArgument if a step is malformed, or if it cannot happen,
/// as after a change of the core.
base::Result<Playback> replay(Model& model, const std::string& word);

}  // namespace explore

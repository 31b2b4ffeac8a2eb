// Turns a file with one line for each call, such as calls.jsonl, back into events. Any thread.
#pragma once

#include <cstddef>
#include <vector>

#include "jepsen/history/event_reader.h"

namespace jepsen {

class CallLines {
 public:
  static bool is_call(const Value& value);
  /// Errors: kCorrupt, naming the field.
  base::Status add(const Value& call, std::size_t line);
  /// Hands over the events in the order of their times. Calls that meet in one moment overlap.
  base::Status replay(const TakeEvent& take);

 private:
  struct Line {
    Event invocation, completion;
    std::size_t number = 0;
  };
  std::vector<Line> lines_;
};

}  // namespace jepsen

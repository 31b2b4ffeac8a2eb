// Counts the hard cases that a run is meant to meet, such as a watch that begins at a compaction.
// A run that is valid proves nothing about a case that it has not met. Loop thread.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "jepsen/history/value.h"

namespace jepsen {

class Cases {
 public:
  /// The run may meet this case, and its verdict says whether it has.
  void expect(const std::string& name) { all_[name]; }
  /// The run is not valid unless it meets this case.
  void demand(const std::string& name) { all_[name].is_demanded = true; }
  void meet(const std::string& name) { ++all_[name].times; }

  /// The value of the note `cases` (check/coverage.h).
  Value to_value() const {
    Value met = Value::list(), demanded = Value::list();
    for (const auto& [name, each] : all_) {
      met.items.push_back(Value::list({Value::text_of(name), Value::of_count(each.times)}));
      if (each.is_demanded) demanded.items.push_back(Value::text_of(name));
    }
    return Value::map().set("met", std::move(met)).set("demanded", std::move(demanded));
  }
  bool empty() const { return all_.empty(); }

 private:
  struct Case {
    std::uint64_t times = 0;
    bool is_demanded = false;
  };
  std::map<std::string, Case> all_;
};

}  // namespace jepsen

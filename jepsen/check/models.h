// The consistency models that a store can promise, with Elle's names. Pure; any thread.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "jepsen/check/finding.h"

namespace jepsen {

/// Each model forbids G0, G1a, G1b, G1c, values that nobody wrote, and lost writes. These members
/// say what else it forbids.
struct ConsistencyModel {
  std::string_view name;
  bool forbids_read_skew;   // G-single and G-nonadjacent
  bool forbids_write_skew;  // G2
  bool keeps_real_time;     // a call comes after those that had ended before it began

  bool permits(std::string_view kind) const;
  bool is_strict() const { return forbids_write_skew && keeps_real_time; }
};

/// The first is the default.
inline constexpr ConsistencyModel kConsistencyModels[] = {
    {"strict-serializable", true, true, true},        {"serializable", true, true, false},
    {"strong-snapshot-isolation", true, false, true}, {"snapshot-isolation", true, false, false},
    {"read-committed", false, false, false},
};

/// The default, if none has that name.
const ConsistencyModel& model_named(std::string_view name);

/// What the user says of the store, with --model and --allow.
struct StorePromise {
  const ConsistencyModel* model = kConsistencyModels;
  std::vector<std::string> allowed{};

  bool passes(std::string_view kind) const;
  bool passes(const Finding& anomaly) const;
};

}  // namespace jepsen

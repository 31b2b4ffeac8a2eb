#include "jepsen/check/models.h"

#include <algorithm>

#include "jepsen/check/kinds.h"

namespace jepsen {

bool ConsistencyModel::permits(std::string_view kind) const {
  constexpr std::string_view kTimed = "-realtime";
  if (kind == kStaleRead || kind == kRealTimeViolation) return !keeps_real_time;
  if (kind.ends_with(kTimed))
    return !keeps_real_time || permits(kind.substr(0, kind.size() - kTimed.size()));
  if (kind == "G-single" || kind == "G-nonadjacent" || kind == "long fork")
    return !forbids_read_skew;
  return kind == "G2" && !forbids_write_skew;
}

const ConsistencyModel& model_named(std::string_view name) {
  const auto* found = std::ranges::find(kConsistencyModels, name, &ConsistencyModel::name);
  return found != std::end(kConsistencyModels) ? *found : kConsistencyModels[0];
}

bool StorePromise::passes(std::string_view kind) const {
  return model->permits(kind) || is_among(kind, allowed);
}

bool StorePromise::passes(const Finding& anomaly) const {
  return passes(anomaly_of(anomaly)) || is_among(anomaly.other_kind, allowed);
}

}  // namespace jepsen

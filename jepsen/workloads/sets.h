// A set that grows. Each element is a key of its own, and a read returns the whole set. Loop
// thread.
#pragma once

#include "jepsen/workload.h"
#include "jepsen/workloads/keys.h"

namespace jepsen {

class GrowingSet final : public Workload {
 public:
  GrowingSet(Values& values, const WorkloadOptions& options)
      : values_(values), keys_("set", 0, options) {}
  Action next(base::Random& random, Role role) override;
  std::vector<Action> last_reads() override;
  std::optional<std::pair<Value, std::int64_t>> change(const kv::Event& event) const override;

 private:
  Action read(bool stale) const;

  Values& values_;
  Keys keys_;  // only used for the names of keys
  std::uint64_t added_ = 0;
  std::uint64_t next_read_ = 0, next_stale_read_ = 0;  // are due at so many elements
};

}  // namespace jepsen

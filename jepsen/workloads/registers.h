// Single keys with reads, writes and compare-and-swaps. With `come_and_go`, a swap may also delete
// the key. Loop thread.
#pragma once

#include <map>

#include "jepsen/workload.h"
#include "jepsen/workloads/keys.h"

namespace jepsen {

class Registers final : public Workload {
 public:
  Registers(Values& values, const WorkloadOptions& options, bool come_and_go)
      : values_(values), keys_("register", 0, options), come_and_go_(come_and_go) {}
  Action next(base::Random& random, Role role) override;
  void learn(const Event& end) override;
  void leave_keys() override { keys_.leave_half(); }
  std::vector<Action> last_reads() override;
  std::optional<std::pair<Value, std::int64_t>> change(const kv::Event& event) const override;

 private:
  Action cas(std::int64_t key, std::int64_t expected, std::int64_t value);

  Values& values_;
  Keys keys_;
  const bool come_and_go_;
  std::map<std::int64_t, std::int64_t> seen_;  // the value that a key was last known to hold
};

}  // namespace jepsen

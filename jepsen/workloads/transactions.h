// Transactions that read and write several keys at once. Some of those that write also compare a
// long range, or read at a revision that the store does not have, so that they must fail as a
// whole. Loop thread.
#pragma once

#include "jepsen/workload.h"
#include "jepsen/workloads/keys.h"

namespace jepsen {

class Transactions final : public Workload {
 public:
  Transactions(Values& values, const WorkloadOptions& options);
  std::vector<kv::Transaction> preparations() const override;
  Action next(base::Random& random, Role role) override;
  void leave_keys() override { keys_.leave_half(); }
  std::vector<Action> last_reads() override;
  std::optional<std::pair<Value, std::int64_t>> change(const kv::Event& event) const override;

 private:
  struct Part {
    bool writes = false;
    std::int64_t key = 0, value = 0;
  };
  /// `transaction` may have compares, and reads that follow the parts.
  Action action_of(std::vector<Part> parts, bool stale, kv::Transaction transaction = {}) const;
  kv::Transaction draw_awkwardness(base::Random& random) const;

  Values& values_;
  Keys keys_;
  Cases* const cases_;
  const bool may_damage_;
};

}  // namespace jepsen

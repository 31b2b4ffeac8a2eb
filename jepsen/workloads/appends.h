// Lists that grow, several in one transaction. Each list is one key that holds a text such as "1 2
// 3". An append writes the whole text again, if it is still what the client has read. Loop thread.
#pragma once

#include <map>

#include "jepsen/workload.h"
#include "jepsen/workloads/keys.h"

namespace jepsen {

class AppendLists final : public Workload {
 public:
  AppendLists(Values& values, const WorkloadOptions& options)
      : values_(values), keys_("append", 200'000, options, kLonger) {}
  Action next(base::Random& random, Role role) override;
  std::vector<Action> last_reads() override;
  std::optional<std::pair<Value, std::int64_t>> change(const kv::Event& event) const override;

  struct Part {
    bool appends = false;
    std::int64_t key = 0, value = 0;
  };
  struct List {
    std::string text;
    base::Revision modified;  // 0: the key does not exist
  };

 private:
  // The first lists live this many times longer than the others. It cannot be much more: each
  // append writes the whole list again, so the amount of data grows with the square of the length.
  static constexpr std::uint32_t kLonger = 5;
  Action action_of(std::vector<Part> parts, bool stale);
  kj::Promise<client::Outcome> attempt(Store& store, const std::vector<Part>& parts,
                                       int tries_left);
  kv::Transaction transaction_of(const std::vector<Part>& parts) const;

  Values& values_;
  Keys keys_;
  std::map<std::int64_t, List> known_;
};

}  // namespace jepsen

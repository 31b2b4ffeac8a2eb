// Makes the calls of a workload by Holdfast's or etcd's API. Loop thread.
#pragma once

#include <memory>
#include <vector>

#include "jepsen/load.h"

namespace jepsen {

/// Of each four clients, one only reads, and one sticks to a single member. Half of the calls of
/// that last one read whatever the member has. A call ends with `fail` only if the API says that it
/// was surely not applied.
class ApiCallers final : public Callers {
 public:
  ApiCallers(Harness& harness, Api& api);

  Role role_of(std::size_t client) const override {
    return client % 4 == 3 ? Role::kSticks : client % 4 == 2 ? Role::kReads : Role::kAll;
  }
  kj::Promise<Event> call(std::size_t client, const Action& action, Event invocation) override;
  /// Asks the store what became of each write whose end is unknown. Requires: no call is under way.
  /// Returns how many outcomes stay unknown.
  std::size_t resolve_unknown();

 private:
  struct Unknown {
    std::int64_t place = 0;
    base::SessionId session;
    std::uint64_t sequence = 0;
  };

  Event end_of(const Action& action, Event end, const client::Outcome& outcome);

  Harness& harness_;
  Api& api_;
  std::vector<std::unique_ptr<Store>> stores_;
  std::vector<Unknown> unknown_;
};

}  // namespace jepsen

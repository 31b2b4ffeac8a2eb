// A state machine on a MapEngine with one open session, for tests that only write and read.
#pragma once

#include <gtest/gtest.h>

#include <memory>
#include <utility>
#include <vector>

#include "kv/state_machine.h"
#include "tests/kv/map_engine.h"

namespace kv {

class MachineFixture : public testing::Test {
 protected:
  void open(const Limits& limits) {
    machine_ = StateMachine::open(std::make_unique<MapEngine>(std::make_shared<MapDisk>()), limits)
                   .value();
    apply(OpenSession{SessionId(1)});
  }
  Reply apply(Command command) {
    const AppliedEntry entry{
        machine_->position().applied.next(), Term(1), {}, {}, std::move(command), {}};
    return machine_->apply({&entry, 1}, {}).value().at(0);
  }
  Reply write(std::vector<Operation> then, std::vector<Compare> compares = {}) {
    ++sequence_;
    return apply(Write{SessionId(1), sequence_, sequence_, {std::move(compares), std::move(then)}});
  }

  std::unique_ptr<StateMachine> machine_;
  std::uint64_t sequence_ = 0;
};

}  // namespace kv

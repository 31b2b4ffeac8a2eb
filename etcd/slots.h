// A semaphore for promises. Those who wait get their slots in order. Runs on the thread of the
// port.
#pragma once

#include <cstddef>
#include <deque>
#include <memory>

#include <kj/async.h>

namespace etcd {

/// A copy shares the slots.
class Slots {
 public:
  using Slot = std::shared_ptr<void>;  // free again once its last copy has gone

  explicit Slots(std::size_t count) : state_(std::make_shared<State>(count)) {}

  /// Null if none is free.
  Slot try_take() {
    if (state_->free == 0) return nullptr;
    --state_->free;
    return slot_of(state_);
  }
  kj::Promise<Slot> take() {
    if (Slot slot = try_take()) return slot;
    auto pair = kj::newPromiseAndFulfiller<Slot>();
    std::deque<Waiting>& waiting = state_->waiting;
    // A client may cancel calls without end while all slots are in use.
    if (waiting.size() % 1024 == 1023)
      std::erase_if(waiting, [](Waiting& each) { return !each->isWaiting(); });
    waiting.push_back(kj::mv(pair.fulfiller));
    return kj::mv(pair.promise);
  }

 private:
  using Waiting = kj::Own<kj::PromiseFulfiller<Slot>>;
  struct State {
    std::size_t free;
    std::deque<Waiting> waiting{};
  };

  static Slot slot_of(const std::shared_ptr<State>& state) {
    return {state.get(), [state](void*) {
              while (!state->waiting.empty()) {
                Waiting next = kj::mv(state->waiting.front());
                state->waiting.pop_front();
                if (next->isWaiting()) return next->fulfill(slot_of(state));
              }
              ++state->free;
            }};
  }

  std::shared_ptr<State> state_;
};

}  // namespace etcd

// A small cluster in which anything may happen in any order. Each message that was ever sent may
// arrive at any time, any number of times, or never. Each timer may fire at any time. Faults happen
// as often as the bounds allow.
//
// A process is in the same state in many states of the cluster. So each of its states is stored
// once and gets a number, and the real core runs only once for each state and action.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <vector>

#include "tests/explore/invariants.h"
#include "tests/explore/table.h"

namespace explore {

/// A state of the cluster, without its network.
struct World {
  std::array<std::uint32_t, Bounds::kMaxSlots> processes{};  // the numbers of their states
  History history;
  Budget budget;
};

/// The numbers of all messages that were sent on the way to a state, each once.
using Network = std::vector<std::uint32_t>;

class Model {
 public:
  /// What an action does to its process.
  using Effect = std::uint32_t;
  struct Step {
    bool is_possible = false;
    Effect effect = 0;
    std::string violation{};  // empty: there is none
  };

  explicit Model(const Bounds& bounds) : bounds_(bounds) {}
  Model(const Model&) = delete;
  Model& operator=(const Model&) = delete;

  /// Unless the bounds say `cold`, n1 has won the first election, and no message is left of that.
  /// Throws a Violation.
  World start();
  /// All that might happen next. step() may still find one of them impossible.
  std::vector<Action> actions(const World& world, const Network& network) const;
  /// The deliveries of a message: two if its receiver has a twin.
  void add_deliveries(std::uint32_t message, std::vector<Action>& to) const;
  Step step(Action action, World& world, Network& network);

  const Bounds& bounds() const { return bounds_; }
  const Facts& facts(const World& world, std::uint32_t slot) const {
    return states_[world.processes[slot]].facts;
  }
  Process process(const World& world, std::uint32_t slot) {
    return {bounds_, logs_, states_[world.processes[slot]].bytes};
  }
  const raft::Message& message(std::uint32_t number) const { return messages_[number]; }
  /// The numbers of the messages that leave. The span lasts until the next step().
  std::span<const std::uint32_t> sent(Effect effect) const;
  /// About how much memory this needs. It is the same on each machine.
  std::size_t size_bytes() const;

 private:
  static constexpr std::uint32_t kNone = UINT32_MAX;
  struct ProcessState {
    std::string bytes;
    Facts facts;
  };
  struct Outcome {
    std::uint32_t state = kNone;               // kNone: the action is impossible
    std::uint32_t violation = kNone;           // in violations_
    std::uint32_t sent_from = 0, sent_to = 0;  // in sent_
  };

  std::uint32_t number_of(Process& process);
  std::uint32_t number_of(raft::Message& message);
  Effect effect_of(std::uint32_t state, Action action);
  void add_actions(const World& world, std::uint32_t slot, std::vector<Action>& to) const;

  const Bounds bounds_;
  Logs logs_;
  std::deque<ProcessState> states_;
  std::size_t state_bytes_ = 0;
  std::deque<raft::Message> messages_;
  std::vector<std::uint8_t> receivers_;  // by message
  std::deque<Outcome> outcomes_;         // by Effect
  std::vector<std::uint32_t> sent_;
  std::vector<std::string> violations_;
  Table state_numbers_, message_numbers_, effects_;  // each holds its number plus one
};

}  // namespace explore

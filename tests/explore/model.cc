#include "tests/explore/model.h"

#include <algorithm>
#include <utility>

#include "base/hash.h"

namespace explore {

World Model::start() {
  World world;
  world.budget = bounds_.budget;
  for (std::uint32_t slot = 0; slot < bounds_.slots(); ++slot) {
    Process process(bounds_, logs_, slot);
    world.processes[slot] = number_of(process);
  }
  if (bounds_.cold != 0) return world;
  // The second round tells the followers of the first commit.
  for (const Kind kind : {Kind::kTimeout, Kind::kTick}) {
    Network network;
    Step last = step({kind}, world, network);
    for (std::size_t i = 0; i < network.size() && last.violation.empty(); ++i) {
      const auto slot = static_cast<std::uint8_t>(receivers_[network[i]] - 1);
      last = step({Kind::kDeliver, slot, network[i]}, world, network);
    }
    if (!last.violation.empty()) throw Violation(last.violation);
  }
  return world;
}

// ---- What may happen ----

std::vector<Action> Model::actions(const World& world, const Network& network) const {
  std::vector<Action> all;
  for (const std::uint32_t message : network) add_deliveries(message, all);
  for (std::uint32_t slot = 0; slot < bounds_.slots(); ++slot) add_actions(world, slot, all);
  return all;
}

void Model::add_deliveries(std::uint32_t message, std::vector<Action>& to) const {
  for (std::uint8_t slot = 0; slot < bounds_.slots(); ++slot) {
    if (bounds_.id_of(slot).value == receivers_[message])
      to.push_back({Kind::kDeliver, slot, message});
  }
}

void Model::add_actions(const World& world, std::uint32_t slot, std::vector<Action>& to) const {
  const auto add_each = [&](Kind kind, std::uint32_t first, std::uint32_t last) {
    if (has_budget(kind) && world.budget[kind] == 0) return;
    for (std::uint32_t arg = first; arg <= last; ++arg)
      to.push_back({kind, static_cast<std::uint8_t>(slot), arg});
  };
  const auto add = [&](Kind kind, std::uint32_t arg = 0) { add_each(kind, arg, arg); };
  const Facts& own = facts(world, slot);
  // Only these send anything at a tick.
  if (own.role != raft::Role::kFollower || own.quarantined) add(Kind::kTick);
  if (own.role == raft::Role::kLeader) {
    add(Kind::kPropose);
    add_each(Kind::kVoters, 1, (1u << bounds_.slots()) - 1);
    for (const Kind kind : {Kind::kTransfer, Kind::kResign, Kind::kAdd, Kind::kRemove})
      add_each(kind, 1, bounds_.ids());
    // A replacement can end only if there is a twin to take the place.
    bounds_.twin != 0 ? add(Kind::kReplace, bounds_.twin)
                      : add_each(Kind::kReplace, 1, bounds_.ids());
  } else {
    add(Kind::kTimeout);
    add(Kind::kWithdraw);
  }
  if (own.has_writes) add(Kind::kPersist);
  if (own.has_snapshot) add(Kind::kInstall);
  if (!own.is_slow) add(Kind::kSlow);
  add(Kind::kRead, read_id(logs_.index(world.history.committed), world.budget[Kind::kRead]));
  add(Kind::kCompact);
  add_each(Kind::kCrash, kKeepsState, kLosesState);
  add_each(Kind::kLose, Loss::kFirst, Loss::kLast);
  add_each(Kind::kLie, Loss::kFirst, Loss::kLast);
}

// ---- Steps ----

Model::Step Model::step(Action action, World& world, Network& network) {
  std::uint32_t& state = world.processes[action.slot];
  const Effect effect = effect_of(state, action);
  const Outcome& outcome = outcomes_[effect];
  if (outcome.state == kNone) return {};
  if (outcome.violation != kNone) return {true, effect, violations_[outcome.violation]};
  if (has_budget(action.kind)) --world.budget[action.kind];
  for (const std::uint32_t message : sent(effect)) {
    if (std::ranges::find(network, message) == network.end()) network.push_back(message);
  }
  if (state == outcome.state) return {true, effect};
  const Facts& before = states_[std::exchange(state, outcome.state)].facts;
  std::array<const Facts*, Bounds::kMaxSlots> all{};
  for (std::uint32_t slot = 0; slot < bounds_.slots(); ++slot) all[slot] = &facts(world, slot);
  try {
    check_cluster({all.data(), bounds_.slots()}, action.slot, before, logs_, world.history);
  } catch (const Violation& violation) {
    return {true, effect, violation.what()};
  }
  return {true, effect};
}

Model::Effect Model::effect_of(std::uint32_t state, Action action) {
  std::uint32_t& known = effects_[mix(
      state, std::uint64_t{action.arg} * kKinds + static_cast<std::size_t>(action.kind))];
  if (known != 0) return known - 1;
  Outcome outcome{.sent_from = static_cast<std::uint32_t>(sent_.size())};
  try {
    Process process(bounds_, logs_, states_[state].bytes);
    if (process.act(action, action.kind == Kind::kDeliver ? &messages_[action.arg] : nullptr)) {
      outcome.state = number_of(process);
      for (raft::Message& message : process.sent()) sent_.push_back(number_of(message));
    }
  } catch (const std::bad_alloc&) {
    throw;
  } catch (const std::exception& error) {  // a Violation, or one of the core's containers
    outcome.state = state;
    outcome.violation = static_cast<std::uint32_t>(violations_.size());
    violations_.emplace_back(error.what());
  }
  outcome.sent_to = static_cast<std::uint32_t>(sent_.size());
  outcomes_.push_back(outcome);
  known = static_cast<std::uint32_t>(outcomes_.size());
  return known - 1;
}

std::span<const std::uint32_t> Model::sent(Effect effect) const {
  const Outcome& outcome = outcomes_[effect];
  return std::span(sent_).subspan(outcome.sent_from, outcome.sent_to - outcome.sent_from);
}

// ---- Numbers ----

std::uint32_t Model::number_of(Process& process) {
  std::string bytes = process.bytes();
  std::uint32_t& known = state_numbers_[base::hash64(bytes)];
  if (known == 0) {
    state_bytes_ += bytes.size();
    states_.push_back({std::move(bytes), process.facts()});
    known = static_cast<std::uint32_t>(states_.size());
  }
  return known - 1;
}

std::uint32_t Model::number_of(raft::Message& message) {
  std::uint32_t& known = message_numbers_[base::hash64(bytes_of(message, logs_))];
  if (known == 0) {
    receivers_.push_back(static_cast<std::uint8_t>(message.to.value));
    messages_.push_back(std::move(message));
    known = static_cast<std::uint32_t>(messages_.size());
  }
  return known - 1;
}

std::size_t Model::size_bytes() const {
  // With what the allocator adds, and the room that a vector keeps.
  constexpr std::size_t kStateBytes = 100, kMessageBytes = 400, kOutcomeBytes = 17, kSentBytes = 8;
  return state_bytes_ + states_.size() * kStateBytes + messages_.size() * kMessageBytes +
         outcomes_.size() * kOutcomeBytes + sent_.size() * kSentBytes +
         state_numbers_.size_bytes() + message_numbers_.size_bytes() + effects_.size_bytes();
}

}  // namespace explore

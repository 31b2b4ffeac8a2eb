#include "tests/explore/search.h"

#include <algorithm>
#include <array>
#include <deque>
#include <optional>
#include <string_view>

#include "base/hash.h"

namespace explore {
namespace {

/// A table that grows needs its old cells and the new ones. So the process stays below 2 GB.
constexpr std::size_t kMaxBytes = std::size_t{1400} << 20;
/// So many messages in a row are delivered at once, while none of them changes an outline.
constexpr int kMaxFollowed = 6;

template <class T>
std::uint64_t hash_bytes(const T& value) {
  static_assert(std::has_unique_object_representations_v<T>);
  return base::hash64({reinterpret_cast<const char*>(&value), sizeof value});
}

class Search {
 public:
  explicit Search(Model& model) : model_(model) {}

  Result run() {
    states_.push_back({model_.start(), 0, {}, 0});
    queues_[0].push_back(0);
    while (result_.violation.empty()) {
      const auto queue = std::ranges::find_if(queues_, [](auto& each) { return !each.empty(); });
      if (queue == queues_.end()) return end(Result::End::kNoStateLeft);
      if (states_.size() >= model_.bounds().states) return end(Result::End::kAllStatesUsed);
      if (size_bytes() >= kMaxBytes) return end(Result::End::kAllMemoryUsed);
      const std::uint32_t next = queue->front();
      queue->pop_front();
      expand(next);
    }
    return end(Result::End::kViolation);
  }

 private:
  /// The network is not stored, because it is all that the steps from the start have sent.
  struct State {
    World world;
    std::uint32_t parent;
    Action action;
    Model::Effect effect;
  };
  /// The queues, from the most urgent.
  enum Novelty : std::uint8_t { kNewOutline, kNewSketch, kNewDetail };

  Result end(Result::End why) {
    result_.end = why;
    result_.states = states_.size();
    return result_;
  }

  std::size_t size_bytes() const {
    constexpr std::size_t kStateBytes = 80;  // with its place in a queue
    return model_.size_bytes() + states_.size() * kStateBytes + outlines_.size_bytes() +
           sketches_.size_bytes() + details_.size_bytes();
  }

  void expand(std::uint32_t state) {
    network_.clear();
    for (std::uint32_t at = state; at != 0; at = states_[at].parent) {
      const auto sent = model_.sent(states_[at].effect);
      network_.insert(network_.end(), sent.begin(), sent.end());
    }
    std::ranges::sort(network_);
    network_.erase(std::unique(network_.begin(), network_.end()), network_.end());
    for (const Action action : model_.actions(states_[state].world, network_))
      visit(state, action, 0);
  }

  /// `followed`: how many deliveries in a row have led here from the state that is being expanded.
  void visit(std::uint32_t parent, Action action, int followed) {
    const World& before = states_[parent].world;
    World world = before;
    const std::size_t known_messages = network_.size();
    const Model::Step step = model_.step(action, world, network_);
    if (!step.violation.empty()) {
      note_violation(parent, action, step.violation);
    } else if (step.is_possible && (world.processes != before.processes ||
                                    network_.size() > known_messages || followed > 0)) {
      add({world, parent, action, step.effect}, followed);
    }
    network_.resize(known_messages);
  }

  /// A step such as a heartbeat changes nothing that the search sees, so its state would be
  /// dropped. But what it sends may change much. So those messages are delivered at once.
  void add(const State& state, int followed) {
    const Facts& was = model_.facts(states_[state.parent].world, state.action.slot);
    const Facts& now = model_.facts(state.world, state.action.slot);
    const bool is_quiet = !has_budget(state.action.kind) && now.outline == was.outline;
    const auto novelty = is_quiet && now.sketch == was.sketch ? std::nullopt : judge(state.world);
    const auto number = static_cast<std::uint32_t>(states_.size());
    states_.push_back(state);
    if (novelty) queues_[*novelty].push_back(number);
    if (is_quiet && followed < kMaxFollowed) {
      std::vector<Action>& deliveries = deliveries_[followed];
      deliveries.clear();
      for (const std::uint32_t sent : model_.sent(state.effect))
        model_.add_deliveries(sent, deliveries);
      for (const Action delivery : deliveries) visit(number, delivery, followed + 1);
    }
    if (!novelty && states_.size() == number + 1) states_.pop_back();  // no state rests on it
  }

  /// Nothing: the state is dropped.
  std::optional<Novelty> judge(const World& world) {
    const std::uint64_t past = mix(hash_bytes(world.history), hash_bytes(world.budget));
    std::uint64_t outline = past, sketch = past, detail = past;
    for (std::uint32_t slot = 0; slot < model_.bounds().slots(); ++slot) {
      const Facts& facts = model_.facts(world, slot);
      outline += facts.outline;  // a sum, so that it does not matter who is who
      sketch = mix(sketch, facts.sketch);
      detail = mix(detail, world.processes[slot]);
    }
    std::uint32_t& alike = sketches_[sketch];
    if (alike >= model_.bounds().repeats) return std::nullopt;
    if (model_.bounds().repeats > 1 && details_[detail]++ != 0) return std::nullopt;
    if (alike++ != 0) return kNewDetail;
    return outlines_[mix(outline, 0)]++ != 0 ? kNewSketch : kNewOutline;
  }

  void note_violation(std::uint32_t parent, Action last, const std::string& violation) {
    if (!result_.violation.empty()) return;
    result_.violation = violation;
    result_.trace = {last};
    for (std::uint32_t at = parent; at != 0; at = states_[at].parent)
      result_.trace.push_back(states_[at].action);
    std::ranges::reverse(result_.trace);
  }

  Model& model_;
  std::deque<State> states_;
  std::array<std::deque<std::uint32_t>, 3> queues_;  // by Novelty
  Table outlines_, sketches_, details_;              // how often each was met
  Network network_;                                  // of the state that is being visited
  std::array<std::vector<Action>, kMaxFollowed> deliveries_;
  Result result_;
};

}  // namespace

Result search(Model& model) {
  try {
    return Search(model).run();
  } catch (const Violation& violation) {  // in the first election
    return {.end = Result::End::kViolation, .violation = violation.what()};
  }
}

}  // namespace explore

#include "tests/explore/report.h"

#include <algorithm>
#include <sstream>

namespace explore {
namespace {

/// Takes steps from the start.
struct Walk {
  explicit Walk(Model& its_model) : model(its_model), world(model.start()) {}

  Model::Step take(Action action) {
    if (std::ranges::count(model.actions(world, network), action) == 0) return {};
    return model.step(action, world, network);
  }
  /// Such as "2deliver0".
  std::string word_of(Action action) const {
    const auto place = std::ranges::find(network, action.arg) - network.begin();
    return std::to_string(action.slot + 1) + std::string(name_of(action.kind)) +
           std::to_string(action.kind == Kind::kDeliver ? place : action.arg);
  }

  Model& model;
  World world;
  Network network;
};

bool ends_in(Model& model, const std::vector<Action>& trace, const std::string& violation) {
  Walk walk(model);
  for (std::size_t i = 0; i < trace.size(); ++i) {
    const Model::Step step = walk.take(trace[i]);
    if (!step.is_possible || !step.violation.empty())
      return step.violation == violation && i + 1 == trace.size();
  }
  return false;
}

/// "n3", or "n3'" for its twin.
std::string name_of_slot(const Bounds& bounds, std::uint32_t slot) {
  return "n" + std::to_string(bounds.id_of(slot).value) + (slot < bounds.ids() ? "" : "'");
}

std::string describe_loss(Loss loss) {
  const std::string entries = loss.entries == 1
                                  ? "its last entry"
                                  : "its last " + std::to_string(loss.entries) + " entries";
  if (!loss.has_vote) return entries;
  return "its vote" + (loss.entries == 0 ? "" : " and " + entries);
}

std::string describe_action(const Model& model, Action action) {
  const std::string member = "n" + std::to_string(action.arg);
  std::string voters;
  switch (action.kind) {
    case Kind::kPropose:
      return "is asked to write";
    case Kind::kRead:
      return "is asked to read";
    case Kind::kCrash:
      if (action.arg == kKeepsState) return "restarts";
      return action.arg == kLosesState ? "restarts without its state"
                                       : "restarts with an old state";
    case Kind::kLose:
      return "restarts without " + describe_loss(Loss(action.arg));
    case Kind::kLie:
      return "restarts without " + describe_loss(Loss(action.arg)) + ", and does not notice";
    case Kind::kSlow:
      return "gets a slow log";
    case Kind::kCompact:
      return "compacts its log";
    case Kind::kTransfer:
      return "is asked to transfer to " + member;
    case Kind::kResign:
      return "steps down at once, and asks " + member + " to lead";
    case Kind::kWithdraw:
      return "withdraws its support from the leader";
    case Kind::kAdd:
    case Kind::kRemove:
    case Kind::kReplace:
      return "is asked to " + std::string(name_of(action.kind)) + " " + member;
    case Kind::kVoters:
      for (std::uint32_t slot = 0; slot < model.bounds().slots(); ++slot) {
        if ((action.arg >> slot & 1) != 0) voters += " " + name_of_slot(model.bounds(), slot);
      }
      return "is asked to change the voters to" + voters;
    case Kind::kDeliver:
      return "gets " + raft::to_string(model.message(action.arg));
    case Kind::kTick:
      return "ticks";
    case Kind::kTimeout:
      return "times out";
    case Kind::kPersist:
      return "completes a write";
    case Kind::kInstall:
      return "installs its snapshot";
  }
  return "";
}

std::string describe_process(const Process& process) {
  const raft::CoreSummary core = process.core().summary();
  return std::string(raft::name_of(core.role)) + " in term " + std::to_string(core.term.value) +
         ", last " + std::to_string(core.last.value) + ", commit " +
         std::to_string(core.commit.value) + (core.quarantined ? ", in quarantine" : "") +
         (process.configuration().joint() ? ", joint" : "");
}

}  // namespace

std::vector<Action> shrink(Model& model, std::vector<Action> trace, const std::string& violation) {
  // A request and its answer can often go only together.
  for (const std::size_t count : {1, 2, 3, 4, 3, 2, 1}) {
    for (std::size_t end = trace.size(); end >= count; --end) {
      if (end > trace.size()) continue;
      std::vector<Action> shorter = trace;
      const auto behind = shorter.begin() + static_cast<std::ptrdiff_t>(end);
      shorter.erase(behind - static_cast<std::ptrdiff_t>(count), behind);
      if (ends_in(model, shorter, violation)) trace = shorter;
    }
  }
  return trace;
}

Playback play(Model& model, const std::vector<Action>& trace) {
  Playback played;
  Walk walk(model);
  for (std::size_t i = 0; i < trace.size() && played.violation.empty(); ++i) {
    const Action action = trace[i];
    played.word += (i == 0 ? "" : ",") + walk.word_of(action);
    const std::string before = describe_process(model.process(walk.world, action.slot));
    played.violation = walk.take(action).violation;
    const std::string after = describe_process(model.process(walk.world, action.slot));
    played.steps += (i < 9 ? " " : "") + std::to_string(i + 1) + ". " +
                    name_of_slot(model.bounds(), action.slot) + " " +
                    describe_action(model, action) + (after == before ? "" : "  => " + after) +
                    "\n";
  }
  return played;
}

base::Result<Playback> replay(Model& model, const std::string& word) {
  Walk walk(model);
  std::vector<Action> trace;
  std::istringstream all(word);
  for (std::string step; std::getline(all, step, ',');) {
    const std::vector<Action> actions = model.actions(walk.world, walk.network);
    const auto found =
        std::ranges::find_if(actions, [&](Action each) { return walk.word_of(each) == step; });
    if (found == actions.end() || !walk.take(*found).is_possible) {
      return base::Status(base::Code::kInvalidArgument,
                          "step " + std::to_string(trace.size() + 1) + ", " + step +
                              ", cannot happen with these bounds and this core");
    }
    trace.push_back(*found);
  }
  return play(model, trace);
}

}  // namespace explore

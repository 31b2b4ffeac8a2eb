// The part of Node (node.h) that deals with a state which cannot be read, by the server's own
// verdict. It also makes and takes directories when one generation of a cluster follows on another.
#include <utility>

#include "base/check.h"
#include "sim/member/node.h"
#include "storage/directory/data_directory.h"
#include "storage/state/state_verdict.h"

namespace sim {

using base::Code;
using base::Status;

namespace {

/// Little, so that a crash finds the state at many positions.
constexpr std::size_t kPendingBytes = 2000;

}  // namespace

bool takes_itself_for_the_only_voter(const Directory& directory, const kv::Limits& limits) {
  const auto machine =
      kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(
                                 std::make_shared<storage::MemoryStateDisk>(*directory.state)),
                             limits);
  if (!machine) return false;
  const auto log =
      storage::MemoryLog::open(std::make_shared<storage::MemoryLogDisk>(*directory.log), 1);
  CHECK(log.is_ok(), log.status().to_string());
  const auto recovered = storage::reconcile(*log.value(), machine.value()->position(), {});
  CHECK(recovered.is_ok(), recovered.status().to_string());
  const std::vector<raft::Member> voters = storage::newest_configuration(recovered.value()).voters;
  return voters.size() == 1 && voters.front().id == log.value()->identity().member;
}

void Node::spoil_state() {
  if (!state_disk_->failure().is_ok()) return;
  state_disk_->fail_with({Code::kCorrupt, "injected: its rows cannot be read"});
  lost_state_ = true;
  surroundings_.journal->line("n" + std::to_string(number_) + " has a state that cannot be read");
}

void Node::fail_state_disk(bool fails) {
  const Code code = state_disk_->failure().code();
  if (code == Code::kCorrupt) return;  // the disk works, but the rows stay unreadable
  state_disk_->fail_with(fails ? Status(Code::kIo, "injected: the disk fails") : Status::ok());
}

std::unique_ptr<kv::StateMachine> Node::open_state() {
  if (state_is_marked_) set_state_aside();
  const auto open = [this] {
    return kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(state_disk_),
                                  options_.limits, kPendingBytes * (1 + place_ % 3));
  };
  auto machine = open();
  if (!machine) {
    if (judge_state(machine.status()).code() != Code::kCorrupt) {
      surroundings_.journal->count("start refused by a failing disk");
      return nullptr;
    }
    set_state_aside();
    machine = open();
  }
  CHECK(machine.is_ok(), machine.status().to_string());
  if (const auto why = storage::why_impossible(machine.value()->position())) {
    surroundings_.journal->violation("node " + std::to_string(number_) + ": " + *why);
  }
  return std::move(machine).value();
}

Status Node::judge_state(const Status& failure) {
  const Status& injected = state_disk_->failure();
  if (injected.is_ok()) {
    surroundings_.journal->violation("node " + std::to_string(number_) +
                                     ": its state failed: " + failure.to_string());
  }
  const bool disk_fails = injected.code() == Code::kIo;
  const Status verdict = storage::verdict_on_state(failure, disk_fails ? injected : Status::ok());
  if (verdict.code() == Code::kCorrupt) state_is_marked_ = true;
  return verdict;
}

void Node::set_state_aside() {
  state_is_marked_ = false;
  lost_state_ = true;
  state_disk_ = std::make_shared<storage::MemoryStateDisk>();
  surroundings_.journal->count("state set aside");
  surroundings_.journal->line("n" + std::to_string(number_) + " sets its state aside");
}

// ---- A directory for the next generation ----

Directory Node::directory_after_crash(base::Random& random) const {
  Directory copy{std::make_shared<storage::MemoryLogDisk>(*log_disk_),
                 std::make_shared<storage::MemoryStateDisk>(*state_disk_)};
  if (random.chance(2)) {
    copy.log->kill(random);
  } else {
    copy.log->power_cut(random);
  }
  copy.state->crash(random);
  return copy;
}

void Node::inherit(Directory directory, bool left_behind) {
  CHECK(!running() && log_disk_->epoch() == 0, "it has never run");
  log_disk_ = std::move(directory.log);
  state_disk_ = std::move(directory.state);
  configuration_ = raft::Configuration();
  left_behind_ = left_behind;
  surroundings_.checks->replaced(place_, id(), incarnation());
}

}  // namespace sim

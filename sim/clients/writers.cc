#include "sim/clients/writers.h"

#include <algorithm>
#include <string>
#include <utility>

namespace sim {
namespace {

constexpr Range kBetweenWrites{5 * kMillisecond, 100 * kMillisecond};
constexpr Range kRoomAfter{10 * kMillisecond, 80 * kMillisecond};
constexpr std::uint64_t kWrittenKeys = 4;
constexpr std::uint64_t kWrittenLeases = 3;
constexpr std::uint64_t kWrittenTtlMs[] = {500, 1200};

}  // namespace

Writer::Writer(Workload& workload)
    : workload_(workload), random_(workload.random.next()), session_caller_(workload) {
  const std::uint64_t at_once = random_.between(2, 8);
  for (std::uint64_t i = 0; i < at_once; ++i) {
    slots_.push_back(std::make_unique<Slot>(Slot{Caller(workload)}));
  }
}

void Writer::begin() {
  workload_.later(kBetweenWrites.draw(random_), [this] { step(); });
}

void Writer::step() {
  if (workload_.stopping) return;
  if (!session_) {
    if (session_caller_.idle()) open_session();
  } else if (random_.chance(150) && session_caller_.idle()) {
    close_session();
  } else {
    for (auto& slot : slots_) {
      if (slot->caller.idle() && slot->sequence == 0 && random_.chance(2)) start(*slot);
    }
  }
  begin();
}

void Writer::open_session() {
  session_caller_.call(
      [this](Node& node, const Node::Answer& answer) { node.call(kv::OpenSession{}, answer); },
      [this](const server::RequestOutcome& outcome) {
        session_ = outcome.reply.session;
        sequence_ = 0;
      });
}

/// Closes the session while some of its writes are under way. They are refused then, or were
/// applied before.
void Writer::close_session() {
  session_caller_.call(
      [this, session = session_](Node& node, const Node::Answer& answer) {
        node.call(kv::CloseSession{session}, answer);
      },
      [this](const server::RequestOutcome&) {
        workload_.journal.count("session closed");
        session_ = base::SessionId();
      });
}

std::uint64_t Writer::acknowledged_below(const Slot& one) const {
  std::uint64_t lowest = one.sequence;
  for (const auto& slot : slots_) {
    if (slot->sequence != 0 && slot->session == one.session)
      lowest = std::min(lowest, slot->sequence);
  }
  return lowest;
}

void Writer::start(Slot& slot) {
  slot.session = session_;
  slot.sequence = ++sequence_;
  workload_.use(session_, sequence_);
  slot.caller.go_elsewhere();
  send(slot, choose());
}

void Writer::send(Slot& slot, const kv::Transaction& transaction) {
  slot.caller.call(
      [this, &slot, transaction](Node& node, const Node::Answer& answer) {
        workload_.judge.write(
            node, {slot.session, slot.sequence, acknowledged_below(slot), transaction, false},
            answer);
      },
      [this, &slot, transaction](const server::RequestOutcome& outcome) {
        answered(slot, transaction, outcome.reply);
      });
}

void Writer::answered(Slot& slot, const kv::Transaction& transaction, const kv::Reply& reply) {
  workload_.journal.count("writer is answered " + std::string(base::traits(reply.code).name));
  if (reply.code == base::Code::kSequenceTooFar) {
    // The write did not run, because too many before it are unanswered. There is room for it once
    // lower ones are answered.
    workload_.queue.after(kRoomAfter.draw(random_),
                          [this, &slot, transaction] { send(slot, transaction); });
    return;
  }
  if (ends_session(reply.code) && slot.session == session_) session_ = base::SessionId();
  slot.sequence = 0;
}

// ---- What to write ----

kv::Operation Writer::put(base::LeaseId lease) {
  return kv::PutOperation{"w" + std::to_string(random_.below(kWrittenKeys)), workload_.new_value(),
                          random_.chance(2), lease};
}

/// Uses few leases, so that they are granted again as soon as they have ended, and keys move from
/// one to another.
kv::Transaction Writer::choose() {
  const base::LeaseId lease(random_.between(1, kWrittenLeases));
  const kv::GrantOperation grant{lease, random_.between(kWrittenTtlMs[0], kWrittenTtlMs[1]),
                                 random_.chance(4)};
  kv::Transaction made;
  const std::uint64_t die = random_.below(100);
  if (die < 25) {
    made.then = {grant, put(lease)};
  } else if (die < 32) {
    made.then = {kv::RevokeOperation{lease}};
  } else if (die < 40) {
    made.then = {kv::RevokeOperation{lease}, grant};
  } else if (die < 65) {
    made.then = {put(lease)};
  } else if (die < 80) {
    made.then = {put(base::LeaseId())};
  } else if (die < 90) {
    made.then = {kv::DeleteOperation{{"w0", "w" + std::to_string(random_.between(1, kWrittenKeys))},
                                     random_.chance(2)}};
  } else {
    made.compares = {{"w0", kv::CompareTarget::kLease, kv::CompareResult::kEqual, lease.value, ""}};
    made.then = {put(base::LeaseId())};
    made.otherwise = {kv::RangeOperation{{"w", "x"}}};
  }
  return made;
}

Writers::Writers(Workload& workload, std::size_t count) {
  for (std::size_t i = 0; i < count; ++i) writers_.push_back(std::make_unique<Writer>(workload));
}

void Writers::begin() {
  for (auto& writer : writers_) writer->begin();
}

}  // namespace sim

#include "sim/clients/strangers.h"

#include <string>

namespace sim {
namespace {
constexpr Range kBetweenIntrusions{100 * kMillisecond, 900 * kMillisecond};
}  // namespace

Strangers::Strangers(Workload& workload, std::size_t count)
    : workload_(workload), random_(workload.random.next()) {
  for (std::size_t i = 0; i < count; ++i) callers_.push_back(std::make_unique<Caller>(workload));
}

void Strangers::begin() {
  for (auto& caller : callers_) {
    workload_.later(kBetweenIntrusions.draw(random_), [this, &caller] { step(*caller); });
  }
}

void Strangers::step(Caller& caller) {
  if (workload_.stopping) return;
  const auto& in_use = workload_.in_use;
  if (in_use.empty() || random_.chance(4)) {
    // If ids were counted up, the next one would be close to the last one, or to the index of an
    // entry.
    const bool near = !in_use.empty() && random_.chance(2);
    const std::uint64_t last = workload_.checks.ledger().last().value;
    const std::uint64_t guess =
        near ? in_use.back().first.value + random_.between(1, 3) : random_.between(1, last + 2);
    return write(caller, base::SessionId(guess), 1, true);
  }
  const auto [session, sequence] = in_use[random_.below(in_use.size())];
  write(caller, session, sequence + random_.below(3), false);
}

void Strangers::write(Caller& caller, base::SessionId session, std::uint64_t sequence,
                      bool guessed) {
  kv::Write write{session, sequence, random_.chance(4) ? sequence : 0, {}, false};
  write.transaction.then = {kv::PutOperation{"a-strangers", workload_.new_value(), true}};
  caller.call(
      [this, write](Node& node, const Node::Answer& answer) {
        workload_.judge.write(node, write, answer);
      },
      [this, &caller, session, guessed](const server::RequestOutcome& outcome) {
        const base::Code code = outcome.reply.code;
        workload_.journal.count("stranger is answered " + std::string(base::traits(code).name));
        if (guessed && code != base::Code::kUnknownSession)
          workload_.journal.violation("the id of a session was guessed: " +
                                      std::to_string(session.value));
        workload_.later(kBetweenIntrusions.draw(random_), [this, &caller] { step(caller); });
      });
}

}  // namespace sim

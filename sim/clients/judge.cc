#include "sim/clients/judge.h"

#include <utility>

namespace sim {

void Judge::write(Node& node, const kv::Write& write, Node::Answer answer,
                  const server::Seen& seen) {
  node.call(
      write,
      [this, write, answer = std::move(answer)](const server::RequestOutcome& outcome) {
        if (outcome.status.is_ok()) checks_.replied(write, outcome.reply);
        answer(outcome);
      },
      seen);
}

Node::Answer Judge::judged(kv::Transaction transaction, Node::Answer answer) {
  return [this, transaction = std::move(transaction),
          answer = std::move(answer)](const server::RequestOutcome& outcome) {
    if (outcome.status.is_ok())
      checks_.replied(transaction, outcome.header.applied, outcome.result);
    answer(outcome);
  };
}

void Judge::read(Node& node, const kv::Transaction& transaction, const Node::Answer& answer,
                 const server::Seen& seen) {
  node.read(transaction, judged(transaction, answer), seen);
}

void Judge::read_here(Node& node, const kv::Transaction& transaction,
                      std::uint32_t max_staleness_ms, const Node::Answer& answer,
                      const server::Seen& seen) {
  node.read_serializable(transaction, max_staleness_ms, judged(transaction, answer), seen);
}

}  // namespace sim

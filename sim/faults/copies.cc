#include "sim/faults/copies.h"

#include <string>

namespace sim {

Copies::Copies(EventQueue& queue, Journal& journal, Cluster& cluster, std::uint64_t seed)
    : queue_(queue),
      journal_(journal),
      cluster_(cluster),
      options_(cluster.options()),
      random_(seed) {}

void Copies::go_on(Time end) {
  queue_.after(random_.below(options_.fault_time / 2 + 1), [this, end] {
    if (queue_.now() >= end) return;
    const bool all = random_.chance(2);
    const std::size_t one = random_.below(cluster_.size());
    const Time span = random_.between(1000, 3000) * kMillisecond;
    for (std::size_t i = 0; i < cluster_.size(); ++i)
      if (all || i == one) start(i);
    queue_.after(span, [this, end] {
      running_.clear();
      go_on(end);
    });
  });
}

void Copies::start(std::size_t number) {
  const Node& original = cluster_.node(number);
  // The copy of an only voter elects itself (docs/limits.md).
  if (!original.running() || original.status().core.configuration.voters.size() < 2) return;
  const auto copy = running_.emplace_back(std::make_shared<Copy>(queue_, cluster_.size()));
  NodeSurroundings surroundings;
  surroundings.queue = &queue_;
  surroundings.journal = &copy->journal;
  surroundings.checks = &copy->checks;
  surroundings.send = [this, from = std::weak_ptr(copy)](const raft::Message& message) {
    call(from, message.to, [message](Node& node) { node.receive(message); });
  };
  surroundings.send_rows = [this, from = std::weak_ptr(copy), id = original.id()](
                               base::MemberId to, const std::string& rows) {
    call(from, to, [id, rows](Node& node) { node.receive_rows(id, rows); });
  };
  surroundings.noted = [](std::size_t, std::string_view) {};
  surroundings.ended = [](std::size_t) {};
  copy->node = std::make_unique<Node>(number, options_, raft::Configuration(), random_.next(),
                                      std::move(surroundings));
  copy->node->inherit(original.directory_after_crash(random_), false);
  copy->node->start();
  for (std::size_t i = 0; i < cluster_.size(); ++i)
    if (i != number) copy->node->link_up(cluster_.node(i).id());
  journal_.count("copy started");
  journal_.line("a copy of n" + std::to_string(number) + " starts");
}

void Copies::call(const std::weak_ptr<Copy>& from, base::MemberId to, Delivery delivery) {
  queue_.after(options_.link_delay.draw(random_),
               [this, from, at = number_of(to), delivery = std::move(delivery)] {
                 const auto copy = from.lock();
                 if (copy == nullptr || !copy->node->running() || !cluster_.node(at).running())
                   return;
                 if (is_heard(copy, at) || options_.mistakes.hear_copies)
                   delivery(cluster_.node(at));
               });
}

bool Copies::answers(std::size_t original, std::size_t at) {
  const Node& node = cluster_.node(original);
  return node.running() && !node.paused() && cluster_.network().is_up(at, original);
}

bool Copies::is_heard(const std::shared_ptr<Copy>& copy, std::size_t at) {
  using Standing = raft::CopyFence::Standing;
  const std::size_t number = number_of(copy->node->id());
  const Node& original = cluster_.node(number);
  const raft::ProcessId caller = copy->node->process();
  const std::uint64_t callee = cluster_.node(at).process().nonce;
  raft::CopyFence& fence = fences_[{callee, number}];
  if (!answers(number, at) || original.incarnation() != caller.incarnation) {
    if (!copy->refused_by.contains(callee)) return false;
    fence.unreachable();
    journal_.count("refused copy calls while its original is down");
    return fence.judge(caller) == Standing::kHeard;
  }
  fence.answers(original.process());
  if (fence.judge(original.process()) != Standing::kHeard)
    journal_.violation("node " + std::to_string(number) + " is taken for a copy");
  if (fence.judge(caller) == Standing::kInDoubt) {
    const Time trip = cluster_.network().round_trip(at, number) + options_.link_delay.high;
    queue_.after(trip, [=, this, &fence, weak = std::weak_ptr(copy), asked = original.process()] {
      if (weak.expired() || !answers(number, at) || cluster_.node(number).process() != asked)
        return;
      fence.answers_after(caller, asked);
      if (weak.lock()->refused_by.insert(callee).second) journal_.count("copy refused");
    });
  }
  return fence.judge(caller) == Standing::kHeard;
}

}  // namespace sim

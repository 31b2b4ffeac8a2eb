#include "sim/clients/managed_clients.h"

#include <algorithm>
#include <string>
#include <utility>

#include "sim/member/pipeline_host.h"

namespace sim {
namespace {

/// Those of the other clients are below it.
constexpr std::uint64_t kFirstManagedId = 1001;
constexpr Range kToTheMember{100, 2 * kMillisecond};
constexpr Time kLookEvery = 100 * kMillisecond;
/// At one in so many looks a client that still waits cancels its call.
constexpr std::uint64_t kCancelOneIn = 40;
/// Each write has a compare of a key that is never there. That key names its operation in the log.
constexpr std::string_view kOperationKey = "operation/";

}  // namespace

struct ManagedClients::Client {
  Client(Workload& workload, std::uint64_t its_id)
      : id(its_id), random(workload.random.next()), operations(workload, id, random) {}

  /// The first one only asks what members have, as a probe or a cache does.
  bool only_looks() const { return id == kFirstManagedId; }

  const std::uint64_t id;
  base::Random random;
  Operations operations;
  std::size_t target = 0;
  std::uint64_t calls = 0;
  bool waits = false;
  // Its connection.
  std::shared_ptr<bool> alive;
  server::CallerPtr caller;
  std::function<void()> cancel;
};

ManagedClients::ManagedClients(Workload& workload, std::size_t count) : workload_(workload) {
  for (std::size_t i = 0; i < count; ++i)
    clients_.push_back(std::make_unique<Client>(workload, kFirstManagedId + i));
}

ManagedClients::~ManagedClients() = default;

void ManagedClients::begin() {
  for (const auto& client : clients_) end(*client);
}

bool ManagedClients::idle() const {
  return std::ranges::none_of(clients_, [](const auto& client) { return client->waits; });
}

void ManagedClients::end(Client& client) {
  client.waits = false;
  ++client.calls;
  workload_.later(workload_.options.think.draw(client.random), [this, &client] { next(client); });
}

void ManagedClients::next(Client& client) {
  if (workload_.stopping) return;
  if (client.random.chance(3)) client.target = client.random.below(workload_.nodes.size());
  if (workload_.nodes[client.target]->pipeline() == nullptr) return end(client);
  client.only_looks() ? client.operations.choose(Verb::kStaleGet) : client.operations.choose();
  call(client);
}

void ManagedClients::put_at(std::size_t node) {
  Client& client = *clients_.back();
  has_put_ = false;
  client.target = node;
  if (workload_.nodes[node]->pipeline() == nullptr) return;
  client.operations.choose(Verb::kPut);
  call(client);
}

void ManagedClients::call(Client& client) {
  Node& node = *workload_.nodes[client.target];
  PipelineHost& host = *node.pipeline();
  if (std::exchange(client.alive, host.alive()) != client.alive)
    client.caller = std::make_shared<server::Caller>();
  const Operation& operation = client.operations.current();
  kv::Transaction transaction = client.operations.transaction();
  server::Call::Body body = server::ReadRequest{transaction, operation.verb == Verb::kStaleGet};
  if (operation.writes()) {
    transaction.compares.push_back(
        {std::string(kOperationKey) + std::to_string(client.operations.number())});
    body = kv::Write{.transaction = std::move(transaction)};
  }
  client.waits = true;
  const std::uint64_t number = client.calls;
  client.cancel = host.call(
      client.caller, std::move(body),
      [this, &client, &node, number, floor = node.told().shown](server::Answer&& answer) {
        if (client.calls != number) return;  // its cancel is on the way
        judge(client, node, answer, floor);
        workload_.queue.after(kToTheMember.draw(client.random), [this, &client, number, answer] {
          if (client.calls == number) take(client, answer);
        });
      });
  watch_over(client, number);
}

/// The operation stays open if its connection ends, or if the client loses its patience.
void ManagedClients::watch_over(Client& client, std::uint64_t call) {
  workload_.queue.after(kLookEvery, [this, &client, call] {
    if (client.calls != call) return;
    if (!*client.alive) return end(client);
    if (workload_.stopping || !client.random.chance(kCancelOneIn)) return watch_over(client, call);
    workload_.journal.count("managed call cancelled");
    client.cancel();
    end(client);
  });
}

/// The answer leaves the member. `floor`: what the member had shown when the call began.
void ManagedClients::judge(Client& client, Node& node, const server::Answer& answer,
                           base::Revision floor) {
  const Operation& operation = client.operations.current();
  const base::Status& status = answer.status;
  const auto wrong = [&](const std::string& what) {
    workload_.journal.violation(what + ": " + to_string(operation) + " is answered " +
                                status.to_string() + " by node " + std::to_string(client.target));
  };
  workload_.journal.mix({9, client.id, static_cast<std::uint64_t>(status.code())});
  workload_.journal.count("managed answer " + std::string(base::traits(status.code()).name));
  const auto run = runs_.find(client.operations.number());
  const bool took_effect = run != runs_.end() && run->second.reply.code == base::Code::kOk;
  if (status.applied() == base::Applied::kNo) {
    not_applied_.insert(client.operations.number());
    if (took_effect) wrong("a write that was applied is called not applied");
    if (!status.retryable() && status.code() != base::Code::kCompacted) wrong("refused for good");
  }
  if (!status.is_ok()) return;
  const kv::TransactionResult& result = answer.result;
  if (!operation.writes()) {
    workload_.checks.replied(client.operations.transaction(), answer.header.applied, result);
  } else if (!took_effect) {
    wrong("a write that was not applied is acknowledged");
  } else if (result != run->second.reply.result && !(answer.repeated && result.results.empty())) {
    wrong("the result is not that of the model");
  }
  if (operation.verb == Verb::kStaleGet && result.revision < floor) {
    wrong("a member that has acknowledged revision " + std::to_string(floor.value) +
          " shows revision " + std::to_string(result.revision.value));
  }
  Node::Told& told = node.told();
  told.shown = std::max(told.shown, result.revision);
  if (operation.writes()) told.written = std::max(told.written, result.revision);
}

void ManagedClients::take(Client& client, const server::Answer& answer) {
  if (answer.status.is_ok()) {
    client.operations.complete(answer.header, answer.result, answer.repeated);
    has_put_ = true;
  } else if (client.operations.is_compacted(answer.status.code())) {
    client.operations.complete(answer.header, {.revision = answer.header.revision}, false);
  }
  end(client);
}

void ManagedClients::committed(const kv::Write& write) {
  const auto& compares = write.transaction.compares;
  if (compares.empty() || !compares.back().key.starts_with(kOperationKey)) return;
  const Ledger& ledger = workload_.checks.ledger();
  const Judgement* run = ledger.run_of(write);
  if (run == nullptr || run->index != ledger.last()) return;
  const std::size_t number = std::stoul(compares.back().key.substr(kOperationKey.size()));
  const std::string operation = to_string(workload_.history.at(number));
  if (!runs_.emplace(number, *run).second)
    workload_.journal.violation("exactly once: this is applied again: " + operation);
  if (not_applied_.contains(number) && run->reply.code == base::Code::kOk)
    workload_.journal.violation("a write that was called not applied is applied: " + operation);
  workload_.writes[number] = write;
  workload_.use(write.session, write.sequence);
}

}  // namespace sim

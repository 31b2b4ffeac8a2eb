#include "jepsen/drivers/client_callers.h"

#include <algorithm>

#include "base/clock.h"
#include "jepsen/nodes/client_lines.h"
#include "jepsen/nodes/cuts.h"

namespace jepsen {
namespace {

/// A client rests so long after an unknown end. Otherwise a node that is down would fill the
/// history with writes that may have happened, and the machine with processes that start and die.
constexpr auto kRest = 500 * kj::MILLISECONDS;

Event unknown_end(Event call, std::string why) {
  call.type = Type::kInfo;
  call.error = std::move(why);
  return call;
}

}  // namespace

ClientCallers::ClientCallers(Harness& harness, const System& system)
    : harness_(harness), addresses_(system.addresses()) {
  for (std::size_t i = 0; i < harness.how.clients; ++i) {
    std::vector<std::string> variables = system.variables();
    for (std::string& each : system.variables_of(i % harness.how.nodes))
      variables.push_back(std::move(each));
    variables.push_back("JEPSEN_WORKLOAD=" + harness.how.workload);
    clients_.push_back({std::move(variables)});
  }
}

std::string ClientCallers::log_of(std::size_t client) const {
  return harness_.how.out + "/logs/client-" + std::to_string(client) + ".log";
}

kj::Promise<Event> ClientCallers::call(std::size_t client, const Action& /*action*/,
                                       Event invocation) {
  const RunArguments& how = harness_.how;
  invocation.node = name_of_node(client % how.nodes);
  std::unique_ptr<ClientProcess>& process = clients_[client].process;
  std::uint64_t timeout_ms = std::uint64_t{Api::kCallMs} * how.time_scale;
  if (!process) {
    auto started =
        ClientProcess::start(harness_.loop, how.client, clients_[client].variables, log_of(client));
    if (!started) return refuse(client, std::move(invocation), started.status().detail());
    process = std::move(started).value();
    // Each try at the start of the run allows for as long as the run has waited already.
    timeout_ms += starts_ms_.value_or(harness_.recorder.now_ns() / kNsPerMs);
  }
  auto late = harness_.loop.timer().afterDelay(timeout_ms * kj::MILLISECONDS).then([] {
    return base::Result<std::string>(base::Status(base::Code::kTimeout, ""));
  });
  return process->ask(line_of_call(invocation))
      .exclusiveJoin(kj::mv(late))
      .then([this, client, invocation,
             asked_ms = base::boot_ms()](const base::Result<std::string>& line) {
        // All clients may have to start at once.
        if (line && !starts_ms_)
          starts_ms_ = std::min((base::boot_ms() - asked_ms) * kClientsANode, kStartsMs);
        return take(client, invocation, line);
      });
}

kj::Promise<Event> ClientCallers::take(std::size_t client, Event call,
                                       const base::Result<std::string>& line) {
  std::unique_ptr<ClientProcess>& process = clients_[client].process;
  const base::Code code = line.status().code();
  if (code == base::Code::kTimeout) {
    process = nullptr;
    return unknown_end(std::move(call), kNoAnswer);
  }
  if (code == base::Code::kUnavailable) {
    return harness_.loop.timer().afterDelay(kRest).then([this, client, &process, call] {
      ProcessTree& tree = process->tree();
      const std::string why = tree.has_ended() ? tree.ending() : "closed its output";
      if (!starts_ms_ && tree.cannot_run()) return refuse(client, call, why);
      process = nullptr;
      return unknown_end(call, "the client " + why);
    });
  }
  auto end = line ? read_answer(call, line.value(), harness_.how.workload == "append")
                  : base::Result<Event>(line.status());
  if (!end) return refuse(client, std::move(call), end.status().detail());
  // Proofs and faults call a node by the same name.
  const auto named = std::ranges::find(addresses_, end->node.substr(0, end->node.find(':')));
  if (named != addresses_.end())
    end->node = name_of_node(static_cast<std::size_t>(named - addresses_.begin()));
  if (end->type != Type::kInfo) return std::move(end).value();
  return harness_.loop.timer().afterDelay(kRest).then([end = end.value()] { return end; });
}

Event ClientCallers::refuse(std::size_t client, Event call, const std::string& why) {
  clients_[client].process = nullptr;
  if (!harness_.is_abandoned()) harness_.abandon("the client " + why);
  return unknown_end(std::move(call), "the answer was not understood");
}

}  // namespace jepsen

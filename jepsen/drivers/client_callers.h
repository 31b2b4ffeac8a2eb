// Hands the calls of a workload to processes of the user's --client. Loop thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "jepsen/load.h"
#include "jepsen/nodes/client_process.h"
#include "jepsen/system.h"

namespace jepsen {

inline constexpr char kNoAnswer[] = "the client did not answer in time";

/// A process that hangs or dies is replaced, and its call ends with `info`. One that answers
/// nonsense ends the run.
class ClientCallers final : public Callers {
 public:
  ClientCallers(Harness& harness, const System& system);

  Role role_of(std::size_t client) const override {
    return client % 4 == 2 ? Role::kReads : Role::kAll;
  }
  kj::Promise<Event> call(std::size_t client, const Action& action, Event invocation) override;

 private:
  struct Client {
    std::vector<std::string> variables;
    std::unique_ptr<ClientProcess> process{};
  };

  kj::Promise<Event> take(std::size_t client, Event call, const base::Result<std::string>& line);
  Event refuse(std::size_t client, Event call, const std::string& why);
  std::string log_of(std::size_t client) const;

  Harness& harness_;
  const std::vector<std::string> addresses_;
  std::vector<Client> clients_;
  /// What a new process gets on top of its timeout. The first answer of the run shows how much.
  std::optional<std::uint64_t> starts_ms_;
};

}  // namespace jepsen

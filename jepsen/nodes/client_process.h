// One process of the user's client, which answers each line with a line. Loop thread.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include <kj/async.h>

#include "base/status.h"
#include "jepsen/nodes/process_tree.h"
#include "net/loop.h"

namespace jepsen {

class ClientProcess {
 public:
  static base::Result<std::unique_ptr<ClientProcess>> start(
      net::Loop& loop, const std::string& command, const std::vector<std::string>& variables,
      const std::string& log_path);
  ~ClientProcess();

  /// Errors: kUnavailable if its output has ended; kCorrupt if that cannot be an answer. After an
  /// error, or if the promise is dropped, no more can be asked.
  kj::Promise<base::Result<std::string>> ask(const std::string& line);
  ProcessTree& tree() { return *tree_; }

 private:
  struct Pipes;
  ClientProcess() = default;

  std::shared_ptr<Pipes> pipes_;  // a read that is under way shares them
  std::unique_ptr<ProcessTree> tree_;
};

}  // namespace jepsen

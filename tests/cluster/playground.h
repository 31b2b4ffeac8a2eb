// A playground for tests, which use it as a person does: only through the `holdfast` binary. Main
// thread.
#pragma once

#include <string>
#include <vector>

#include "lab/process.h"
#include "tests/cluster/command.h"

namespace cluster {

/// It has its own state directory, and is taken down at the end.
class Playground {
 public:
  explicit Playground(std::string tag) : tag_(std::move(tag)) {}
  ~Playground();
  Playground(const Playground&) = delete;
  Playground& operator=(const Playground&) = delete;

  Ended act(std::vector<std::string> words) const;
  Ended up(int nodes, std::vector<std::string> more = {}) const;
  /// Runs a line in a shell that has the playground's environment, as the README shows it.
  Ended shell(const std::string& line) const;
  /// The processes that run: those of the nodes, and then that of the supervisor.
  std::vector<lab::ProcessId> processes() const;
  const std::string& tag() const { return tag_; }
  std::string state_home() const { return scratch_.path(); }

 private:
  const std::string tag_;
  const Scratch scratch_;
};

}  // namespace cluster

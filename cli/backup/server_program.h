// The commands that work on files and data directories. This program does not know their formats,
// so `holdfastd` carries them out.
#pragma once

#include <string>
#include <vector>

#include "cli/command/verb.h"

namespace client::ctl {

/// Replaces this process by `holdfastd WORDS…`, so that its output and exit code are those of this
/// command. Returns an exit code only if holdfastd cannot be run.
int become_server_program(std::vector<std::string> words, const Global& global);

/// Such a command. All words that follow the verb are handed on, flags too.
class ServerProgramVerb final : public Verb {
 public:
  /// `words` are the first words for holdfastd.
  ServerProgramVerb(CLI::App& app, std::vector<std::string> words);
  bool needs_user() const override { return false; }
  bool calls_endpoints() const override { return false; }
  base::Status prepare(const Global& global) override;
  /// Returns only if holdfastd cannot be run.
  int run(const Global& global) override;
  const std::vector<std::string>& words() const { return words_; }

 private:
  const CLI::App& app_;  // gone after prepare()
  std::vector<std::string> words_;
};

}  // namespace client::ctl

#include "cli/backup/server_program.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/command/verbatim.h"
#include "cli/command/bad_argument.h"
#include "cli/command/report.h"
#include "lab/process.h"

namespace client::ctl {

ServerProgramVerb::ServerProgramVerb(CLI::App& app, std::vector<std::string> words)
    : app_(app), words_(std::move(words)) {
  app.fallthrough(false);
  app.prefix_command();
  app.set_help_flag();
}

base::Status ServerProgramVerb::prepare(const Global& /*global*/) {
  for (const std::string& word : app_.remaining())
    words_.push_back(base::verbatim::unshielded(word));
  return {};
}

int ServerProgramVerb::run(const Global& global) {
  return become_server_program(words_, global);
}

int become_server_program(std::vector<std::string> words, const Global& global) {
  auto program = lab::find_server_program();
  if (!program.is_ok()) return fail("holdfastd", program.status(), global.format);
  words.insert(words.begin(), program.value());
  if (global.format == Format::kJson) words.insert(std::ranges::find(words, "--"), {"-w", "json"});
  std::vector<char*> argv;
  for (auto& word : words) argv.push_back(word.data());
  argv.push_back(nullptr);
  execv(argv[0], argv.data());
  return fail("holdfastd", bad(program.value() + " cannot be run: " + std::strerror(errno)),
              global.format);
}

}  // namespace client::ctl

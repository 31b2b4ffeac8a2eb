// The `holdfast-jepsen` binary: parses its command line and runs one command.
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <string_view>

#include "base/command/output.h"
#include "jepsen/arguments.h"
#include "jepsen/check_command.h"
#include "jepsen/generate_command.h"
#include "jepsen/nodes/keeper.h"
#include "jepsen/run_command.h"
#include "jepsen/suite.h"
#include "lab/process.h"

namespace {

int run_command_line(int argc, char** argv) {
  using namespace jepsen;
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGCHLD, SIG_DFL);  // if it stayed ignored, children would leave no exit code
  // The lab starts members through this verb, so that they die with this program. No user types it.
  if (argc > 1 && std::string_view(argv[1]) == lab::kChildVerb) return lab::run_child(argc, argv);
  if (argc > 1 && std::string_view(argv[1]) == kKeeperVerb) return run_keeper(argc, argv);
  const Parsed parsed = parse_arguments(argc, argv);
  if (!parsed.arguments) {
    std::fputs(parsed.text.c_str(), parsed.exit_code == 0 ? stdout : stderr);
    return parsed.exit_code;
  }
  // They are of another cluster, and new members would take them for their own.
  if (parsed.arguments->run.starts_holdfast()) ::unsetenv("HOLDFAST_CERTS");
  switch (parsed.arguments->verb) {
    case Verb::kRun:
      return run_seeds(parsed.arguments->run);
    case Verb::kCheck:
      return run_check(parsed.arguments->check);
    case Verb::kGenerate:
      return run_generate(parsed.arguments->generate);
    case Verb::kSuite:
      return run_suite(parsed.arguments->suite);
    case Verb::kReport:
      return run_report(parsed.arguments->folder);
    case Verb::kList:
      return run_list();
  }
  return 1;
}

}  // namespace

int main(int argc, char** argv) try {
  return base::flush_output("holdfast-jepsen", run_command_line(argc, argv));
} catch (const std::exception& error) {
  std::fprintf(stderr, "holdfast-jepsen: it has failed, and there is no verdict: %s\n",
               error.what());
  return 1;
}

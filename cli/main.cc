// The `holdfast` binary: parses its command line and runs one command.
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstdio>
#include <string_view>

#include "base/core_dumps.h"
#include "base/text.h"
#include "base/variables.h"
#include "cli/command/ask_members.h"
#include "cli/command/bad_argument.h"
#include "cli/command/login.h"
#include "cli/command/report.h"
#include "cli/command_line.h"
#include "cli/playground/playground.h"
#include "cli/playground/reach.h"
#include "cli/playground/supervisor.h"
#include "client/identity.h"
#include "client/known_cluster.h"
#include "lab/process.h"
#include "net/tls.h"

namespace {

using namespace client::ctl;

/// Other programs may use variables HOLDFAST_…, so only those that look like a slip are named.
void warn_of_slips() {
  for (const auto& [name, meant] : base::unknown_variables(environ)) {
    if (!meant.empty()) client::ctl::note(name + " is ignored; did you mean " + meant + "?");
  }
}

/// A shell keeps the variables of a playground that is gone, and the next one has other ports.
void hint_at_stale_variables(const Global& global) {
  const char* endpoints = std::getenv("HOLDFAST_ENDPOINTS");
  const std::vector<std::string> tags = playground::running_tags();
  if (endpoints == nullptr || base::split_list(endpoints) != global.client.endpoints ||
      tags.size() != 1)
    return;
  const auto directory = playground::directory_of(tags[0]);
  const auto state = directory.is_ok() ? playground::load(directory.value()) : directory.status();
  if (!state.is_ok() || std::ranges::count(state->endpoints(), global.client.endpoints.front()) > 0)
    return;
  hint("HOLDFAST_ENDPOINTS does not name the playground that is up. For that one, run: eval \"$(" +
           playground::command_for("env", tags[0]) + ")\"",
       global.format);
}

/// A new user has no cluster yet, or has not said where it is.
void hint_at_endpoints(const client::ctl::Global& global) {
  if (global.format == client::ctl::Format::kJson || !global.playground.empty()) return;
  if (!global.has_default_endpoint) return hint_at_stale_variables(global);
  net::Loop loop;
  const std::string& address = global.client.endpoints.front();
  if (client::ctl::ask_members(loop, {address}, global.client.dial_timeout_ms).at(address)) return;
  const std::string silent = "no member answers at " + address + " (the default). Set --endpoints";
  const std::vector<std::string> tags = playground::running_tags();
  note(silent +
       (tags.empty() ? ", or run: holdfast playground up" : ", or use a playground that is up."));
  for (const std::string& tag : tags) {
    note("for \"" + tag + "\", add " + playground::flag_for(tag) +
         " to the command, or run: eval \"$(" + playground::command_for("env", tag) + ")\"");
  }
}

/// In `del --playground dev KEY`, the tag would begin a range in another playground.
base::Status check_for_stray_tag(int argc, char** argv) {
  const auto is_plain = [&](int i) {
    return i < argc && argv[i][0] != '-' && std::string_view(argv[i]) != "del";
  };
  bool deletes = false;
  for (int i = 1; i + 1 < argc && std::string_view(argv[i]) != "--"; ++i) {
    const std::string word = argv[i], next = argv[i + 1];
    deletes = deletes || word == "del";
    if (word != "--playground" || !is_plain(i + 1)) continue;
    if ((deletes && (is_plain(i - 1) || is_plain(i + 2))) ||
        std::ranges::count(playground::running_tags(), next) > 0)
      return bad("it takes no value. Write --playground-tag " + next +
                 "; if that word is no tag here, move --playground to the end");
  }
  return {};
}

/// Finds the playground, and loads the certificates. Returns an exit code.
int prepare_calls(Verb& verb, Global& global) {
  if (!verb.calls_endpoints() && verb.program() == nullptr) return kExitOk;
  const base::Status found = global.playground.empty() ? base::Status() : playground::reach(global);
  if (!found.is_ok())
    return fail_with(base::traits(found.code()).exit_code, "--playground", found, global.format);
  if (global.certs.empty() || !verb.calls_endpoints()) return kExitOk;
  auto credentials = net::Credentials::load(global.certs, !global.user.empty());
  if (!credentials) {
    const int exit_code = fail("--certs", credentials.status(), global.format);
    if (const char* set = std::getenv("HOLDFAST_CERTS"); set != nullptr && global.certs == set)
      hint("HOLDFAST_CERTS names that folder; unset it for a cluster without TLS", global.format);
    return exit_code;
  }
  credentials.value()->refresh_by_itself();  // `lock` and `watch` may run for years
  net::set_process_credentials(std::move(credentials).value());
  return kExitOk;
}

}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGPIPE, SIG_IGN);
  std::signal(SIGCHLD, SIG_DFL);  // if it stayed ignored, children would leave no exit code
  // The first process of a container gets only the signals that it handles.
  if (getpid() == 1)
    for (const int each : {SIGINT, SIGTERM})
      std::signal(each, [](int number) { _exit(128 + number); });
  // Holdfast itself starts this program with these two verbs. No user types them, so the parser
  // does not know them.
  const std::string_view verb = argc > 1 ? argv[1] : "";
  if (verb == lab::kChildVerb) return lab::run_child(argc, argv);
  if (verb == playground::kSuperviseVerb) return playground::run_supervisor(argc, argv);
  const Parsed parsed = parse(argc, argv, {playground::add_playground});
  const base::Status stray = check_for_stray_tag(argc, argv);
  // A stray tag is the likely cause of a usage error. One in JSON stays as it is.
  if (parsed.verb == nullptr && parsed.exit_code == kExitUsage && !stray.is_ok() &&
      !parsed.text.starts_with('{'))
    return fail_with(kExitUsage, "--playground", stray, Format::kSimple);
  if (parsed.verb == nullptr)
    return print(parsed.exit_code == kExitOk ? stdout : stderr, parsed.text, parsed.exit_code);
  if (parsed.global.format != Format::kJson) warn_of_slips();
  base::forbid_core_dumps();  // many commands read a private key or a password
  Global global = parsed.verb->global_flags(parsed.global);
  if (!stray.is_ok()) return fail_with(kExitUsage, "--playground", stray, global.format);
  if (const int code = prepare_calls(*parsed.verb, global)) return code;
  global.client.identity = client::identity_of_environment();
  if (!parsed.verb->calls_endpoints()) global.client.cluster = {};  // as for a playground
  global.client.known = client::KnownCluster::of(global.client);
  if (parsed.verb->waits_for_members() && global.has_default_endpoint) hint_at_endpoints(global);
  const base::Status known =
      !global.user.empty() && parsed.verb->needs_user() ? log_in_user(global) : base::Status::ok();
  const int exit_code = known.is_ok() ? parsed.verb->run(global)
                                      : fail("--user " + global.user, known, global.format);
  if (exit_code == kExitUnavailable && parsed.verb->calls_endpoints()) hint_at_endpoints(global);
  return exit_code;
}

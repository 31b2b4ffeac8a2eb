#include "cli/command/report.h"

#include <unistd.h>

#include <nlohmann/json.hpp>

#include "base/command/failure.h"
#include "base/text.h"
#include "base/wire_names.h"
#include "cli/command/print.h"
#include "net/address.h"

namespace client::ctl {
namespace {

const char* advice(const std::string& what, const base::Status& status) {
  const base::CodeTraits& code = base::traits(status.code());
  if (code.applied == base::Applied::kUnknown && what == "move-leader") {
    return "`holdfast status` shows who leads now, and who lags. It is safe to try again; a longer "
           "--timeout gives the member more time to catch up.";
  }
  if (code.applied == base::Applied::kUnknown)
    return "It may or may not have been done, and may still be. A read cannot rule that out.";
  if (code.code == base::Code::kNoLeader)
    return "`holdfast status` shows what the members lack. It is safe to try again.";
  if (code.code == base::Code::kUnavailable &&
      status.detail().find(base::tag::kCannotConnect) != std::string::npos)
    return "Check the endpoints, and that the members run. It is safe to try again.";
  return code.retryable ? "It is safe to try again." : nullptr;
}

/// Whether `holdfast resolve` can say what became of the call.
bool can_be_resolved(const Outcome& outcome) {
  return outcome.status.applied() == base::Applied::kUnknown && outcome.session;
}

/// A call's detail begins with the member that has answered. If any member would refuse the call,
/// its address comes last.
std::string cause_of(const Outcome& outcome) {
  const base::Status& status = outcome.status;
  const std::size_t end = status.detail().find(": ");
  const std::string address = status.detail().substr(0, end);
  if (outcome.trace == 0 || status.retryable() || end == std::string::npos ||
      !net::parse_address(address))
    return base::cause_of(status);
  return base::cause_of({status.code(), status.detail().substr(end + 2)}) + " (at " + address + ")";
}

}  // namespace

int print(std::FILE* to, const std::string& text, int exit_code) {
  const bool for_people = to == stderr || ::isatty(::fileno(to)) != 0;
  const std::string shown = for_people ? base::printable_lines(text) : "";
  const std::string& bytes = for_people ? shown : text;
  if (std::fwrite(bytes.data(), 1, bytes.size(), to) == bytes.size() && std::fflush(to) == 0)
    return exit_code;
  std::fprintf(stderr, "holdfast: the output cannot be written%s\n",
               exit_code == kExitOk ? "; the command itself succeeded" : "");
  return exit_code == kExitOk ? kExitFailure : exit_code;
}

void warn_of_old_state(const std::string& what, const Header& header) {
  if (!header.lacks_writes) return;
  note(what + ": warning: this is revision " + std::to_string(header.revision.value) +
       ", and the member's log has more writes, which may have been acknowledged. It has "
       "restarted, and needs a leader to apply them. Start the other members; if the majority is "
       "lost for good, run `holdfast recover`");
}

void note(const std::string& text) {
  std::fprintf(stderr, "holdfast: %s\n", base::printable(text).c_str());
}

void hint(const std::string& text, Format format) {
  if (format != Format::kJson && ::isatty(STDERR_FILENO) != 0) note(text);
}

int fail(const std::string& what, const base::Status& status, Format format) {
  Outcome outcome;
  outcome.status = status;
  return fail(what, outcome, format);
}

int fail_with(int exit_code, const std::string& what, const base::Status& status, Format format,
              const std::string& applied) {
  if (format != Format::kJson)
    return print(stderr, "holdfast: " + what + ": " + status.detail() + "\n", exit_code);
  nlohmann::ordered_json json = base::failure_json(what, status, exit_code);
  if (!applied.empty()) json["error"]["applied"] = applied;
  if (applied == "yes") json["error"]["retryable"] = false;
  return print(stderr, json_line(json), exit_code);
}

int fail(const std::string& what, const Outcome& outcome, Format format) {
  if (outcome.lacks_results && outcome.status.code() == base::Code::kSequenceForgotten)
    return fail_with(kExitUnknown, what, outcome.status, format, "yes");
  const base::Code code = outcome.status.code();
  const int exit_code = print(stderr, failure(what, outcome, format), base::traits(code).exit_code);
  // If the call never reached a member, no member has a trace of it. kTimeoutBeforeSend may come
  // from a member, which did not answer a read in time.
  const bool sent = base::traits(code).applied == base::Applied::kUnknown ||
                    code == base::Code::kTimeoutBeforeSend;
  if (format == Format::kJson || outcome.trace == 0 || !sent) return exit_code;
  if (can_be_resolved(outcome)) {
    const std::string id =
        std::to_string(outcome.session.value) + " " + std::to_string(outcome.sequence);
    print(stderr, "`holdfast resolve " + id + "` says what became of it\n", exit_code);
  }
  const std::string trace = base::to_hex(outcome.trace);
  return print(stderr, "trace " + trace + ": `holdfast trace " + trace + "` says where it waited\n",
               exit_code);
}

std::string failure(const std::string& what, const Outcome& outcome, Format format) {
  const base::Status& status = outcome.status;
  const base::CodeTraits& traits = base::traits(status.code());
  if (format == Format::kJson) {
    nlohmann::ordered_json json = base::failure_json(what, status, traits.exit_code);
    nlohmann::ordered_json& error = json["error"];
    if (can_be_resolved(outcome)) {
      error["session"] = outcome.session.value;
      error["sequence"] = outcome.sequence;
    }
    return json_line(json);
  }
  std::string text = "holdfast: " + base::printable(what + ": " + cause_of(outcome)) + "\n";
  const char* then = advice(what, status);
  if (then != nullptr) text += std::string(then) + "\n";
  return text;
}

}  // namespace client::ctl

#include "cli/report.h"

#include <unistd.h>

#include <nlohmann/json.hpp>

#include "base/text.h"
#include "cli/print.h"

namespace client::ctl {
namespace {

const char* advice(base::Applied applied, bool retryable) {
  if (applied == base::Applied::kUnknown)
    return "It may or may not have been done, and may still be. A read cannot rule that out.";
  return retryable ? "It is safe to try again." : nullptr;
}

/// Whether `holdfast resolve` can say what became of the call.
bool can_be_resolved(const Outcome& outcome) {
  return outcome.status.applied() == base::Applied::kUnknown && outcome.session;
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

int fail(const std::string& what, const base::Status& status, Format format) {
  Outcome outcome;
  outcome.status = status;
  return fail(what, outcome, format);
}

int fail(const std::string& what, const Outcome& outcome, Format format) {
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
    const char* applied = traits.applied == base::Applied::kUnknown ? "unknown" : "no";
    nlohmann::ordered_json error = {{"command", what},
                                    {"code", traits.name},
                                    {"text", traits.text},
                                    {"detail", status.detail()},
                                    {"applied", applied},
                                    {"retryable", traits.retryable},
                                    {"exit_code", traits.exit_code}};
    if (can_be_resolved(outcome)) {
      error["session"] = outcome.session.value;
      error["sequence"] = outcome.sequence;
    }
    return json_line({{"error", std::move(error)}});
  }
  std::string text = "holdfast: " + base::printable(what + ": " + status.to_string()) + "\n";
  const char* then = advice(traits.applied, traits.retryable);
  if (then != nullptr) text += std::string(then) + "\n";
  return text;
}

}  // namespace client::ctl

#include "jepsen/check_command.h"

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <iostream>

#include "base/clock.h"
#include "base/text.h"
#include "jepsen/history/files.h"
#include "jepsen/history/json_lines.h"
#include "jepsen/report/page.h"
#include "jepsen/report/report.h"
#include "jepsen/result.h"

namespace jepsen {
namespace {

double seconds_since(std::uint64_t start_us) {
  return static_cast<double>(base::boot_us() - start_us) / 1e6;
}

/// The verdict that a recorded history should get, which its folder tells.
std::optional<Verdict> expected(const std::string& path) {
  if (path.find("/good/") != std::string::npos) return Verdict::kValid;
  if (path.find("/bad/") != std::string::npos) return Verdict::kInvalid;
  return std::nullopt;
}

void tell_unreadable(const std::string& path, const std::string& why, const CheckArguments& how) {
  const std::string verdict = name_of(Verdict::kUnknown);
  std::fprintf(stderr, "holdfast-jepsen: %s\n", base::printable(why).c_str());
  if (how.as_json) {
    Value result = Value::map();
    result.set("name", Value::text_of(path))
        .set("verdict", Value::text_of(verdict))
        .set("why", Value::text_of(why));
    std::puts(to_json(result).c_str());
  }
  // An earlier page would go on showing its verdict.
  std::error_code error;
  if (std::filesystem::exists(how.html, error))
    (void)write_page(how.html, page(path, "<h1>" + escaped(path) + ": " + badge(verdict) +
                                              "</h1>\n<p>" + escaped(why) + "</p>\n"));
}

bool check_file(const std::string& path, const CheckArguments& how) {
  const std::uint64_t start_us = base::boot_us();
  auto history =
      path == "-" ? read_history(path, std::cin, how.keyed) : read_history(path, how.keyed);
  if (!history.is_ok()) {
    tell_unreadable(path, history.status().detail(), how);
    return false;
  }
  const double read_s = seconds_since(start_us);
  CheckOptions options;
  options.initial = history.value().values.number_of(how.initial);
  // A register that begins with a value is that of Knossos, where a read of nil says nothing.
  if (!how.initial.is_nil()) options.nil_reads = CheckOptions::NilReads::kAnything;
  if (how.nil_is_absent)
    options.nil_reads =
        *how.nil_is_absent ? CheckOptions::NilReads::kNoValue : CheckOptions::NilReads::kAnything;
  if (!how.releases.empty()) options.only_owners_release = how.releases == "owner";
  options.ignores_tokens = how.ignores_tokens;
  // The history of a run has its flags.
  if (how.model.empty()) {
    options.promise = promise_of_run(history.value());
  } else {
    options.promise.model = &model_named(how.model);
  }
  if (!how.allowed.empty()) options.promise.allowed = how.allowed;
  options.states_max = how.states_max;
  options.expired = expires_after(how.seconds_max);
  const std::uint64_t read_us = base::boot_us();
  const Judgement judgement = check(history.value(), options);
  if (how.as_json) {
    CellResult result = result_of(path, history.value(), judgement);
    result.took_ms = (base::boot_us() - start_us) / 1000;
    std::puts(json_of(result, judgement).c_str());
  } else {
    std::printf("%s: %s, %zu operations, read in %.2f s, checked in %.2f s; model: %s\n%s",
                base::printable(path).c_str(), name_of(judgement.verdict), history->size(), read_s,
                seconds_since(read_us), judgement.model.c_str(), words_of(judgement).c_str());
  }
  std::FILE* const for_people = how.as_json ? stderr : stdout;
  std::fflush(stdout);
  if (!how.html.empty()) {
    const base::Status written = write_page(how.html, page_of(path, history.value(), judgement));
    if (!written.is_ok()) {
      std::fprintf(stderr, "holdfast-jepsen: %s\n", written.detail().c_str());
      return false;
    }
    std::fprintf(for_people, "read %s\n", how.html.c_str());
  }
  const auto wanted = how.expect ? expected(path) : std::nullopt;
  if (!wanted) return judgement.verdict == Verdict::kValid;
  // A good history may hold nothing that can be checked.
  const bool as_expected = judgement.verdict == *wanted ||
                           (*wanted == Verdict::kValid && judgement.verdict == Verdict::kEmpty);
  if (!as_expected)
    std::fprintf(for_people, "  NOT AS EXPECTED: it is known to be %s\n", name_of(*wanted));
  return as_expected;
}

/// `--html a.edn b.edn` must not destroy a history.
bool may_become_page(const std::string& path) {
  std::error_code error;
  char first = '<';
  if (std::filesystem::is_regular_file(path, error)) std::ifstream(path) >> first;
  return first == '<';
}

}  // namespace

std::function<bool()> expires_after(std::uint32_t seconds) {
  const std::uint64_t end_ms = base::boot_ms() + std::uint64_t{seconds} * 1000;
  return [end_ms] { return base::boot_ms() >= end_ms; };
}

std::string words_of(const Judgement& judgement) {
  std::string text;
  if (!judgement.anomalies.empty())
    text += "  anomalies: " + base::printable(judgement.anomalies) + "\n";
  if (!judgement.allowed.empty()) text += "  allowed: " + judgement.allowed + "\n";
  for (const Finding& finding : judgement.findings) {
    text += "  " + finding.checker + ": " + verdict_of(finding) + ": " +
            base::printable(finding.why) + "\n";
    for (const std::string& words : finding.words) text += "      " + base::printable(words) + "\n";
  }
  for (const std::string& calls : judgement.calls)
    text += "  calls of " + base::printable(calls) + "\n";
  const Outcomes& outcomes = judgement.outcomes;
  if (outcomes.resolved + outcomes.seen + outcomes.open > 0)
    text += "  indeterminate writes: " + std::to_string(outcomes.seen) + " read later, " +
            std::to_string(outcomes.resolved) + " resolved by the store, " +
            std::to_string(outcomes.open) + " unresolved\n";
  for (const std::string& remark : judgement.remarks)
    text += "  note: " + base::printable(remark) + "\n";
  return text;
}

int run_check(const CheckArguments& arguments) {
  if (!arguments.html.empty() && (arguments.files.size() > 1 || !may_become_page(arguments.html))) {
    std::fputs(
        "holdfast-jepsen: --html draws one history, and replaces only a page: check --html "
        "PAGE.html HISTORY\n",
        stderr);
    return 2;
  }
  std::size_t right = 0;
  for (const std::string& file : arguments.files) right += check_file(file, arguments) ? 1 : 0;
  if (arguments.files.size() > 1 && !arguments.as_json)
    std::printf("%zu of %zu %s\n", right, arguments.files.size(),
                arguments.expect ? "as expected" : "valid");
  return right == arguments.files.size() ? 0 : 1;
}

}  // namespace jepsen

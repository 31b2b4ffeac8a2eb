// `holdfast fault`: sets, clears and lists the faults that one member injects into itself.
#include <memory>
#include <utility>

#include "cli/command/ask_members.h"
#include "cli/command/bad_argument.h"
#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "cli/diagnose/faults.h"
#include "client/client.h"
#include "client/known_cluster.h"

namespace client::ctl {
namespace {

using Faults = base::Result<std::vector<Fault>>;

std::string state_of(const Fault& fault) {
  if (!fault.on) return "off";
  if (fault.left_ms == 0) return "on";
  return "on, " + std::to_string((fault.left_ms + 999) / 1000) + "s left";
}

std::string table_of(const std::vector<Fault>& faults) {
  std::vector<std::vector<std::string>> rows = {{"FAULT", "STATE", "STRENGTH", "HITS", "WHAT"}};
  for (const Fault& fault : faults) {
    rows.push_back({fault.name, state_of(fault), fault.parameter.empty() ? "-" : fault.parameter,
                    std::to_string(fault.hits), fault.what});
  }
  return table(rows);
}

/// Changes the faults of a member. Returns all its faults afterwards. Errors: those of
/// client::fault().
Faults change_faults(const std::string& endpoint, const FaultChange& change,
                     const Options& options) {
  const std::uint32_t timeout_ms = options.timeout_ms;
  net::Loop loop;
  if (options.cluster) {
    const auto told = ask_endpoints(loop, {endpoint}, timeout_ms).at(endpoint);
    if (!told.is_ok()) return told.status();
    if (const base::ClusterId its = told->header.cluster; its && its != options.cluster)
      return base::Status(base::Code::kWrongCluster,
                          endpoint + " " + options.known->why_stranger(its));
  }
  return loop.wait_for(fault(loop, endpoint, change, timeout_ms, options.identity),
                       max_question_ms(timeout_ms),
                       base::Status(base::Code::kUnavailable, "no answer"));
}

class FaultVerb final : public Verb {
 public:
  explicit FaultVerb(CLI::App& app) {
    app.add_option("WORDS", words_,
                   "NAME [KEY=VALUE]...: inject it; clear [NAME]: end it, or all; nothing: list");
    add_duration(app, "--for", for_ms_, "how long the fault lasts (default: until it is cleared)");
    app.footer(
        "holdfast --endpoints HOST:PORT fault slow-log-sync delay=200ms --for 30s\n"
        "The member must run with --allow-faults.");
  }

  base::Status prepare(const Global& /*global*/) override {
    if (words_.empty() || words_.front() == "list") return {};
    if (words_.front() == "clear") {
      if (words_.size() > 2) return bad("fault clear: one name, or none for all");
      change_.kind = FaultChange::Kind::kClear;
      if (words_.size() == 2) change_.name = words_[1];
      return {};
    }
    change_.kind = FaultChange::Kind::kSet;
    change_.name = words_.front();
    change_.for_ms = for_ms_;
    for (std::size_t i = 1; i < words_.size(); ++i) {
      const std::size_t at = words_[i].find('=');
      if (at == std::string::npos || at == 0)
        return bad("fault: \"" + words_[i] + "\" is not KEY=VALUE, such as delay=200ms");
      change_.parameters.emplace_back(words_[i].substr(0, at), words_[i].substr(at + 1));
    }
    return {};
  }

  int run(const Global& global) override {
    const std::vector<std::string>& endpoints = global.client.endpoints;
    if (endpoints.size() != 1) {
      return fail_with(kExitUsage, "fault",
                       bad("name the one member that is meant with --endpoints HOST:PORT"),
                       global.format);
    }
    const Faults faults = change_faults(endpoints.front(), change_, global.client);
    if (!faults.is_ok()) return fail("fault", faults.status(), global.format);
    const bool json = global.format == Format::kJson;
    return print(stdout, json ? json_line(json_of(faults.value())) : table_of(faults.value()),
                 kExitOk);
  }

 private:
  std::vector<std::string> words_;
  std::uint32_t for_ms_ = 0;
  FaultChange change_;  // what words_ and for_ms_ stand for
};

}  // namespace

void add_fault(Verbs& to) {
  to.add<FaultVerb>("fault", "inject a fault into one member, list or clear them");
}

}  // namespace client::ctl

// The command line `holdfast-sim`: runs seeds of the simulator, and prints which failed and how to
// replay them. See docs/testing.md.
#include <unistd.h>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <string>

#include <CLI/CLI.hpp>

#include "base/command/help.h"
#include "base/command/output.h"
#include "base/command/usage.h"
#include "sim/campaign.h"
#include "sim/diagnoses/diagnosis_table.h"
#include "sim/scenarios/scenario_table.h"

namespace {

void print_last_words(int) {
  const char* words = sim::last_words();
  if (write(STDERR_FILENO, words, std::strlen(words)) < 0) return;
}

bool parse_seeds(const std::string& text, sim::CampaignOptions& options) {
  unsigned long long a = 0;
  unsigned long long b = 0;
  int end = 0;
  if (std::sscanf(text.c_str(), "%llu..%llu%n", &a, &b, &end) != 2) return false;
  if (static_cast<std::size_t>(end) != text.size() || a > b) return false;
  options.first = a;
  options.last = b;
  return true;
}

bool parse_faults(const std::string& text, sim::CampaignOptions& options) {
  options.only_faults.emplace();
  if (text == "none") return true;
  for (const std::string& number : CLI::detail::split(text, ',')) {
    unsigned long long value = 0;
    int end = 0;
    const bool whole = std::sscanf(number.c_str(), "%llu%n", &value, &end) == 1 &&
                       static_cast<std::size_t>(end) == number.size();
    if (!whole) return false;
    options.only_faults->insert(value);
  }
  return true;
}

int usage(const char* option, const char* expected, const std::string& found) {
  std::fprintf(stderr, "holdfast-sim: %s: expected %s, not %s\n", option, expected, found.c_str());
  return 2;
}

bool is_usual(std::size_t nodes) {
  return nodes == 0 || nodes == 3 || nodes == 5;
}

int diagnose(const CLI::App& app, const sim::CampaignOptions& options, bool outages) {
  for (const char* flag : {"--scenario", "--short", "--worlds", "--resume", "--only-faults",
                           "--shrink", "--each", "--print-coverage"}) {
    if (app.count(flag) > 0)
      return usage(outages ? "--outages" : "--diagnoses", "seeds, --nodes, --jobs or --trace",
                   flag);
  }
  return outages ? sim::run_outages(options) : sim::run_diagnoses(options);
}

sim::Worlds worlds_of(const std::string& word) {
  if (word == "mixed") return sim::Worlds::kMixed;
  return word == "fast" ? sim::Worlds::kFast : sim::Worlds::kDrawn;
}

int simulate(int argc, char** argv) {
  CLI::App app{"Runs whole clusters on one thread from one seed, and checks what they promise.",
               "holdfast-sim"};
  base::use_plain_help(app);
  sim::CampaignOptions options;
  std::uint64_t seed = 0;
  std::string seeds;
  std::string faults;
  std::string worlds;
  std::vector<std::string> scenarios;
  bool shorter = false, shrinks = false, whole_only = false, diagnoses = false, outages = false;
  auto* one = app.add_option("--seed", seed, "One seed");
  auto* many = app.add_option("--seeds", seeds, "Seeds A..B, both included (1..200)");
  one->excludes(many);
  app.add_option("--scenario", scenarios,
                 "Scenario files (see `holdfast playground run`): runs each with every seed, and "
                 "with three and five nodes, and prints a line of figures")
      ->check(CLI::ExistingFile);
  app.add_option("--nodes", options.nodes,
                 "1 to 7; 3 or 5 with --scenario or --diagnoses; by the seed if not given")
      ->check(CLI::Range(std::size_t{1}, sim::kMostNodes));
  app.add_flag("--short", shorter, "4 to 11 simulated seconds a seed, not 60 and more");
  app.add_option(
         "--worlds", worlds,
         "drawn: each seed draws round trips, fsync times and link rates; fast (default): none "
         "does; mixed: a third do")
      ->check(CLI::IsMember({"mixed", "fast", "drawn"}));
  app.add_option("--jobs", options.jobs, "Seeds side by side")->check(CLI::Range(1, 256));
  app.add_option("--resume", options.resume,
                 "Keeps the progress in this file, and resumes from it");
  app.add_option("--only-faults", faults,
                 "Injects only these of the planned faults, by number: 3,17")
      ->needs(one);
  app.add_flag("--shrink", shrinks, "Finds few faults that are enough for the seed to fail")
      ->needs(one);
  app.add_flag("--no-shrink", whole_only, "Does not look for fewer faults when a seed fails");
  app.add_flag("--trace", options.trace, "Prints every event, and does not shrink a failure")
      ->needs(one);
  app.add_flag("--fail-fast", options.fail_fast, "Stops at the first failure");
  app.add_flag("--each", options.each, "Prints a line for each seed, with the hash of its trace");
  app.add_flag("--print-coverage", options.coverage,
               "Prints at the end how often each thing happened");
  app.add_flag("--diagnoses", diagnoses, "Checks each diagnosis against the injected faults");
  app.add_flag("--outages", outages, "Checks what `status` says of writes under several faults");
  try {
    base::parse_words(app, argc, argv);
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return app.exit(error);
    std::fprintf(stderr, "holdfast-sim: %s\n%s", error.what(), base::usage_hint(app).c_str());
    return 2;
  }
  options.length = shorter ? sim::Length::kShort : sim::Length::kWhole;
  if (!worlds.empty()) options.worlds = worlds_of(worlds);
  options.shrinks = !whole_only && !options.trace;
  if (one->count() > 0) options.first = options.last = seed;
  if (many->count() > 0 && !parse_seeds(seeds, options)) {
    return usage("--seeds", "A..B with A <= B", seeds);
  }
  if (!faults.empty() && !parse_faults(faults, options)) {
    return usage("--only-faults", "numbers with commas between them, or none", faults);
  }
  if ((diagnoses || outages || !scenarios.empty()) && !is_usual(options.nodes))
    return usage("--nodes", "3 or 5 with --scenario or --diagnoses", std::to_string(options.nodes));
  if (diagnoses || outages) return diagnose(app, options, outages);
  if (shrinks) return sim::shrink_seed(options, seed);
  std::signal(SIGABRT, print_last_words);
  if (!scenarios.empty()) return sim::run_scenarios(scenarios, options);
  return sim::run_campaign(options);
}

}  // namespace

int main(int argc, char** argv) {
  std::signal(SIGCHLD, SIG_DFL);  // if it stayed ignored, children would leave no exit code
  return base::flush_output("holdfast-sim", simulate(argc, argv));
}

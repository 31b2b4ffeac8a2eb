// `holdfast playground load`: offers an open load (lab/offer.h), and prints each second of it.
#include <algorithm>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "cli/command/bad_argument.h"
#include "cli/command/flags.h"
#include "cli/command/report.h"
#include "cli/playground/open_loop.h"
#include "cli/playground/playground.h"

namespace client::ctl::playground {
namespace {

std::string line_of(const lab::OfferSecond& second, Format format) {
  const nlohmann::ordered_json fields = {{"second", second.number},
                                         {"offered", second.offered},
                                         {"goodput", second.goodput},
                                         {"retries", second.retries},
                                         {"failed", second.failed}};
  if (format == Format::kJson) return fields.dump() + "\n";
  std::string line = second.number == 1 ? "  SECOND OFFERED GOODPUT RETRIES  FAILED\n" : "";
  for (const auto& each : fields) {
    const std::string text = each.dump();
    line += std::string(8 - std::min<std::size_t>(7, text.size()), ' ') + text;
  }
  return line + "\n";
}

class LoadVerb final : public PlaygroundVerb {
 public:
  explicit LoadVerb(CLI::App& app) : PlaygroundVerb(app) {
    app.add_option("--rate", offer_.rate, "new puts a second (default 100)")
        ->check(CLI::Range(1, int{lab::Offer::kMaxRate}));
    add_duration(app, "--duration", offer_.duration_ms, "how long (default 10s)");
    app.add_option("--burst-rate", offer_.burst_rate, "the rate of a burst that begins after 2 s")
        ->check(CLI::Range(1, int{lab::Offer::kMaxRate}));
    add_duration(app, "--burst-duration", offer_.burst_ms, "how long it lasts (default 3s)");
    add_size(app, "--value-size", offer_.value_bytes, lab::Offer::kMaxValueBytes,
             "bytes in each value (default 256)");
    add_duration(app, "--patience", offer_.patience_ms, "the timeout of an attempt (default 1s)");
    app.add_option("--attempts", offer_.attempts, "how often a put is tried (default 3)")
        ->check(CLI::Range(1, int{lab::Offer::kMaxAttempts}));
  }

  base::Status prepare(const Global& global) override {
    if (global.client.pinned)
      return bad("--pinned: the load goes to all members of the playground");
    return offer_.check();
  }

 private:
  int run_at(const Global& global, const std::string& directory) override {
    const auto state = ask_state(tag(), directory);
    if (!state.is_ok())
      return fail_with(kExitFailure, "playground load", state.status(), global.format);
    net::Loop loop;
    OpenLoop load(loop, offer_, state.value().endpoints());
    bool has_succeeded = false;
    while (!load.has_ended()) {
      const auto second = load.wait_and_turn();
      if (!second) continue;
      has_succeeded |= second->goodput > 0;
      if (print(stdout, line_of(*second, global.format), kExitOk) != kExitOk) return kExitFailure;
    }
    if (has_succeeded) return kExitOk;
    return fail_with(kExitFailure, "playground load", load.last_failure(), global.format);
  }

  lab::Offer offer_;
};

}  // namespace

void add_load(Verbs& to) {
  to.add<LoadVerb>("load", "offer puts at a rate, and show the goodput by the second");
}

}  // namespace client::ctl::playground

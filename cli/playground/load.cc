// `holdfast playground load`: puts at a fixed rate, from clients that time out and try again.
// Unlike those of `bench`, they do not slow down with the cluster, so an overload can feed itself.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cli/bad_argument.h"
#include "cli/flags.h"
#include "cli/playground/playground.h"
#include "cli/report.h"
#include "client/client.h"
#include "client/identity.h"

namespace client::ctl::playground {
namespace {

struct Offer {
  std::uint32_t rate = 100, duration_ms = 10'000;
  std::uint32_t burst_rate = 0, burst_ms = 3000;
  std::size_t value_bytes = 256;
  std::uint32_t patience_ms = 1000, attempts = 3;

  std::uint32_t rate_in(std::uint64_t second) const {
    constexpr std::uint64_t kCalmSeconds = 2;
    const bool bursts = second >= kCalmSeconds && (second - kCalmSeconds) * 1000 < burst_ms;
    return bursts && burst_rate != 0 ? burst_rate : rate;
  }
};

class OpenLoop final : private kj::TaskSet::ErrorHandler {
 public:
  struct Second {
    std::uint64_t offered = 0, goodput = 0, retries = 0, failed = 0;
  };

  OpenLoop(const Offer& offer, const std::vector<std::string>& endpoints) : offer_(offer) {
    constexpr int kConnections = 8;
    const Options options{.endpoints = endpoints,
                          .timeout_ms = offer.patience_ms,
                          .identity = identity_of_environment()};
    for (int i = 0; i < kConnections; ++i) clients_.push_back(Client::make(loop_, options).value());
  }

  /// Offers so many puts, evenly over the next second.
  Second run_second(std::uint32_t rate) {
    const std::uint64_t began_ms = base::boot_ms();
    for (std::uint64_t ms = 0; ms < 1000;) {
      (void)loop_.wait(loop_.timer().afterDelay(kj::MILLISECONDS), 1000);
      ms = std::min<std::uint64_t>(base::boot_ms() - began_ms, 1000);
      for (; second_.offered * 1000 < rate * ms; ++second_.offered)
        put(puts_++ % clients_.size(), 1);
    }
    return std::exchange(second_, {});
  }
  const base::Status& last_failure() const { return last_failure_; }

 private:
  void put(std::size_t client, std::uint32_t attempt) {
    const kv::PutOperation put_value{kOwnPrefix + "load/" + std::to_string(client),
                                     std::string(offer_.value_bytes, 'v')};
    tasks_.add(clients_[client]->write({.then = {put_value}}).then([=, this](Outcome&& outcome) {
      if (outcome.status.is_ok()) {
        ++second_.goodput;
        return;
      }
      last_failure_ = outcome.status;
      ++(attempt < offer_.attempts ? second_.retries : second_.failed);
      if (attempt < offer_.attempts) put(client, attempt + 1);
    }));
  }
  /// A write that fails has an Outcome.
  void taskFailed(kj::Exception&&) override {}

  const Offer offer_;
  net::Loop loop_;
  std::vector<std::unique_ptr<Client>> clients_;
  std::uint64_t puts_ = 0;
  Second second_;
  base::Status last_failure_{base::Code::kTimeout, "no put was answered"};
  kj::TaskSet tasks_{*this};
};

std::string line_of(std::uint64_t number, const OpenLoop::Second& second, Format format) {
  const nlohmann::ordered_json fields = {{"second", number},
                                         {"offered", second.offered},
                                         {"goodput", second.goodput},
                                         {"retries", second.retries},
                                         {"failed", second.failed}};
  if (format == Format::kJson) return fields.dump() + "\n";
  std::string line = number == 1 ? "  SECOND OFFERED GOODPUT RETRIES  FAILED\n" : "";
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
        ->check(CLI::Range(1, 100'000));
    add_duration(app, "--duration", offer_.duration_ms, "how long (default 10s)");
    app.add_option("--burst-rate", offer_.burst_rate, "the rate of a burst that begins after 2 s")
        ->check(CLI::Range(1, 100'000));
    add_duration(app, "--burst-duration", offer_.burst_ms, "how long it lasts (default 3s)");
    add_size(app, "--value-size", offer_.value_bytes, 1536 << 10,
             "bytes in each value (default 256)");
    add_duration(app, "--patience", offer_.patience_ms, "the timeout of an attempt (default 1s)");
    app.add_option("--attempts", offer_.attempts, "how often a put is tried (default 3)")
        ->check(CLI::Range(1, 100));
  }

  base::Status prepare(const Global& global) override {
    if (global.client.pinned)
      return bad("--pinned: the load goes to all members of the playground");
    const double open_puts =
        std::max(offer_.rate, offer_.burst_rate) * (offer_.patience_ms / 1000.0) * offer_.attempts;
    if (open_puts * static_cast<double>(offer_.value_bytes) <= 1e9) return {};
    return bad(
        "the puts that wait could take over 1 GB; lower the rate, --value-size or --patience");
  }

 private:
  int run_at(const Global& global, const std::string& directory) override {
    const auto state = ask_state(tag(), directory);
    if (!state.is_ok())
      return fail_with(kExitFailure, "playground load", state.status(), global.format);
    OpenLoop load(offer_, state.value().endpoints());
    bool has_succeeded = false;
    for (std::uint64_t i = 0; i * 1000 < offer_.duration_ms; ++i) {
      const OpenLoop::Second second = load.run_second(offer_.rate_in(i));
      has_succeeded |= second.goodput > 0;
      if (print(stdout, line_of(i + 1, second, global.format), kExitOk) != kExitOk)
        return kExitFailure;
    }
    if (has_succeeded) return kExitOk;
    return fail_with(kExitFailure, "playground load", load.last_failure(), global.format);
  }

  Offer offer_;
};

}  // namespace

void add_load(Verbs& to) {
  to.add<LoadVerb>("load", "offer puts at a rate, and show the goodput by the second");
}

}  // namespace client::ctl::playground

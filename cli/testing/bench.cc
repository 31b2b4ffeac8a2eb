// `holdfast bench`, a load generator. Each of N clients makes one call after the other, or all
// together make calls at a fixed rate. Everything runs on one loop.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "base/random.h"
#include "base/text.h"
#include "cli/command/ask_members.h"
#include "cli/command/bad_argument.h"
#include "cli/command/flags.h"
#include "cli/command/report.h"
#include "cli/command/verb.h"
#include "cli/diagnose/cluster_status.h"
#include "cli/testing/bench_report.h"
#include "client/client.h"

namespace client::ctl {
namespace {

/// At most so many of the N clients share a client::Client, and with it a session and its
/// connections.
constexpr std::uint32_t kClientsPerSession = 512;
constexpr std::uint32_t kStatusMs = 1000;

/// Numbers have a fixed width, so that keys sort as the numbers do.
std::string key_of(std::uint64_t number) {
  char key[32];
  std::snprintf(key, sizeof key, "%012llu", static_cast<unsigned long long>(number));
  return key;
}

/// Without a rate, each client starts its next call when its last one is done, until the time is
/// over. With a rate, calls start at fixed times, and each latency counts from the time at which
/// the call was due. So a stall counts for all calls that it delays.
class BenchRun final : private kj::TaskSet::ErrorHandler {
 public:
  BenchRun(net::Loop& loop, const Benchmark& how, std::vector<std::unique_ptr<Client>>& clients)
      : loop_(loop),
        how_(how),
        clients_(clients),
        random_(how_.seed),
        value_(how_.value_bytes, 'x'),
        tasks_(*this) {}

  /// May be called once. Returns when the last call is done.
  BenchReport run(std::uint32_t call_timeout_ms) {
    start_us_ = base::boot_us();
    end_us_ = start_us_ + std::uint64_t{how_.duration_ms} * 1000;
    if (how_.rate > 0) {
      tasks_.add(pace());
    } else {
      for (std::uint32_t i = 0; i < how_.clients; ++i)
        tasks_.add(chain(*clients_[i % clients_.size()]));
    }
    if (isatty(STDERR_FILENO) != 0) tasks_.add(progress());
    auto all = tasks_.onEmpty();
    if (!loop_.wait(kj::mv(all), how_.duration_ms + call_timeout_ms + 2000))
      std::fprintf(stderr, "holdfast: bench: some calls did not end; they are not counted\n");
    report_.seconds = static_cast<double>(base::boot_us() - start_us_) / 1e6;
    note_gap();
    for (const auto& client : clients_) {
      report_.retries += client->retries();
      for (const EndpointReport& each : client->report()) report_.add(each);
    }
    return report_;
  }

  const base::Status& last_failure() const { return last_failure_; }

 private:
  kj::Promise<void> chain(Client& client) {
    if (base::boot_us() >= end_us_) return kj::READY_NOW;
    const std::uint64_t sent_us = base::boot_us();
    return call(client).then([this, &client, sent_us](Outcome&& outcome) {
      count(outcome, base::boot_us() - sent_us);
      // This adds a new task, because a chain of promises would grow with each call.
      tasks_.add(chain(client));
    });
  }

  kj::Promise<void> pace() {
    for (;;) {
      const std::uint64_t due_us = start_us_ + started_ * 1'000'000 / how_.rate;
      if (due_us >= end_us_) return kj::READY_NOW;
      if (due_us > base::boot_us() || under_way_ >= how_.clients) break;
      Client& client = *clients_[started_ % clients_.size()];
      ++started_;
      ++under_way_;
      tasks_.add(call(client).then([this, due_us](Outcome&& outcome) {
        --under_way_;
        count(outcome, base::boot_us() - due_us);
      }));
    }
    return loop_.timer().afterDelay(1 * kj::MILLISECONDS).then([this] { tasks_.add(pace()); });
  }

  kj::Promise<Outcome> call(Client& client) {
    std::string key = how_.prefix + key_of(random_.below(how_.key_space));
    if (!how_.writes) {
      return client.get(std::move(key),
                        how_.stale ? Consistency::kSerializable : Consistency::kLinearizable);
    }
    // Each value is different, so that nothing on the way can store equal values once.
    const std::uint64_t stamp = random_.next();
    const std::size_t size = std::min(sizeof stamp, value_.size());
    value_.replace(0, size, reinterpret_cast<const char*>(&stamp), size);
    return client.put(std::move(key), value_);
  }

  void count(const Outcome& outcome, std::uint64_t us) {
    if (!outcome.status.is_ok()) {
      ++report_.errors[std::string(base::traits(outcome.status.code()).name)];
      last_failure_ = outcome.status;
      return;
    }
    ++report_.operations;
    if (outcome.repeated) ++report_.repeated;
    report_.latency_us.record(us);
    note_gap();
    if (how_.writes) return;
    const auto* range = std::get_if<kv::RangeResult>(&outcome.result.results.front());
    if (range != nullptr && range->items.empty()) ++report_.not_found;
  }

  void note_gap() {
    const double now = static_cast<double>(base::boot_us() - start_us_) / 1e6;
    if (now - last_success_ > report_.longest_gap_seconds) {
      report_.longest_gap_seconds = now - last_success_;
      report_.longest_gap_began_seconds = last_success_;
    }
    last_success_ = now;
  }

  kj::Promise<void> progress() {
    if (base::boot_us() >= end_us_) {
      std::fprintf(stderr, "\r\033[K");
      return kj::READY_NOW;
    }
    return loop_.timer().afterDelay(1 * kj::SECONDS).then([this] {
      std::uint64_t errors = 0;
      for (const auto& [name, count] : report_.errors) errors += count;
      std::fprintf(stderr,
                   "\r\033[K%3.0f s  %llu operations (%llu in the last second)  %llu errors",
                   static_cast<double>(base::boot_us() - start_us_) / 1e6,
                   static_cast<unsigned long long>(report_.operations),
                   static_cast<unsigned long long>(report_.operations - last_operations_),
                   static_cast<unsigned long long>(errors));
      std::fflush(stderr);
      last_operations_ = report_.operations;
      tasks_.add(progress());
    });
  }

  void taskFailed(kj::Exception&& exception) override {
    ++report_.errors["internal"];
    std::fprintf(stderr, "holdfast: bench: %s\n", exception.getDescription().cStr());
  }

  net::Loop& loop_;
  const Benchmark how_;
  std::vector<std::unique_ptr<Client>>& clients_;
  base::Random random_;
  std::string value_;
  std::uint64_t start_us_ = 0, end_us_ = 0;
  BenchReport report_;
  base::Status last_failure_;
  std::uint64_t last_operations_ = 0;
  double last_success_ = 0;      // in seconds since the start
  std::uint64_t started_ = 0;    // how many calls were started; only used with a rate
  std::uint32_t under_way_ = 0;  // how many calls have not ended; only used with a rate
  kj::TaskSet tasks_;
};

/// The number of log syncs of each member. Only members that answered before and after the run are
/// compared.
std::map<std::uint64_t, std::uint64_t> log_syncs(net::Loop& loop,
                                                 const std::vector<std::string>& endpoints) {
  std::map<std::uint64_t, std::uint64_t> syncs;
  for (const auto& row : combine(ask_members(loop, endpoints, kStatusMs)).members)
    if (row.reachable) syncs[row.status.header.member.value] = row.status.log_syncs;
  return syncs;
}

void count_syncs(const std::map<std::uint64_t, std::uint64_t>& before,
                 const std::map<std::uint64_t, std::uint64_t>& after, BenchReport& report) {
  report.log_syncs_known = !before.empty() && before.size() == after.size();
  for (const auto& [member, syncs] : after) {
    const auto found = before.find(member);
    // A lower count means that the process was restarted during the run.
    if (found == before.end() || syncs < found->second)
      report.log_syncs_known = false;
    else
      report.log_syncs += syncs - found->second;
  }
}

int exit_code_of(const BenchReport& report) {
  if (report.operations > 0 || report.errors.empty()) return kExitOk;
  const auto most =
      std::max_element(report.errors.begin(), report.errors.end(),
                       [](const auto& a, const auto& b) { return a.second < b.second; });
  for (std::uint16_t i = 0; i <= static_cast<std::uint16_t>(base::kLastCode); ++i) {
    const auto& traits = base::traits(static_cast<base::Code>(i));
    if (traits.name == most->first) return traits.exit_code;
  }
  return kExitFailure;
}

class BenchVerb final : public Verb {
 public:
  explicit BenchVerb(CLI::App& app) {
    app.add_option("WHAT", what_, "put or get")->required();
    app.add_option("--clients", how_.clients, "logical clients (default 64)")
        ->check(CLI::Range(1, 100000));
    add_duration(app, "--duration", how_.duration_ms, "how long (default 10s)");
    add_size(app, "--value-size", how_.value_bytes, 1536 << 10,
             "bytes in each value (default 256)");
    app.add_option("--key-space", how_.key_space, "how many keys (default 1000000)")
        ->check(CLI::Range(std::uint64_t{1}, std::uint64_t{1} << 40));
    app.add_option("--connections", connections_,
                   "connections of each session to the leader (default 1)")
        ->check(CLI::Range(1, 64));
    app.add_option("--sessions", sessions_,
                   "how many sessions the clients share (default: one for 512 clients)")
        ->check(CLI::Range(1, 10000));
    app.add_option("--rate", how_.rate,
                   "calls a second, each timed from when it was due; --clients bounds how many "
                   "are under way (default: each client calls again once it was answered)")
        ->check(CLI::Range(1, 1000000));
    app.add_option("--prefix", how_.prefix, "what its keys begin with (default bench/)");
    app.add_option("--seed", how_.seed, "decides which keys are used");
    app.add_flag("--stale", how_.stale,
                 "get: read what the first of --endpoints has, without asking the leader");
    app.footer(
        "`bench put` leaves its keys in the store; all of them begin with --prefix.\n"
        "holdfast del bench/ --prefix --in-parts deletes them.");
  }

  base::Status prepare(const Global& /*global*/) override {
    how_.writes = what_ == "put";
    if (how_.prefix.empty()) return bad("--prefix may not be empty");
    if (what_ == "put" || what_ == "get") return {};
    return bad("bench: \"" + what_ + "\" is not put or get");
  }

  /// The exit code is 0 if any operation succeeded, or else that of the most frequent error.
  int run(const Global& global) override {
    net::Loop loop;
    Options options = global.client;
    options.connections = connections_;
    options.reads_in_order = how_.stale;
    std::vector<std::unique_ptr<Client>> clients;
    const std::uint32_t sessions =
        std::max(sessions_, (how_.clients + kClientsPerSession - 1) / kClientsPerSession);
    for (std::uint32_t i = 0; i < sessions; ++i) {
      auto client = Client::make(loop, options);
      if (!client.is_ok()) return fail("bench", client.status(), global.format);
      clients.push_back(std::move(client).value());
    }
    const auto before = log_syncs(loop, options.endpoints);
    BenchRun bench(loop, how_, clients);
    BenchReport report = bench.run(options.timeout_ms);
    count_syncs(before, log_syncs(loop, options.endpoints), report);
    const bool json = global.format == Format::kJson;
    if (!json && exit_code_of(report) != kExitOk)
      fail("bench", bench.last_failure(), global.format);
    if (how_.writes && report.operations > 0 && !json) {
      note("bench: its keys stay in the store; `holdfast del " + base::shell_word(how_.prefix) +
           " --prefix --in-parts" + global.words + "` deletes all keys with that prefix");
    }
    return print(stdout, json ? json_of(report, how_) : simple_of(report, how_),
                 exit_code_of(report));
  }

 private:
  std::string what_;
  Benchmark how_;
  std::uint32_t connections_ = 1;
  std::uint32_t sessions_ = 1;
};

}  // namespace

void add_bench(Verbs& to) {
  to.add<BenchVerb>("bench", "measure puts or gets with many clients, or at a rate");
}

}  // namespace client::ctl

#include "cli/playground/witness.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/cause.h"
#include "base/clock.h"
#include "base/scheduler_times.h"
#include "cli/command/ask_members.h"
#include "cli/playground/playground.h"
#include "client/identity.h"

namespace client::ctl::playground {
namespace {

constexpr std::uint64_t kSampleMs = 50, kBetweenWritesMs = 5;

Outcome outcome_of(net::Loop& loop, kj::Promise<Outcome> call) {
  constexpr std::uint64_t kBeyondItsTimeoutMs = 60'000;
  return loop.wait_for(kj::mv(call), kBeyondItsTimeoutMs,
                       failed_outcome({base::Code::kTimeout, "no answer"}));
}

/// Of the calling thread, which began `span_ms` ago.
std::string lack_of_cpu(std::uint64_t span_ms) {
  const auto times = base::read_scheduler_times().value_or(base::SchedulerTimes());
  const std::uint64_t waited_ms = times.waited_ns / 1'000'000;
  if (!base::is_machine_busy(times.ran_ns, times.waited_ns, span_ms * 1'000'000)) return "";
  return "the run itself waited for the CPU for " + std::to_string(waited_ms) + " of " +
         std::to_string(span_ms) + " ms";
}

}  // namespace

Witness::Witness(std::vector<std::string> endpoints, std::uint64_t start_ms, bool writes)
    : endpoints_(std::move(endpoints)),
      start_ms_(start_ms),
      thread_([this, writes](const std::stop_token& stop) { watch(stop, writes); }) {}

std::uint64_t Witness::now_ms() const {
  return std::max(base::wall_ms(), start_ms_) - start_ms_;
}

void Witness::watch(const std::stop_token& stop, bool writes) {
  net::Loop loop;
  Options options;
  options.endpoints = endpoints_;
  options.identity = identity_of_environment();
  const auto client = Client::make(loop, options).value();
  kj::Promise<void> writing = nullptr;
  if (writes) writing = write(loop, *client, 0).eagerlyEvaluate(nullptr);
  std::vector<kj::Promise<void>> polls;
  polls.reserve(endpoints_.size());
  for (const std::string& each : endpoints_)
    polls.push_back(poll(loop, each).eagerlyEvaluate(nullptr));
  for (bool is_last = false; !is_last;) {
    is_last = stop.stop_requested();
    Sample& sample = samples_.emplace_back();
    sample.asked_ms = now_ms();
    const ClusterStatus cluster = combine(ask_members(loop, endpoints_, kMemberMs));
    sample.answered_ms = now_ms();
    // A leader that does not answer clients may still lead.
    sample.is_led = std::ranges::any_of(
        cluster.members, [](const MemberRow& row) { return bool(row.status.leader); });
    sample.healthy = cluster.healthy();
    sample.conditions = all_conditions(cluster);
    loop.sleep(kSampleMs);
  }
  polls.clear();
  starved_ = lack_of_cpu(now_ms());
  writing = nullptr;
  if (writes) lost_ = read_back(loop, *client);
}

/// A sample waits for a silent member. What the others find must not.
kj::Promise<void> Witness::poll(net::Loop& loop, const std::string& endpoint) {
  return status(loop, endpoint, kMemberMs)
      .then([this, &loop, &endpoint](base::Result<MemberStatus>&& answer) {
        polled_.insert_or_assign(endpoint, std::move(answer));
        const ClusterStatus cluster = combine(polled_);
        for (const FoundCondition& each : cluster.conditions)
          found_.emplace_back(now_ms(), each.condition);
        return loop.timer().afterDelay(kSampleMs * kj::MILLISECONDS);
      })
      .then([this, &loop, &endpoint] { return poll(loop, endpoint); });
}

kj::Promise<void> Witness::write(net::Loop& loop, Client& client, std::uint64_t number) {
  const std::string key = prefix_ + "/" + std::to_string(number);
  return client.put(key, "")
      .then([this, &loop, key](Outcome&& outcome) {
        if (outcome.status.is_ok()) acknowledged_.push_back({now_ms(), key});
        return loop.timer().afterDelay(kBetweenWritesMs * kj::MILLISECONDS);
      })
      .then([this, &loop, &client, number] { return write(loop, client, number + 1); });
}

std::string Witness::read_back(net::Loop& loop, Client& client) const {
  constexpr std::uint64_t kKeysOfPage = 1000;
  if (acknowledged_.empty()) return "none was acknowledged";
  std::set<std::string> missing;
  for (const Acknowledged& each : acknowledged_) missing.insert(each.key);
  for (kv::KeyRange rest{prefix_ + "/", prefix_ + "0"};;) {
    kv::Transaction read, remove;
    read.then.emplace_back(
        kv::RangeOperation{.range = rest, .limit = kKeysOfPage, .uncounted = true});
    const Outcome outcome = outcome_of(loop, client.read(std::move(read)));
    if (!outcome.status.is_ok())
      return "they cannot be read back: " + base::cause_of(outcome.status);
    const auto& items = std::get<kv::RangeResult>(outcome.result.results.at(0)).items;
    if (items.empty()) break;
    for (const kv::KeyValue& item : items) missing.erase(item.key);
    const std::string begin = std::exchange(rest.begin, items.back().key + '\0');
    remove.then.emplace_back(kv::DeleteOperation{{begin, rest.begin}});
    (void)outcome_of(loop, client.write(std::move(remove)));
  }
  if (missing.empty()) return "";
  return std::to_string(missing.size()) + " of " + std::to_string(acknowledged_.size()) +
         " are gone, such as " + *missing.begin();
}

lab::Observed Witness::end(const lab::Scenario& played) {
  thread_.request_stop();
  thread_.join();
  lab::Observed observed;
  observed.lost = lost_;
  const std::uint64_t from_ms = played.first_fault_ms();
  // The wall clock may have been set back.
  const std::uint64_t until_ms = std::max<std::uint64_t>(from_ms, played.end_ms);
  for (const auto& [at_ms, condition] : found_)
    observed.note_conditions(played, at_ms, {condition});
  bool was_led = true;
  std::uint64_t before_ms = 0;
  for (const Sample& sample : samples_) {
    // A silent member makes a sample long, and that must never help to meet a bound.
    if (sample.asked_ms > played.steps.back().at_ms)
      observed.note_health(played, sample.healthy ? sample.answered_ms : sample.asked_ms,
                           sample.healthy);
    observed.note_conditions(played, sample.answered_ms, sample.conditions);
    if (sample.answered_ms < from_ms) continue;
    // The first sample after the end shows what the last step has left.
    if (std::exchange(was_led, sample.is_led) && !sample.is_led && before_ms <= until_ms)
      observed.changes.push_back({std::clamp(sample.asked_ms, from_ms, until_ms), ""});
    before_ms = sample.asked_ms;
  }
  std::uint64_t last_ms = from_ms;
  acknowledged_.push_back({until_ms, ""});
  for (const Acknowledged& each : acknowledged_) {
    const std::uint64_t at_ms = std::clamp(each.at_ms, last_ms, until_ms);
    observed.pause_ms = std::max(observed.pause_ms, at_ms - std::exchange(last_ms, at_ms));
  }
  return observed;
}

}  // namespace client::ctl::playground

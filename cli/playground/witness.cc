#include "cli/playground/witness.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/cause.h"
#include "base/clock.h"
#include "cli/playground/playground.h"
#include "client/identity.h"

namespace client::ctl::playground {
namespace {

constexpr std::uint64_t kSampleMs = 50, kBetweenWritesMs = 5;

Outcome outcome_of(net::Loop& loop, kj::Promise<Outcome> call) {
  constexpr std::uint64_t kBeyondItsTimeoutMs = 60'000;
  const auto outcome = std::make_shared<Outcome>();
  outcome->status = {base::Code::kTimeout, "no answer"};
  (void)loop.wait(call.then([outcome](Outcome&& got) { *outcome = std::move(got); }),
                  kBeyondItsTimeoutMs);
  return std::move(*outcome);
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
  for (bool is_last = false; !is_last;) {
    is_last = stop.stop_requested();
    Sample& sample = samples_.emplace_back();
    sample.at_ms = now_ms();
    const ClusterStatus cluster = combine(ask_members(loop, endpoints_, kMemberMs));
    // A leader that does not answer clients may still lead.
    sample.is_led = std::ranges::any_of(
        cluster.members, [](const MemberRow& row) { return bool(row.status.leader); });
    sample.healthy = cluster.healthy();
    for (const FoundCondition& each : cluster.conditions)
      sample.conditions.push_back(each.condition);
    (void)loop.wait(kj::NEVER_DONE, kSampleMs);
  }
  writing = nullptr;
  if (writes) lost_ = read_back(loop, *client);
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
  const std::uint64_t from_ms = played.first_fault_ms(), until_ms = played.end_ms;
  bool was_led = true;
  std::uint64_t before_ms = 0;
  for (const Sample& sample : samples_) {
    observed.note_health(played, sample.at_ms, sample.healthy);
    if (sample.at_ms < from_ms) continue;
    // The first sample after the end shows what the last step has left.
    if (std::exchange(was_led, sample.is_led) && !sample.is_led && before_ms <= until_ms)
      observed.changes.push_back({std::min(sample.at_ms, until_ms), ""});
    before_ms = sample.at_ms;
    for (const Condition& each : sample.conditions)
      observed.found_ms.emplace(each.kind, sample.at_ms - std::min(sample.at_ms, each.for_ms));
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

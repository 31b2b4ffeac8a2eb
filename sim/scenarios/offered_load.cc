#include "sim/scenarios/offered_load.h"

#include <string>

#include "sim/member/pipeline_host.h"

namespace sim {

base::Status OfferedLoad::begin(const lab::Offer& offer) {
  constexpr std::uint64_t kEntryBytes = 1000, kMaxBytes = 200'000'000;
  std::uint64_t puts = 0;
  for (std::uint32_t i = 0; i < offer.seconds(); ++i)
    puts += std::uint64_t{offer.rate_in(i)} * offer.attempts;
  if (puts > (kMaxBytes - planned_bytes_) / (offer.value_bytes + kEntryBytes)) {
    return {
        base::Code::kInvalidArgument,
        "the simulator keeps each attempt in memory, and these would take over 200 MB; lower the "
        "rate, --value-size or --duration"};
  }
  planned_bytes_ += puts * (offer.value_bytes + kEntryBytes);
  begin_second(std::make_shared<Run>(Run{offer, {.began = simulation_.now(), .counts = {}}}));
  return {};
}

void OfferedLoad::begin_second(const std::shared_ptr<Run>& run) {
  lab::OfferSecond& counts = run->second.counts;
  counts = {.number = counts.number + 1, .offered = run->offer.rate_in(counts.number)};
  for (std::uint64_t i = 0; i < counts.offered; ++i)
    simulation_.queue().after(i * kSecond / counts.offered, [this, run] { put(run, 1); });
  simulation_.queue().after(kSecond, [this, run] {
    run->has_ended = run->second.is_last = run->second.counts.number == run->offer.seconds();
    ended_.push_back(run->second);
    if (!run->has_ended) begin_second(run);
  });
}

void OfferedLoad::put(const std::shared_ptr<Run>& run, std::uint32_t attempt) {
  // As the library does, a client pauses after a refusal.
  constexpr Time kPause = 100 * kMillisecond;
  if (run->has_ended) return;
  const auto is_open = std::make_shared<bool>(true);
  const auto end = [this, run, attempt, is_open](bool succeeded, Time pause) {
    if (!std::exchange(*is_open, false)) return;
    lab::OfferSecond& counts = run->second.counts;
    const bool retries = !succeeded && attempt < run->offer.attempts;
    ++(succeeded ? counts.goodput : retries ? counts.retries : counts.failed);
    if (retries) simulation_.queue().after(pause, [this, run, attempt] { put(run, attempt + 1); });
  };
  Cluster& cluster = simulation_.cluster();
  const std::size_t node = cluster.leader().value_or(attempts_ % cluster.size());
  const std::size_t client = ++attempts_ % lab::Offer::kConnections;
  PipelineHost* member = cluster.node(node).pipeline();
  if (member == nullptr) return end(false, kPause);
  Connections& connections = connections_[node];
  if (std::exchange(connections.alive, member->alive()) != member->alive()) {
    for (server::CallerPtr& each : connections.callers) each = std::make_shared<server::Caller>();
  }
  // The checks take a value that is written twice for a write that was applied twice.
  std::string value = "offer " + std::to_string(attempts_);
  if (value.size() < run->offer.value_bytes) value.resize(run->offer.value_bytes, '.');
  const kv::PutOperation put_value{"offer/" + std::to_string(client), std::move(value)};
  const auto cancel = member->call(
      connections.callers[client], kv::Write{.transaction = {.then = {put_value}}},
      [end](server::Answer&& answer) { end(answer.status.is_ok(), kPause); },
      run->offer.patience_ms);
  simulation_.queue().after(run->offer.patience_ms * kMillisecond, [end, cancel, is_open] {
    const bool waits = *is_open;
    end(false, 0);
    if (waits) cancel();
  });
}

}  // namespace sim

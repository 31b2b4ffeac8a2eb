#include "sim/clients/readers.h"

#include <algorithm>
#include <string>

#include "health/agreed_time.h"

namespace sim {
namespace {

constexpr Range kBetweenReads{30 * kMillisecond, 300 * kMillisecond};
constexpr std::size_t kRememberedTimes = 400;
/// A member reads its clock once a tick, so its time may be this old.
constexpr Time kClockTick = 20 * kMillisecond;

}  // namespace

Readers::Readers(Workload& workload, std::size_t count)
    : workload_(workload), random_(workload.random.next()) {
  for (std::size_t i = 0; i < count; ++i) {
    readers_.push_back(std::make_unique<Reader>(Reader{Caller(workload, Caller::Refusals::kEnd)}));
  }
}

void Readers::begin() {
  for (auto& reader : readers_) again(*reader);
}

void Readers::again(Reader& reader) {
  workload_.later(kBetweenReads.draw(random_), [this, &reader] { step(reader); });
}

void Readers::step(Reader& reader) {
  if (workload_.stopping) return;
  committed_.emplace_back(workload_.queue.now(), workload_.checks.ledger().last());
  if (committed_.size() > kRememberedTimes) committed_.pop_front();
  reader.caller.go_elsewhere();
  if (reader.seen.applied && random_.chance(2)) return read_at_a_time(reader);
  read_with_a_bound(reader);
}

kv::RangeOperation Readers::choose_range() {
  const std::string prefix = random_.chance(2) ? "w" : workload_.key_prefix();
  kv::RangeOperation range{{prefix, prefix + "~"}};
  range.limit = random_.below(4);
  range.keys_only = random_.chance(5);
  range.count_only = random_.chance(8);
  return range;
}

/// Reads at a time in the near past, or at one that is still to come. For the latter the member has
/// to wait.
void Readers::read_at_a_time(Reader& reader) {
  const std::uint64_t newest_ms = reader.seen.time.milliseconds();
  const base::HybridTime time(newest_ms + 40 - random_.below(500), 0);
  kv::RangeOperation range = choose_range();
  range.time = time;
  kv::Transaction transaction;
  transaction.then = {range};
  const bool here = random_.chance(2);
  reader.caller.call(
      [this, transaction, here](Node& node, const Node::Answer& answer) {
        // When nobody writes any more, and the clocks do not agree, that time may never come.
        if (workload_.stopping) return;
        if (here) return workload_.judge.read_here(node, transaction, 0, answer);
        workload_.judge.read(node, transaction, answer);
      },
      [this, &reader, time](const server::RequestOutcome& outcome) {
        const base::Code code = outcome.status.code();
        workload_.journal.count("read at a time: " + std::string(base::traits(code).name));
        if (code == base::Code::kCompacted &&
            time >= workload_.checks.ledger().model().compacted_time)
          workload_.journal.violation(
              "a read at a time is refused as compacted, but that time is still kept");
        again(reader);
      });
}

void Readers::read_with_a_bound(Reader& reader) {
  const auto bound_ms = static_cast<std::uint32_t>(random_.between(1, 400));
  kv::Transaction transaction;
  transaction.then = {choose_range()};
  reader.caller.call(
      [this, &reader, transaction, bound_ms](Node& node, const Node::Answer& answer) {
        reader.asked = workload_.queue.now();
        workload_.judge.read_here(node, transaction, bound_ms, answer);
      },
      [this, &reader, bound_ms](const server::RequestOutcome& outcome) {
        if (outcome.status.is_ok()) {
          const server::Header& header = outcome.header;
          check_freshness(reader, bound_ms * kMillisecond, header.applied);
          if (header.applied > reader.seen.applied)
            reader.seen = {header.generation, header.applied, header.hash, header.time};
        }
        again(reader);
      });
}

void Readers::check_freshness(const Reader& reader, Time bound, base::Index applied) const {
  if (!workload_.options.inherits_true_time) return;
  const auto kept_time = [](const auto& node) { return node->kept_time(); };
  if (!std::all_of(workload_.nodes.begin(), workload_.nodes.end(), kept_time)) return;
  // The time on which the members agree may be wrong by this much.
  const Time wrong =
      workload_.options.observers ? Time{health::AgreedTime::kMostOffUs} + kClockTick : kClockTick;
  if (reader.asked < bound + wrong) return;
  const Time needed = reader.asked - bound - wrong;
  const auto later = std::partition_point(committed_.begin(), committed_.end(),
                                          [&](const auto& each) { return each.first <= needed; });
  if (later == committed_.begin()) return;
  workload_.journal.count("read with a bound");
  if (applied >= std::prev(later)->second) return;
  workload_.journal.violation("a read that may be " + std::to_string(bound / kMillisecond) +
                              " ms late is answered from index " + std::to_string(applied.value) +
                              ", but " + std::to_string(std::prev(later)->second.value) +
                              " was committed before that");
}

}  // namespace sim

// Read, modify, write: Client::update(). It runs on the caller's thread, and uses the public calls.
#include <algorithm>
#include <thread>

#include "base/clock.h"
#include "base/random.h"
#include "holdfast/client.h"
#include "holdfast/conversion.h"
#include "holdfast/worker.h"

namespace holdfast {
namespace {

/// The pauses between attempts. They are random, so that callers who have met do not meet again.
class Backoff {
 public:
  explicit Backoff(std::chrono::milliseconds timeout) : end_ms_(base::boot_ms() + to_ms(timeout)) {}

  /// Returns false if no time is left for another attempt.
  bool pause() {
    constexpr std::uint64_t kMostMs = 64;
    most_ms_ = std::min(2 * most_ms_, kMostMs);
    std::this_thread::sleep_for(std::chrono::milliseconds(random_.between(0, most_ms_)));
    return base::boot_ms() < end_ms_;
  }

 private:
  const std::uint64_t end_ms_;
  std::uint64_t most_ms_ = 1;
  base::Random random_{
      static_cast<std::uint64_t>(std::chrono::steady_clock::now().time_since_epoch().count())};
};

}  // namespace

Written<Revision> Client::update(const std::string& key, const Update& change,
                                 const WriteOptions& options) {
  Backoff backoff(worker_->timeout());
  for (;;) {
    const auto read = get(key);
    if (!read.ok()) {
      if (read.error().reason == Reason::kUnavailable && backoff.pause()) continue;
      return read.error();
    }
    const std::optional<KeyValue>& old = read.value();
    std::optional<std::string> value = change(old);
    if (!value) return Error{Reason::kConflict, "the function left the key as it is"};

    const WriteOptions put{old && options.lease == 0 ? old->lease : options.lease, options.fences};
    auto written = compare_and_swap(key, old ? old->modify_revision : 0, std::move(*value), put);
    // Another attempt could apply the change twice, until this one is known to have failed.
    while (written.outcome() == Outcome::kUnknown) {
      written = revision_of(resolve(written.id()));
      if (written.outcome() == Outcome::kUnknown && !backoff.pause()) return written;
    }
    if (written.outcome() == Outcome::kApplied) return written;
    const Reason reason = written.error().reason;
    if (reason != Reason::kConflict && reason != Reason::kUnavailable) return written;
    if (backoff.pause()) continue;
    if (reason == Reason::kUnavailable) return written;
    return Error{Reason::kTimedOut, "another writer changed the key first, and the time is over"};
  }
}

}  // namespace holdfast

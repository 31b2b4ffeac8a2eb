#include "cli/history/undo_deletes.h"

#include <utility>

#include "base/cause.h"
#include "base/clock.h"
#include "cli/history/undo_calls.h"

namespace client::ctl {

UndoDeletes::UndoDeletes(net::Loop& loop, const Options& options, kv::KeyRange range,
                         base::Revision newest)
    : loop_(loop),
      patience_ms_(kUndoTimeouts * options.timeout_ms),
      known_(newest),
      watcher_(loop, options) {
  (void)watcher_.watch(
      {.range = std::move(range), .from = newest.next(), .no_puts = true},
      [this](WatchBatch&& batch) -> kj::Promise<void> {
        for (WatchEvent& each : batch.events) keys_.insert(std::move(each.event.item.key));
        known_ = batch.revision;
        return kj::READY_NOW;
      },
      [this](const base::Status& why, base::Revision) { ended_ = why; });
}

base::Status UndoDeletes::await(base::Revision revision) {
  constexpr std::uint64_t kLookAgainMs = 5;
  for (const std::uint64_t until_ms = base::boot_ms() + patience_ms_; known_ < revision;) {
    if (!ended_.is_ok()) {
      return {base::Code::kCompacted,
              "it is not known which keys others have deleted after revision " +
                  std::to_string(known_.value) +
                  ", since the watch has ended: " + base::cause_of(ended_)};
    }
    if (base::boot_ms() >= until_ms)
      return {base::Code::kUnavailable, "no member tells the changes"};
    watcher_.request_progress();
    loop_.sleep(kLookAgainMs);
  }
  return {};
}

}  // namespace client::ctl

#include "cli/history/prefix_history.h"

#include <algorithm>
#include <deque>
#include <iterator>

#include "cli/command/flags.h"
#include "cli/command/print.h"
#include "cli/command/report.h"
#include "client/watch.h"

namespace client::ctl {
namespace {

class PrefixHistory {
 public:
  PrefixHistory(BlockingClient& client, const Options& options,
                const kv::HistoryOperation& operation)
      : client_(client),
        options_(options),
        asked_(operation),
        range_(range_of_prefix(operation.key)) {}

  Outcome read() {
    Outcome outcome =
        client_.read({.then = {kv::RangeOperation{
                          .range = range_, .limit = 1, .keys_only = true, .uncounted = true}}},
                     Consistency::kLinearizable);
    if (!outcome.status.is_ok()) return outcome;
    end_ = outcome.result.revision.next();
    if (asked_.before) end_ = std::min(end_, asked_.before);
    outcome.status = replay();
    while (outcome.status.code() == base::Code::kCompacted && resume_) {
      outcome.status = begin_at(base::Revision(std::exchange(resume_, {}).value - 1));
      if (outcome.status.is_ok()) outcome.status = replay();
    }
    kv::HistoryResult history;
    history.events.assign(std::make_move_iterator(events_.rbegin()),
                          std::make_move_iterator(events_.rend()));
    history.more = has_more_;
    outcome.result.results.clear();
    outcome.result.results.emplace_back(std::move(history));
    return outcome;
  }

 private:
  void keep(kv::Event event) {
    if (event.item.modify_revision >= end_) return;
    events_.push_back(std::move(event));
    has_more_ = asked_.limit != 0 && events_.size() > asked_.limit;
    if (has_more_) events_.pop_front();
  }

  /// Of all that came before, a compaction keeps the versions that were current then.
  base::Status begin_at(base::Revision compacted) {
    Outcome state = read_range(client_.reader(Consistency::kLinearizable),
                               {.range = range_, .revision = compacted, .uncounted = true});
    if (!state.status.is_ok()) return state.status;
    auto& items = std::get<kv::RangeResult>(state.result.results.front()).items;
    std::ranges::stable_sort(items, {}, &kv::KeyValue::modify_revision);
    events_.clear();
    for (kv::KeyValue& item : items) keep({0, false, std::move(item)});
    told_ = compacted;
    note("history: what was replaced or deleted up to revision " + std::to_string(compacted.value) +
         " is compacted");
    return {};
  }

  base::Status replay() {
    constexpr std::uint32_t kLookAgainMs = 20;
    base::Status status;
    Watcher watcher(client_.loop(), options_);
    (void)watcher.watch(
        {range_, told_.next()},
        [this](WatchBatch&& batch) -> kj::Promise<void> {
          for (WatchEvent& each : batch.events) keep(std::move(each.event));
          told_ = batch.revision;
          return kj::READY_NOW;
        },
        [&](const base::Status& why, base::Revision resume) {
          status = why;
          resume_ = resume;
        });
    while (told_.next() < end_) {
      if (!status.is_ok()) return status;
      if (watcher.silent_ms() > options_.timeout_ms)
        return {base::Code::kUnavailable, "no member tells the changes"};
      client_.sleep_ms(kLookAgainMs);
      watcher.request_progress();
    }
    return {};
  }

  BlockingClient& client_;
  const Options& options_;
  const kv::HistoryOperation& asked_;
  const kv::KeyRange range_;
  base::Revision told_ = kv::kFirstRevision, end_, resume_;
  std::deque<kv::Event> events_;  // the oldest first
  bool has_more_ = false;
};

}  // namespace

Outcome read_prefix_history(BlockingClient& client, const Options& options,
                            const kv::HistoryOperation& operation) {
  return PrefixHistory(client, options, operation).read();
}

}  // namespace client::ctl

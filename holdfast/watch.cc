// Watches: Client::watch() and the class Watch.
#include <string>

#include "holdfast/client.h"
#include "holdfast/conversion.h"
#include "holdfast/worker.h"

namespace holdfast {
namespace {

using Next = Result<Changes>;

Change change_of(client::WatchEvent&& event) {
  Change change;
  change.deleted = event.event.deleted;
  static_assert(static_cast<int>(Change::Cause::kLeaseExpired) == static_cast<int>(kv::kLastCause));
  change.cause = static_cast<Change::Cause>(event.event.cause);
  change.ended_lease = event.event.ended_lease.value;
  change.item = from_kv(std::move(event.event.item));
  if (event.previous) change.previous = from_kv(std::move(*event.previous));
  return change;
}

/// Gives a batch to the thread that waits in next(), or keeps it. The next batch comes once the
/// promise is done.
kj::Promise<void> hand_over(Watched& watched, client::WatchBatch&& batch) {
  if (batch.events.empty()) return kj::READY_NOW;  // it only says that nothing has changed
  Changes changes;
  changes.revision = batch.revision.value;
  for (client::WatchEvent& event : batch.events)
    changes.list.push_back(change_of(std::move(event)));
  const AnswerPtr<Next> waiting = std::exchange(watched.waiting, nullptr);
  if (waiting != nullptr && !waiting->given()) {
    waiting->give(std::move(changes));
    return kj::READY_NOW;
  }
  watched.ready = std::move(changes);
  auto taken = kj::newPromiseAndFulfiller<void>();
  watched.taken = kj::mv(taken.fulfiller);
  return kj::mv(taken.promise);
}

void finish(Watched& watched, const Error& why) {
  if (watched.ended) return;
  watched.ended = why;
  if (watched.waiting != nullptr) std::exchange(watched.waiting, nullptr)->give(why);
}

void begin_watch(Inside& inside, std::uint64_t id, client::WatchOptions options) {
  const auto watched = std::make_shared<Watched>();
  inside.watches[id] = watched;
  watched->id = inside.watcher().watch(
      std::move(options),
      [watched](client::WatchBatch&& batch) { return hand_over(*watched, std::move(batch)); },
      [watched](const base::Status& why, base::Revision) { finish(*watched, error_of(why)); });
}

void end_watch(Inside& inside, std::uint64_t id) {
  const auto at = inside.watches.find(id);
  if (at == inside.watches.end()) return;
  inside.watcher().cancel(at->second->id);
  at->second->ready.reset();
  finish(*at->second, {Reason::kClosed, "the watch was closed"});
}

void take_changes(Inside& inside, std::uint64_t id, const AnswerPtr<Next>& answer) {
  Watched& watched = *inside.watches.at(id);
  if (watched.ready) {
    answer->give(std::move(*watched.ready));
    watched.ready.reset();
    watched.taken->fulfill();
  } else if (watched.ended) {
    answer->give(*watched.ended);
  } else if (watched.waiting != nullptr && !watched.waiting->given()) {
    answer->give(Error{Reason::kInvalid, "another thread waits for the changes of this watch"});
  } else {
    watched.waiting = answer;
  }
}

}  // namespace

struct Watch::State {
  explicit State(std::shared_ptr<Worker> its_worker)
      : worker(std::move(its_worker)), id(worker->next_id()) {}
  ~State() {
    worker->post([id = id](Inside& inside) {
      end_watch(inside, id);
      inside.watches.erase(id);
    });
  }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  const std::shared_ptr<Worker> worker;
  const std::uint64_t id;
};

Result<Watch> Client::watch(KeyRange keys, const WatchOptions& options) {
  client::WatchOptions wanted;
  wanted.range = to_kv(std::move(keys));
  wanted.from = base::Revision(options.from);
  wanted.previous = options.previous;
  if (options.from == 0) {
    // The member would begin when the request arrives there. By then the caller may have written
    // already, and would wait for ever for a change that came too early. So this asks for the
    // revision of now, and begins after it. Every answer names it, and whoever may watch a range
    // may read its first key.
    ReadOptions only_the_revision;
    only_the_revision.limit = 1;
    only_the_revision.keys_only = true;
    const std::string first = wanted.range.begin.substr(0, kv::Limits().key_bytes);
    const Result<Range> now =
        get_range({first.empty() ? std::string(1, '\0') : first, ""}, only_the_revision);
    if (!now.ok()) return now.error();
    wanted.from = base::Revision(now.value().revision + 1);
  }
  auto state = std::make_shared<Watch::State>(worker_);
  const auto begun = worker_->wait(
      worker_->ask<Result<bool>>([id = state->id, wanted = std::move(wanted)](
                                     Inside& inside, const AnswerPtr<Result<bool>>& answer) {
        begin_watch(inside, id, wanted);
        answer->give(true);
      }));
  if (!begun.ok()) return begun.error();
  return Watch(std::move(state));
}

Next Watch::next(std::optional<std::chrono::milliseconds> timeout) {
  const auto answer =
      state_->worker->ask<Next>([id = state_->id](Inside& inside, const AnswerPtr<Next>& wanted) {
        take_changes(inside, id, wanted);
      });
  return state_->worker->wait(answer, timeout, Next(Changes()));
}

Result<std::chrono::milliseconds> Watch::silence() const {
  using Time = Result<std::chrono::milliseconds>;
  return state_->worker->wait(
      state_->worker->ask<Time>([id = state_->id](Inside& inside, const AnswerPtr<Time>& answer) {
        if (const auto& ended = inside.watches.at(id)->ended) return answer->give(*ended);
        answer->give(std::chrono::milliseconds(inside.watcher().untold_ms()));
      }));
}

void Watch::close() {
  state_->worker->post([id = state_->id](Inside& inside) { end_watch(inside, id); });
}

}  // namespace holdfast

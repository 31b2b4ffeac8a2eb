#include "client/held_lock.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "client/channel.h"
#include "client/lock_queue.h"
#include "client/whole_answers.h"

namespace client {
namespace {

using base::Code;
using base::Revision;
using base::Status;

/// A holder watches its keys from then on. A lock that is held for less needs no watch.
constexpr std::uint32_t kWatchAfterMs = 100;
constexpr std::uint32_t kVerifyEveryMs = 1000;  // while a holder gets no watch
constexpr std::uint32_t kRetryMs = 100;

/// Requires: the outcome is a success of read_whole(), which has checked its form.
const std::vector<kv::KeyValue>& items_at(const Outcome& outcome, std::size_t place) {
  return std::get<kv::RangeResult>(outcome.result.results.at(place)).items;
}

const kv::KeyValue* item_at(const Outcome& outcome, std::size_t place) {
  return items_at(outcome, place).empty() ? nullptr : &items_at(outcome, place).front();
}

kv::RangeOperation get_key(const std::string& key) {
  return {.range = {key, ""}, .keys_only = true};
}

}  // namespace

HeldLock::HeldLock(net::Loop& loop, Client& client, Watcher& watcher, Holding holding, Lost lost)
    : loop_(loop),
      client_(client),
      watcher_(watcher),
      holding_(std::move(holding)),
      own_key_(queue_key(holding_.name, holding_.lease)),
      lost_(std::move(lost)),
      name_seen_(holding_.token),
      queue_seen_(holding_.token),
      tasks_(*this) {
  after(kWatchAfterMs, [this] {
    watch_keys();
    verify();
  });
}

void HeldLock::stop() {
  is_stopped_ = true;
  gap_ = 0;
  cancel(name_watch_);
  cancel(queue_watch_);
}

void HeldLock::cancel(std::uint64_t& watch) {
  if (watch != 0) watcher_.cancel(std::exchange(watch, 0));
}

void HeldLock::lose(const Status& why) {
  if (is_stopped_) return;
  stop();
  lost_(why);
}

void HeldLock::lose_in_gap(const std::string& why) {
  lose({Code::kFenced, "its key '" + own_key_ + "' in the queue was deleted, and " + why});
}

void HeldLock::taskFailed(kj::Exception&& exception) {
  lose({Code::kInternal, describe(exception)});
}

void HeldLock::after(std::uint32_t ms, std::function<void()> work) {
  tasks_.add(loop_.timer().afterDelay(ms * kj::MILLISECONDS).then([this, work = std::move(work)] {
    if (!is_stopped_) work();
  }));
}

/// The first of the gets is that of NAME. `then` is not called if that shows the lock to be lost.
void HeldLock::read(kv::Transaction gets, std::function<void(Outcome&)> then) {
  tasks_.add(read_whole(client_, std::move(gets), Consistency::kLinearizable)
                 .then([this, then = std::move(then)](Outcome&& outcome) {
                   const Code code = outcome.status.code();
                   // This holder will never see its keys again.
                   if (code == Code::kRolledBack || code == Code::kOtherHistory ||
                       code == Code::kPermissionDenied)
                     lose(outcome.status);
                   if (!is_stopped_ && (code != Code::kOk || judge_name(item_at(outcome, 0))))
                     then(outcome);
                 }));
}

// ---- While both keys are there ----

/// These return whether the lock is still held. `item` is null if the key is missing.
bool HeldLock::judge_name(const kv::KeyValue* item) {
  if (item != nullptr && item->create_revision <= holding_.token) return has_lease(*item);
  lose({Code::kFenced, "its key '" + holding_.name + "' was deleted, or its lease has ended"});
  return false;
}

bool HeldLock::has_lease(const kv::KeyValue& item) {
  if (item.lease == holding_.lease) return true;
  lose({Code::kFenced, "its key '" + item.key + "' was overwritten without its lease"});
  return false;
}

void HeldLock::watch_keys() {
  if (name_watch_ == 0) {
    name_watch_ = watcher_.watch(
        {.range = {holding_.name, ""}, .from = name_seen_.next()},
        [this](WatchBatch&& batch) -> kj::Promise<void> {
          for (const WatchEvent& each : batch.events)
            judge_name(each.event.deleted ? nullptr : &each.event.item);
          return kj::READY_NOW;
        },
        [this](const Status&, Revision) { name_watch_ = 0; });
  }
  if (queue_watch_ != 0 || gap_ != 0) return;
  queue_watch_ = watcher_.watch(
      {.range = {own_key_, ""}, .from = queue_seen_.next()},
      [this](WatchBatch&& batch) -> kj::Promise<void> {
        for (const WatchEvent& each : batch.events) {
          if (!each.event.deleted && has_lease(each.event.item)) continue;
          queue_seen_ = Revision(each.event.item.modify_revision.value - 1);
          open_gap();
          return kj::READY_NOW;
        }
        queue_seen_ = std::max(queue_seen_, batch.revision);
        return kj::READY_NOW;
      },
      [this](const Status&, Revision) { queue_watch_ = 0; });
}

/// Reads the keys if a watch has ended, or if no member serves them.
void HeldLock::verify() {
  const auto again = [this] { after(kVerifyEveryMs, [this] { verify(); }); };
  if (name_watch_ != 0 && queue_watch_ != 0 && watcher_.silent_ms() < kVerifyEveryMs)
    return again();
  read({.then = {get_key(holding_.name), get_key(own_key_)}},
       [this, again, gaps = gaps_](Outcome& outcome) {
         again();
         if (!outcome.status.is_ok()) return;
         name_seen_ = outcome.result.revision;
         const kv::KeyValue* own = item_at(outcome, 1);
         if (own != nullptr && !has_lease(*own)) return;
         // What it has read of the queue may be older than a gap that has opened or closed since.
         if (gap_ == 0 && gaps == gaps_ && queue_seen_ < name_seen_) {
           if (own == nullptr || own->create_revision > queue_seen_) {
             open_gap();
           } else {
             queue_seen_ = name_seen_;
           }
         }
         watch_keys();
       });
}

// ---- The gap ----

/// The key has gone after queue_seen_. The holder reads the queue of that revision, and watches it
/// from there until its own key is put.
void HeldLock::open_gap() {
  if (is_stopped_) return;
  cancel(queue_watch_);
  gap_ = ++gaps_;
  after(holding_.gap_ms, [this, gap = gap_] {
    if (gap == gap_) lose_in_gap("could not be put back in time");
  });
  read_queue();
}

bool HeldLock::judge_in_gap(const kv::KeyValue& item) {
  if (!is_in_queue(item, holding_.name) || !is_of_etcd(item, holding_.name)) return true;
  lose_in_gap("a client of etcd may hold the lock now, by the key '" + item.key + "'");
  return false;
}

void HeldLock::read_queue() {
  const kv::RangeOperation queue{.range = queue_range(holding_.name),
                                 .keys_only = true,
                                 .revision = queue_seen_,
                                 .uncounted = true};
  read({.then = {get_key(holding_.name), queue}}, [this](Outcome& outcome) {
    if (outcome.status.code() == Code::kCompacted)
      return lose_in_gap("the history that shows who was in the queue is compacted");
    if (!outcome.status.is_ok()) return after(kRetryMs, [this] { read_queue(); });
    for (const kv::KeyValue& each : items_at(outcome, 1)) {
      if (!judge_in_gap(each)) return;
    }
    watch_queue();
    put_back();
  });
}

void HeldLock::watch_queue() {
  queue_watch_ = watcher_.watch(
      {.range = queue_range(holding_.name), .from = queue_seen_.next(), .no_deletes = true},
      [this](WatchBatch&& batch) -> kj::Promise<void> {
        Revision put_at;
        for (const WatchEvent& each : batch.events) {
          const kv::KeyValue& item = each.event.item;
          if (put_at && item.modify_revision > put_at) break;
          if (!(item.key == own_key_ ? has_lease(item) : judge_in_gap(item))) return kj::READY_NOW;
          if (item.key == own_key_) put_at = item.modify_revision;
        }
        if (put_at) {
          cancel(queue_watch_);
          gap_ = 0;
          queue_seen_ = put_at;
          watch_keys();
        }
        return kj::READY_NOW;
      },
      [this](const Status& why, Revision) {
        queue_watch_ = 0;
        lose_in_gap("no member tells who was in the queue since: " + why.to_string());
      });
}

/// The key gets the value of NAME, which a proclaim() may change at any time.
void HeldLock::put_back() {
  const auto again = [this, gap = gap_] {
    after(kRetryMs, [this, gap] {
      if (gap == gap_) put_back();
    });
  };
  const auto write = [this, again, gap = gap_](Outcome& found) {
    if (gap != gap_) return;
    if (!found.status.is_ok()) return again();
    const kv::KeyValue& name = *item_at(found, 0);
    // An unchanged key still has this holder's token and lease.
    kv::Transaction put{.compares = {{.key = name.key,
                                      .target = kv::CompareTarget::kModifyRevision,
                                      .number = name.modify_revision.value}},
                        .then = {kv::PutOperation{own_key_, name.value, false, holding_.lease}}};
    tasks_.add(client_.write(std::move(put)).then([again](Outcome&& outcome) {
      if (!outcome.status.is_ok() || !outcome.result.succeeded) again();
    }));
  };
  read({.then = {kv::RangeOperation{.range = {holding_.name, ""}}}}, write);
}

}  // namespace client

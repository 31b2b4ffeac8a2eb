// Follows the two keys of a lock while it is held: NAME, and the holder's key in the queue
// (lock_queue.h). The lease outlives a delete or a put of its keys, so its renewals do not tell of
// those. Runs on the thread of its net::Loop.
//
// A job may delete all keys below NAME/, and so the key in the queue. Holdfast's clients still wait
// for NAME then, but those of etcd know only the queue. So the holder puts its key back, and keeps
// the lock only if no key of etcd's kind was in the queue during that gap. The gap begins before
// the delete: Go's Campaign returns as the leader although its own key went in the same delete.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include <kj/async.h>

#include "base/ids.h"
#include "base/status.h"
#include "client/client.h"
#include "client/watch.h"
#include "net/loop.h"

namespace client {

class HeldLock final : private kj::TaskSet::ErrorHandler {
 public:
  struct Holding {
    std::string name;
    base::LeaseId lease;
    base::Revision token;  // both keys were there at this revision
    std::uint32_t gap_ms;  // a gap that is not closed in this time loses the lock
  };
  /// Must not destroy the HeldLock.
  using Lost = std::function<void(const base::Status& why)>;

  /// `client` and `watcher` outlive this.
  HeldLock(net::Loop& loop, Client& client, Watcher& watcher, Holding holding, Lost lost);
  ~HeldLock() { stop(); }
  /// After this it begins no call, and `lost` is not called.
  void stop();

 private:
  void after(std::uint32_t ms, std::function<void()> work);
  void read(kv::Transaction gets, std::function<void(Outcome&)> then);
  void watch_keys();
  void verify();
  bool judge_name(const kv::KeyValue* item);
  bool judge_in_gap(const kv::KeyValue& item);
  bool has_lease(const kv::KeyValue& item);
  void open_gap();
  void read_queue();
  void watch_queue();
  void put_back();
  void cancel(std::uint64_t& watch);
  void lose(const base::Status& why);
  void lose_in_gap(const std::string& why);
  void taskFailed(kj::Exception&& exception) override;

  net::Loop& loop_;
  Client& client_;
  Watcher& watcher_;
  const Holding holding_;
  const std::string own_key_;  // in the queue
  const Lost lost_;
  bool is_stopped_ = false;
  /// NAME was this holder's at this revision.
  base::Revision name_seen_;
  /// own_key_ was there at this revision, and no earlier gap had a key of etcd's kind.
  base::Revision queue_seen_;
  std::uint64_t name_watch_ = 0;
  std::uint64_t queue_watch_ = 0;  // of own_key_, and in a gap of the whole queue
  std::uint64_t gap_ = 0;          // the number of the one that is open; 0: none is
  std::uint64_t gaps_ = 0;
  kj::TaskSet tasks_;
};

}  // namespace client

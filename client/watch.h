// Watches: a client is told of changes to keys as they happen. Each change is reported once and in
// order, and all changes of a revision come together. If the member that serves a watch fails, the
// watch goes on at another one. Runs on the thread of its net::Loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include <kj/async.h>

#include "base/ids.h"
#include "base/status.h"
#include "client/options.h"
#include "client/outcome.h"
#include "kv/changes.h"
#include "kv/types.h"
#include "net/loop.h"

namespace client {

struct WatchOptions {
  kv::KeyRange range;
  base::Revision from{};  // the first revision to report; 0: the next one
  bool previous = false;  // with the value before each change, unless that is compacted
  bool no_puts = false;
  bool no_deletes = false;
  /// Whether it takes a revision of any size. That is put together in memory, and comes as one
  /// batch.
  bool any_size = true;
  /// Whether it reads the previous values for which the member's batch had no room.
  bool all_previous = true;
};

using WatchEvent = kv::Change;

/// All events of the watched range in the revisions after `previous`, up to and including
/// `revision`. A batch without events says that there were none.
struct WatchBatch {
  base::Revision previous, revision;
  std::vector<WatchEvent> events;
  Header header;
};

/// Serves any number of watches over one connection to some member. If that connection breaks, or
/// if the member falls silent or refuses to go on, all watches move to another member.
/// Invariants:
/// - Each batch names the revision up to which the watch was told before. If that is not the
///   revision that the watch has reached, events are missing. The watches then leave this member,
///   and resume at another one from where they were.
/// - The callback of a watch gets one batch at a time. Behind it wait one more, or several of
///   together kWaitingBytes. If more comes, the watch is cancelled at the member, and resumed from
///   the history once the callback has caught up. So a slow callback neither holds up other watches
///   nor costs more memory. The same holds above kAllWaitingBytes for all watches together.
/// - If a member serves other watches and has no room for a new one, only that one ends.
/// - A watch never goes on in another generation of the cluster, or in another cluster.
///
/// Callbacks may start and cancel watches. They must not destroy the Watcher.
class Watcher {
 public:
  static constexpr std::size_t kWaitingBytes = 256 << 10;  // for each watch
  static constexpr std::size_t kAllWaitingBytes = 32 << 20;
  /// The next batch comes once the returned promise is done. If the callback fails, the watch ends.
  using OnBatch = std::function<kj::Promise<void>(WatchBatch&& batch)>;
  /// Called when a watch has ended by itself.
  /// - kCompacted: the next changes are no longer kept. A new watch can go on from `resume`.
  /// - kTooLarge: the same if they do not fit into a message, without `any_size`, or if the
  ///   previous values of a revision exceed kPreviousBytesOfRevision.
  /// - kOverloaded: there is no room for this watch, at the member or in its user's share.
  /// - kRolledBack: the cluster was recovered, so it may lack what this watch has seen.
  /// - kOtherHistory: another cluster answers at the addresses of most members.
  /// - kInvalidArgument: the watch itself is not valid, or its callback has failed. In the second
  ///   case a new watch from `resume` gets the batch of the failure again.
  /// - any other: the watch cannot be served.
  using OnEnd = std::function<void(const base::Status& why, base::Revision resume)>;
  /// Called with the reason when the watches leave a member, for people to read.
  using OnTrouble = std::function<void(const base::Status& why)>;

  /// Requires: `options` has at least one endpoint.
  Watcher(net::Loop& loop, const Options& options, OnTrouble on_trouble = nullptr);
  ~Watcher();
  Watcher(const Watcher&) = delete;
  Watcher& operator=(const Watcher&) = delete;

  /// Starts a watch. Returns its id, for cancel().
  std::uint64_t watch(WatchOptions options, OnBatch on_batch, OnEnd on_end);
  void cancel(std::uint64_t id);
  /// Asks the member for a batch soon, so that quiet watches learn up to which revision nothing has
  /// changed.
  void request_progress();
  std::size_t size() const;
  /// For how long no member has told these watches anything; 0 if there are none. A member that
  /// serves them says something twice a second.
  std::uint64_t silent_ms() const;
  /// The same, but pauses of this process count, too.
  std::uint64_t untold_ms() const;
  /// How often a watch was paused because its callback was slow.
  std::uint64_t pauses() const;
  /// How often the watches went on over another connection, after one that had served them.
  std::uint64_t resumed() const;
  /// How many batches did not follow on what was told before. After each, the member was left.
  std::uint64_t gaps() const;

 private:
  class Impl;
  std::unique_ptr<Impl> impl_;
};

}  // namespace client

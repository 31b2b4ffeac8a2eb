// How the workloads reach a store: by Holdfast's own client, or by etcd's API (apis/). Loop thread.
#pragma once

#include <kj/async.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/outcome.h"
#include "client/watch.h"

namespace jepsen {

/// One client. It has one call under way at a time. An outcome whose status is not
/// base::Applied::kNo counts as unknown.
class Store {
 public:
  virtual ~Store() = default;
  virtual kj::Promise<client::Outcome> read(kv::Transaction transaction,
                                            client::Consistency consistency) = 0;
  virtual kj::Promise<client::Outcome> write(kv::Transaction transaction) = 0;
  /// As client::Client::resolve(). Only called for an outcome that names a session.
  virtual kj::Promise<client::Outcome> resolve(base::SessionId /*session*/,
                                               std::uint64_t /*sequence*/) {
    return client::failed_outcome({base::Code::kUnsupported, "this API has no sessions"});
  }
};

/// A watch of all keys of the run. It resumes after a failure.
struct WatchOrder {
  std::uint64_t from = 1;
  bool previous = false;
  std::function<void(const client::WatchBatch& batch)> on_batch;
  client::Watcher::OnEnd on_end;
};

struct StreamOptions {
  std::optional<std::size_t> member;  // it never leaves this one; nothing: any will do
  bool is_patient = false;            // it keeps its connection while the member is silent
};

/// Watches that share a connection, and end with this object. Their callbacks must not destroy it.
class WatchStream {
 public:
  virtual ~WatchStream() = default;
  virtual void add(WatchOrder order) = 0;
  /// The answer, if there is one, is a batch without events.
  virtual void ask_for_progress() = 0;
  /// Takes nothing from the member for so long.
  virtual void stop_reading(std::uint64_t ms) = 0;
};

class Api {
 public:
  /// How long a client waits for an answer, before the time scale.
  static constexpr std::uint32_t kCallMs = 2000;

  virtual ~Api() = default;
  /// `sticks`: it calls one member only, even if the API can follow the leader.
  virtual std::unique_ptr<Store> connect(std::size_t number, bool sticks) = 0;
  virtual std::unique_ptr<WatchStream> open_stream(StreamOptions options) = 0;
  virtual std::vector<std::string> member_names() const = 0;
  /// Of the member that the header of an outcome names.
  virtual std::string name_of(base::MemberId member) const = 0;
};

}  // namespace jepsen

// Turns the changes that watches are told into answers of etcd's service Watch. Runs on the thread
// of the port.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/clock.h"
#include "etcd/backend/backend.h"

namespace etcd {

/// How a client wants the events of one watch.
struct WatchStyle {
  std::int64_t id = 0;
  bool previous = false;   // with what was there before each change
  bool fragments = false;  // long answers in parts
};

/// Whether a read has reached a member that could answer it. If not, try again after retry_delay().
bool is_served(const GrpcStatus& status);
kj::Promise<void> retry_delay(const Backend& backend);

/// For how long reads have not been served.
class ReadOutage {
 public:
  void note(bool served) {
    if (served || since_ms_ == 0) since_ms_ = served ? 0 : base::boot_ms();
  }
  std::uint64_t ms() const { return since_ms_ == 0 ? 0 : base::boot_ms() - since_ms_; }

 private:
  std::uint64_t since_ms_ = 0;
};

/// Invariants:
/// - All changes of one revision are in one answer, unless the client wants it in parts. Clients
///   expect nothing else between these, so they are sent together.
/// - Missing previous values are read for one batch at a time, and sent revision by revision. Later
///   batches of the same watch wait.
class WatchWriter : private kj::TaskSet::ErrorHandler {
 public:
  /// The previous values of this revision do not fit into an answer. The watch was sent all events
  /// before it, and is sent no others.
  using GiveUp = std::function<void(std::int64_t id, base::Revision revision)>;

  WatchWriter(Backend& backend, Reply& reply, GiveUp give_up);
  ~WatchWriter() noexcept(false);

  rpc::WatchResponse response(std::int64_t id, base::Revision at) const;
  void send(const WatchStyle& style, const Changed& batch);
  /// Whether all events were sent; whether some of this watch were not.
  bool is_idle() const { return held_.empty(); }
  bool holds(std::int64_t id) const;
  /// For how long events have been held back since no member tells their previous values.
  std::uint64_t unserved_ms() const { return outage_.ms(); }
  /// Sends no more events of this watch.
  void forget(std::int64_t id);
  /// Resolves once all events were sent, and the client has taken nearly all. It may outlive this.
  kj::Promise<void> drained();
  /// Ends the call. Its client then starts the watches anew, perhaps at another member.
  void interrupt();

 private:
  class Encoder;
  struct Held;

  void complete();
  void taskFailed(kj::Exception&& exception) override;

  Backend& backend_;
  Reply& reply_;
  const GiveUp give_up_;
  std::deque<std::unique_ptr<Held>> held_;
  std::vector<kj::Own<kj::PromiseFulfiller<void>>> drains_;
  ReadOutage outage_;
  kj::TaskSet tasks_;
};

}  // namespace etcd

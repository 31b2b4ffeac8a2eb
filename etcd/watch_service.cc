// etcd's service Watch: one call carries any number of watches.
#include <algorithm>
#include <deque>
#include <map>
#include <utility>

#include "base/clock.h"
#include "etcd/backend.h"
#include "etcd/previous_values.h"
#include "etcd/translate.h"
#include "kv/size.h"

namespace etcd {
namespace {

constexpr std::uint64_t kProgressEveryMs = 5'000;
constexpr std::uint64_t kLookAtWatchesMs = 1'000;  // how often it is looked who is to be told what
/// A call that requires a leader ends after no member has told its watches anything for so long. A
/// silent member is noticed after 2 s, and the rest is for finding another one.
constexpr std::uint64_t kUnservedMs = 4'000;
constexpr std::uint64_t kRetryMs = 200;  // after a read that no member has served
/// Between requests for progress, doubling. Members tell it unasked after the last.
constexpr std::uint64_t kFirstHurryMs = 10, kLastHurryMs = 320;
constexpr std::int64_t kAllWatches = -1;  // the id in an answer that is about no single watch
/// While more than this waits to be dealt with, the client can send no more requests.
constexpr std::size_t kRequestBytes = 64 << 10;
/// A client may want long answers in parts. etcd begins a new part after so many bytes.
constexpr std::size_t kFragmentBytes = 3 << 19;

kv::KeyRange watched_range(const rpc::WatchCreateRequest& request) {
  return {request.key().empty() ? std::string(1, '\0') : request.key(), request.range_end()};
}

/// Why a client may not watch, in etcd's words. They name the code of gRPC, too.
std::string refusal_text(const GrpcStatus& status) {
  const char* const code = status.code == kPermissionDenied  ? "PermissionDenied"
                           : status.code == kUnauthenticated ? "Unauthenticated"
                                                             : "InvalidArgument";
  return std::string("rpc error: code = ") + code + " desc = " + status.text;
}

/// Moves an event into an answer. Returns its size there.
std::size_t add_event(client::WatchEvent&& from, rpc::WatchResponse& to) {
  const client::WatchEvent taken = std::move(from);
  rpc::Event& event = *to.add_events();
  event.set_type(taken.event.deleted ? rpc::Event::DELETE : rpc::Event::PUT);
  to_response(taken.event.item, *event.mutable_kv());
  if (taken.previous) to_response(*taken.previous, *event.mutable_prev_kv());
  return event.ByteSizeLong();
}

/// Invariants:
/// - Requests are dealt with in their order.
/// - A watch without a start begins at the newest revision that a member has seen, as in etcd. So
///   the client learns of every change after the answer that the watch exists.
/// - The first answer about a watch says that it was created, and comes before its events.
/// - All changes of one revision are in one answer, unless the client wants it in parts.
/// - An answer without events says: all events up to its revision were sent.
/// - Unless its client requires a leader, the call waits through any outage. Some clients never
///   start a watch again.
/// - Missing previous values are read for one batch at a time, and sent revision by revision.
class WatchCall final : public Call, private kj::TaskSet::ErrorHandler {
 public:
  WatchCall(Backend& backend, Reply& reply) : backend_(backend), reply_(reply), tasks_(*this) {}
  ~WatchCall() noexcept(false) {
    for (const auto& [id, watch] : watches_) backend_.watcher.cancel(watch.watcher_id);
  }

  void take(std::unique_ptr<Message> message) override {
    requests_.push_back(std::move(static_cast<rpc::WatchRequest&>(*message)));
    request_bytes_ += size_bytes(requests_.back());
    ask();
  }
  bool is_busy() const override { return request_bytes_ > kRequestBytes; }
  /// The watches go on. But a client that can begin no more of them must not wait for ever after
  /// the last one has ended. Patroni overlooks that end, and would go on with the keys that it
  /// knows.
  void ended() override {
    ended_ = true;
    end_if_over();
  }

 private:
  struct Watch {
    std::uint64_t watcher_id = 0;  // its id at client::Watcher
    bool previous = false;         // the client wants what was there before each change
    bool fragments = false;        // it wants long answers in parts
    /// The client wants to hear from time to time that nothing happened.
    bool progress_notify = false;
    base::Revision reached;     // all events up to here were sent
    std::uint64_t told_ms = 0;  // when the client was last told something
  };

  /// A batch whose previous values are still to be read.
  struct Incomplete {
    Incomplete(Backend& backend, client::WatchBatch&& what)
        : batch(std::move(what)), values(backend, batch), held(backend.state.memory) {
      for (const client::WatchEvent& each : batch.events)
        bytes +=
            kv::size_bytes(each.event.item) + (each.previous ? each.previous->value.size() : 0);
      held.set(bytes);
    }

    std::int64_t id = 0;
    std::uint64_t watcher_id = 0;
    client::WatchBatch batch;
    PreviousValues values;
    std::size_t next = 0;            // the first event that is neither sent nor in `parts`
    std::vector<std::string> parts;  // of the revision that is being read, encoded
    std::size_t bytes = 0;           // of the batch as it came
    std::size_t parts_bytes = 0;
    rpc::WatchResponse open;  // the part that is being filled
    std::size_t open_bytes = 0;
    HeldBytes held;
    kj::Own<kj::PromiseFulfiller<void>> sent;
  };

  rpc::WatchResponse response(std::int64_t id, base::Revision at) const {
    rpc::WatchResponse made;
    backend_.write_header(at, made.mutable_header());
    made.set_watch_id(id);
    return made;
  }

  /// Ends the call. Its client then starts the watches anew, perhaps at another member. After "no
  /// leader" it would give them up.
  void interrupt() { reply_.finish({kUnavailable, "etcdserver: leader changed"}); }

  static bool is_served(const GrpcStatus& status) {
    return status.code != kUnavailable && status.code != kResourceExhausted;
  }
  kj::Promise<void> retry_delay() {
    return backend_.state.timer.afterDelay(kRetryMs * kj::MILLISECONDS);
  }

  void end_if_over() {
    if (ended_ && requests_.empty() && watches_.empty()) reply_.finish({});
  }

  // ---- Requests ----

  /// Asks for the newest revision, on behalf of all requests that have come by now. While rights
  /// are checked, it deals with one request at a time, and reads what the client wants to watch:
  /// whoever may not read a range may not watch it either.
  void ask() {
    if (asking_ || requests_.empty()) return;
    asking_ = true;
    std::size_t count = requests_.size();
    client::Consistency consistency = client::Consistency::kSerializable;
    kv::Transaction question;
    if (backend_.checks_rights()) {
      count = 1;
      consistency = client::Consistency::kLinearizable;  // a member may have old rights
      const rpc::WatchRequest& next = requests_.front();
      if (next.has_create_request())
        question.then.emplace_back(kv::RangeOperation{.range = watched_range(next.create_request()),
                                                      .limit = 1,
                                                      .keys_only = true,
                                                      .uncounted = true});
    }
    auto answered = backend_.client.read(std::move(question), consistency);
    tasks_.add(answered.then([this, count](client::Outcome&& outcome) {
      const GrpcStatus status = backend_.judge(outcome);
      const bool served = is_served(status);
      const bool was_busy = is_busy();
      std::size_t left = count;
      for (; left > 0 && (served || !needs_newest(requests_.front())); --left) {
        request_bytes_ -= size_bytes(requests_.front());
        const rpc::WatchRequest request = std::move(requests_.front());
        requests_.pop_front();
        handle(request, served ? status : GrpcStatus());
      }
      if (was_busy && !is_busy()) reply_.ready();
      end_if_over();
      return (left > 0 ? retry_delay() : kj::READY_NOW).then([this] {
        asking_ = false;
        ask();
      });
    }));
  }

  static std::size_t size_bytes(const rpc::WatchRequest& request) {
    return sizeof(request) + request.ByteSizeLong();
  }

  /// Whether only the newest revision can say where the watch begins.
  bool needs_newest(const rpc::WatchRequest& request) const {
    return request.has_create_request() &&
           (request.create_request().start_revision() == 0 || !backend_.revision);
  }

  /// `allowed`: what the cluster says of this client.
  void handle(const rpc::WatchRequest& request, const GrpcStatus& allowed) {
    if (request.has_create_request()) create(request.create_request(), allowed);
    if (request.has_cancel_request()) cancel(request.cancel_request().watch_id());
    if (request.has_progress_request()) {
      wanted_ = backend_.revision;
      tell_progress();
      hurry_ = hurry(kFirstHurryMs).eagerlyEvaluate(nullptr);
    }
  }

  /// Why there can be no such watch, in etcd's words. Empty: there can.
  std::string refusal(const rpc::WatchCreateRequest& request, const GrpcStatus& allowed) const {
    const kv::KeyRange range = watched_range(request);
    const bool has_end = !range.end.empty() && range.end != kv::kToTheEnd;
    if (request.start_revision() < 0) return grpc_status_of({base::Code::kCompacted, ""}).text;
    if (!allowed.is_ok()) return refusal_text(allowed);
    if (has_end && range.begin >= range.end) return "mvcc: watcher range is empty";
    for (const int filter : request.filters()) {
      if (!rpc::WatchCreateRequest::FilterType_IsValid(filter))
        return "holdfast: " + std::to_string(filter) + " is no filter: use NOPUT or NODELETE";
    }
    if (request.watch_id() == kAllWatches)
      return "holdfast: the watch ID -1 stands for all watches: choose another";
    if (request.watch_id() != 0 && watches_.contains(request.watch_id()))
      return "mvcc: duplicate watch ID provided on the WatchStream";
    return backend_.watcher.size() < Backend::kMostWatches ? "" : "etcdserver: too many requests";
  }

  void create(const rpc::WatchCreateRequest& request, const GrpcStatus& allowed) {
    const std::string reason = refusal(request, allowed);
    std::int64_t id = request.watch_id();
    if (reason.empty() && id == 0) {
      while (watches_.contains(next_id_)) ++next_id_;
      id = next_id_++;
    }
    rpc::WatchResponse created = response(reason.empty() ? id : kAllWatches, backend_.revision);
    created.set_created(true);
    created.set_canceled(!reason.empty());
    created.set_cancel_reason(reason);
    reply_.send(created);
    if (!reason.empty()) return;
    client::WatchOptions options = options_of(request, backend_.revision);
    Watch& watch = watches_[id];
    watch.previous = request.prev_kv();
    watch.fragments = request.fragment();
    watch.progress_notify = request.progress_notify();
    watch.reached = base::Revision(options.from.value - 1);
    watch.told_ms = base::boot_ms();
    if (!std::exchange(looks_, true)) look_later();
    watch.watcher_id = backend_.watcher.watch(
        std::move(options),
        [this, id](client::WatchBatch&& batch) { return tell(id, std::move(batch)); },
        [this, id](const base::Status& why, base::Revision resume) { end(id, why, resume); });
  }

  static client::WatchOptions options_of(const rpc::WatchCreateRequest& request,
                                         base::Revision now) {
    client::WatchOptions options;
    options.range = watched_range(request);
    const base::Revision start(unsigned_of(request.start_revision()));
    options.from = start ? start : now.next();
    options.previous = request.prev_kv();
    for (const int filter : request.filters()) {
      options.no_puts |= filter == rpc::WatchCreateRequest::NOPUT;
      options.no_deletes |= filter == rpc::WatchCreateRequest::NODELETE;
    }
    return options;
  }

  void cancel(std::int64_t id) {
    const auto at = watches_.find(id);
    if (at == watches_.end()) return;
    backend_.watcher.cancel(at->second.watcher_id);
    watches_.erase(at);
    rpc::WatchResponse last = response(id, backend_.revision);
    last.set_canceled(true);
    reply_.send(last);
    tell_progress();
  }

  // ---- What the cluster tells ----

  /// Sends what has changed. Resolves when the watch may go on.
  kj::Promise<void> tell(std::int64_t id, client::WatchBatch&& batch) {
    backend_.saw(batch.revision);
    backend_.term = std::max(backend_.term, batch.header.term);
    const Watch& watch = watches_.at(id);
    if (!watch.previous || !lacks_previous(batch)) return send(id, batch);
    // The watcher may live longer than this call. So it gets a promise that breaks with the call.
    auto sent = kj::newPromiseAndFulfiller<void>();
    auto& added =
        *incomplete_.emplace_back(std::make_unique<Incomplete>(backend_, std::move(batch)));
    added.id = id;
    added.watcher_id = watch.watcher_id;
    added.sent = kj::mv(sent.fulfiller);
    if (backend_.state.memory.is_full()) {
      interrupt();
    } else if (incomplete_.size() == 1) {
      complete();
    }
    return kj::mv(sent.promise);
  }

  /// Reads the next previous values of the first batch that lacks some, and sends what is whole.
  void complete() {
    tasks_.add(
        incomplete_.front()->values.read().then([this](GrpcStatus&& read) -> kj::Promise<void> {
          Incomplete& first = *incomplete_.front();
          const auto at = watches_.find(first.id);
          const bool there = at != watches_.end() && at->second.watcher_id == first.watcher_id;
          if (there && !is_served(read)) return retry_delay().then([this] { complete(); });
          if (there && (!read.is_ok() || backend_.state.memory.is_full())) {
            interrupt();
            return kj::READY_NOW;
          }
          while (there && first.next < first.values.complete()) add_part(first, at->second);
          const bool done = !there || first.next == first.batch.events.size();
          if (there && done) at->second.reached = first.batch.revision;
          tell_progress();
          return reply_.drained().then([this, done] {
            if (done) {
              incomplete_.front()->sent->fulfill();
              incomplete_.pop_front();
            }
            if (!incomplete_.empty()) complete();
          });
        }));
  }

  /// Encodes the next events of one revision, and sends the revision if they are its last. Clients
  /// expect nothing else between fragments, so these wait, too.
  void add_part(Incomplete& from, Watch& watch) {
    auto& events = from.batch.events;
    const base::Revision revision = events[from.next].event.item.modify_revision;
    const auto goes_on = [&] {
      return from.next < events.size() && events[from.next].event.item.modify_revision == revision;
    };
    if (from.open_bytes == 0 && (watch.fragments || from.parts.empty()))
      from.open = response(from.id, revision);
    while (from.open_bytes < kFragmentBytes && from.next < from.values.complete() && goes_on())
      from.open_bytes += add_event(std::move(events[from.next++]), from.open);
    if (from.open_bytes < kFragmentBytes && goes_on()) return;
    from.open.set_fragment(watch.fragments && goes_on());
    from.parts.push_back(reply_.encode(std::exchange(from.open, {})));
    from.open_bytes = 0;
    from.parts_bytes = goes_on() ? from.parts_bytes + from.parts.back().size() : 0;
    from.held.set(from.bytes + from.parts_bytes);
    if (goes_on()) return;
    if (watch.fragments) {
      for (std::string& each : std::exchange(from.parts, {})) {
        std::vector<std::string> one;
        one.push_back(std::move(each));
        reply_.send_parts(std::move(one));
      }
    } else {
      reply_.send_parts(std::exchange(from.parts, {}));
    }
    watch.reached = revision;
    watch.told_ms = base::boot_ms();
  }

  kj::Promise<void> send(std::int64_t id, client::WatchBatch& batch) {
    Watch& watch = watches_.at(id);
    watch.reached = batch.revision;
    if (!batch.events.empty()) {
      watch.told_ms = base::boot_ms();
      rpc::WatchResponse told = response(id, batch.revision);
      std::size_t bytes = 0;
      for (client::WatchEvent& each : batch.events) {
        if (watch.fragments && bytes >= kFragmentBytes) {
          told.set_fragment(true);
          reply_.send(told);
          told.clear_events();
          told.set_fragment(false);
          bytes = 0;
        }
        bytes += add_event(std::move(each), told);
      }
      reply_.send(told);
    }
    tell_progress();
    return reply_.drained();
  }

  /// Tells the clients that want it up to where nothing has happened. Nobody else would do that
  /// while the store is quiet.
  void look_later() {
    tasks_.add(backend_.state.timer.afterDelay(kLookAtWatchesMs * kj::MILLISECONDS).then([this] {
      const bool unserved = !watches_.empty() && backend_.watcher.silent_ms() > kUnservedMs;
      // Without a leader, end_without_leader() ends the call.
      if (unserved && reply_.requires_leader() && backend_.state.member().has_leader)
        return interrupt();
      const std::uint64_t now_ms = base::boot_ms();
      for (auto& [id, watch] : watches_) {
        const bool due = watch.progress_notify && now_ms >= watch.told_ms + kProgressEveryMs;
        if (!due || watch.reached > backend_.revision) continue;  // this one begins in the future
        watch.told_ms = now_ms;
        reply_.send(response(id, watch.reached));
      }
      look_later();
    }));
  }

  /// The watch cannot go on. A Go program gets no reason for that, unless the answer names the
  /// revision from which another watch can go on.
  void end(std::int64_t id, const base::Status& why, base::Revision resume) {
    watches_.erase(id);
    // The login has expired, which ends no open watch in etcd. A client that has to begin a new
    // call logs in anew, and its watches go on.
    if (why.code() == base::Code::kUnauthenticated) return interrupt();
    rpc::WatchResponse last = response(id, backend_.revision);
    last.set_canceled(true);
    // After a restore from a backup, the client has to read everything again.
    if (why.code() == base::Code::kRolledBack) resume = backend_.revision;
    if (why.code() == base::Code::kOverloaded) resume = {};  // or it would hear "compacted"
    last.set_compact_revision(static_cast<std::int64_t>(resume.value));
    last.set_cancel_reason(backend_.say(why).text);
    reply_.send(last);
    tell_progress();
    end_if_over();
  }

  /// A client may ask up to which revision it has seen everything. It gets an answer once all
  /// watches have reached the revision that was the newest when it asked. As in etcd, it gets none
  /// while a watch begins in the future: the client would take the answer for the progress of that
  /// watch, too, and later start it anew from there.
  void tell_progress() {
    if (!wanted_ || watches_.empty()) return;
    base::Revision least = backend_.revision;
    for (const auto& [id, watch] : watches_) {
      if (watch.reached > backend_.revision) return;
      least = std::min(least, watch.reached);
    }
    if (least < wanted_) return;
    wanted_ = {};
    reply_.send(response(kAllWatches, least));
  }

  /// The member that serves the watches may not have reached wanted_ yet. Then it is asked again.
  kj::Promise<void> hurry(std::uint64_t ms) {
    if (!wanted_ || watches_.empty() || ms > kLastHurryMs) return kj::READY_NOW;
    backend_.watcher.request_progress();
    return backend_.state.timer.afterDelay(ms * kj::MILLISECONDS).then([this, ms] {
      return hurry(2 * ms);
    });
  }

  void taskFailed(kj::Exception&& exception) override {
    reply_.finish({kUnavailable, exception.getDescription().cStr()});
  }

  Backend& backend_;
  Reply& reply_;
  std::deque<rpc::WatchRequest> requests_;  // not dealt with yet
  std::size_t request_bytes_ = 0;           // of requests_
  bool asking_ = false;                     // for the newest revision
  bool ended_ = false;                      // the client will send no more requests
  bool looks_ = false;                      // look_later() was called
  std::map<std::int64_t, Watch> watches_;
  std::deque<std::unique_ptr<Incomplete>> incomplete_;
  std::int64_t next_id_ = 0;
  /// The newest revision when the client asked for progress. 0: the client waits for no such
  /// answer.
  base::Revision wanted_;
  kj::Promise<void> hurry_ = nullptr;
  kj::TaskSet tasks_;
};

}  // namespace

std::vector<Method> watch_methods(Backend& backend) {
  Method watch{.grpc_path = kWatchPath, .json_path = "/v3/watch", .streams = true};
  watch.request = [] { return std::make_unique<rpc::WatchRequest>(); };
  watch.begin = [&backend](Reply& reply) { return std::make_unique<WatchCall>(backend, reply); };
  return {std::move(watch)};
}

}  // namespace etcd

// etcd's service Watch: one call carries any number of watches.
#include <algorithm>
#include <deque>
#include <map>
#include <unordered_map>
#include <utility>

#include "base/clock.h"
#include "etcd/backend/backend.h"
#include "etcd/backend/translate.h"
#include "etcd/backend/whole_range.h"
#include "etcd/require_leader.h"
#include "etcd/watch/watch_writer.h"
#include "etcd/watch/watches.h"

namespace etcd {
namespace {

constexpr std::uint64_t kProgressEveryMs = 5'000;
constexpr std::uint64_t kLookAtWatchesMs = 1'000;  // how often it is looked who is to be told what
/// A call that requires a leader ends after no member has told its watches anything for so long. A
/// silent member is noticed after 2 s, and the rest is for finding another one.
constexpr std::uint64_t kUnservedMs = 4'000;
/// Between looks at the progress that a client waits for, doubling.
constexpr std::uint64_t kFirstLookMs = 1, kLastLookMs = 32;
constexpr std::int64_t kAllWatches = -1;  // the id in an answer that is about no single watch
/// While more than this waits to be dealt with, the client can send no more requests.
constexpr std::size_t kRequestBytes = 64 << 10;

kv::KeyRange watched_range(const rpc::WatchCreateRequest& request) {
  return {request.key().empty() ? std::string(1, '\0') : request.key(), request.range_end()};
}

bool is_from_now(const rpc::WatchRequest& request) {
  return request.has_create_request() && request.create_request().start_revision() == 0;
}

/// Why a client may not watch, in etcd's words. They name the code of gRPC, too.
std::string refusal_text(const GrpcStatus& status) {
  const char* const code = status.code == kPermissionDenied  ? "PermissionDenied"
                           : status.code == kUnauthenticated ? "Unauthenticated"
                                                             : "InvalidArgument";
  return std::string("rpc error: code = ") + code + " desc = " + status.text;
}

/// Invariants:
/// - Requests are dealt with in their order.
/// - A watch without a start begins at the newest revision that a member has seen, as in etcd. So
///   the client learns of every change after the answer that the watch exists.
/// - The first answer about a watch says that it was created, and comes before its events.
/// - All changes of one revision are in one answer, unless the client wants it in parts.
/// - An answer without events says: all events up to its revision were sent.
/// - Unless its client requires a leader, the call waits through any outage of a member of the
///   cluster. Some clients never start a watch again.
class WatchCall final : public Call, private WatchSink, private kj::TaskSet::ErrorHandler {
 public:
  WatchCall(Backend& backend, Reply& reply)
      : backend_(backend),
        reply_(reply),
        writer_(backend, reply, [this](std::int64_t id, base::Revision at) { give_up(id, at); }),
        tasks_(*this) {}

  void take(std::unique_ptr<Message> message) override {
    requests_.push_back(std::move(static_cast<rpc::WatchRequest&>(*message)));
    request_bytes_ += size_bytes(requests_.back());
    if (!std::exchange(looks_, true)) look_later();
    ask();
  }
  bool is_busy() const override { return request_bytes_ > kRequestBytes; }
  bool is_served_elsewhere() const override {
    return requests_.empty() && feed_.are_away() && unserved_ms() <= kLookAtWatchesMs;
  }
  /// The watches go on. But a client that can begin no more of them must not wait for ever after
  /// the last one has ended. Patroni overlooks that end, and would go on with the keys that it
  /// knows.
  void ended() override {
    ended_ = true;
    end_if_over();
  }

 private:
  struct Watch {
    WatchStyle style;
    /// The client wants to hear from time to time that nothing happened.
    bool progress_notify = false;
    base::Revision from;
    std::uint64_t told_ms = 0;  // when the client was last told something
  };

  rpc::WatchResponse response(std::int64_t id, base::Revision at) const {
    return writer_.response(id, at);
  }

  std::uint64_t unserved_ms() const {
    return std::max({feed_.unserved_ms(), writer_.unserved_ms(), request_outage_.ms()});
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
    // Otherwise writes from before a restart would come as news.
    const bool catches_up =
        !backend_.state.member().caught_up && std::ranges::any_of(requests_, is_from_now);
    Source consistency = catches_up ? Source::kLinearizable : Source::kSerializable;
    kv::Transaction question;
    if (backend_.checks_rights()) {
      count = 1;
      consistency = Source::kLinearizable;  // a member may have old rights
      const rpc::WatchRequest& next = requests_.front();
      if (next.has_create_request())
        question.then.emplace_back(kv::RangeOperation{.range = watched_range(next.create_request()),
                                                      .limit = 1,
                                                      .keys_only = true,
                                                      .uncounted = true});
    }
    auto answered = backend_.store->read(std::move(question), consistency);
    tasks_.add(answered.then([this, count](client::Outcome&& outcome) {
      const GrpcStatus status = backend_.judge(outcome);
      const bool served = is_served(status);
      // An old state can still tell the changes from a given revision on.
      const bool is_old =
          outcome.status.code() == base::Code::kLagging && !backend_.checks_rights();
      const bool was_busy = is_busy();
      std::size_t left = count;
      for (; left > 0 && (served || !needs_newest(requests_.front(), is_old)); --left) {
        request_bytes_ -= size_bytes(requests_.front());
        const rpc::WatchRequest request = std::move(requests_.front());
        requests_.pop_front();
        handle(request, served ? status : GrpcStatus());
      }
      request_outage_.note(left == 0);
      if (was_busy && !is_busy()) reply_.ready();
      end_if_over();
      if (left > 0 && backend_.state.member().is_left_out) send_on();
      return (left > 0 ? retry_delay(backend_) : kj::READY_NOW).then([this] {
        asking_ = false;
        ask();
      });
    }));
  }

  /// This member will begin no watch until a person acts. If the call has had no answer yet, gRPC
  /// can repeat it elsewhere. Otherwise the client must start its watches anew.
  void send_on() {
    reply_.finish(has_answered_ || reply_.requires_leader() ? leader_changed() : no_leader());
  }

  static std::size_t size_bytes(const rpc::WatchRequest& request) {
    return sizeof(request) + request.ByteSizeLong();
  }

  /// Whether only the newest revision can say where the watch begins.
  bool needs_newest(const rpc::WatchRequest& request, bool is_old) const {
    return request.has_create_request() &&
           (is_from_now(request) ||
            (!is_old && (!backend_.state.revision || backend_.login.uncertified)));
  }

  /// `allowed`: what the cluster says of this client.
  void handle(const rpc::WatchRequest& request, const GrpcStatus& allowed) {
    has_answered_ = true;
    if (request.has_create_request()) create(request.create_request(), allowed);
    if (request.has_cancel_request()) cancel(request.cancel_request().watch_id());
    if (request.has_progress_request()) {
      wanted_ = backend_.state.revision;
      progress_ = tell_progress(kFirstLookMs).eagerlyEvaluate(nullptr);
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
    if (request.watch_id() != 0 && numbers_.contains(request.watch_id()))
      return "mvcc: duplicate watch ID provided on the WatchStream";
    return "";
  }

  void create(const rpc::WatchCreateRequest& request, const GrpcStatus& allowed) {
    const std::string reason = refusal(request, allowed);
    std::int64_t id = request.watch_id();
    if (reason.empty() && id == 0) {
      while (numbers_.contains(next_id_)) ++next_id_;
      id = next_id_++;
    }
    base::Revision at = backend_.state.revision;
    if (!at && request.start_revision() > 0)
      at = base::Revision(static_cast<std::uint64_t>(request.start_revision() - 1));
    rpc::WatchResponse created = response(reason.empty() ? id : kAllWatches, at);
    created.set_created(true);
    created.set_canceled(!reason.empty());
    created.set_cancel_reason(reason);
    reply_.send(created);
    if (!reason.empty()) return;
    client::WatchOptions options = options_of(request, backend_.state.revision);
    const std::uint64_t number = numbers_[id] = ++last_number_;
    watches_[number] = {.style = {id, request.prev_kv(), request.fragment()},
                        .progress_notify = request.progress_notify(),
                        .from = options.from,
                        .told_ms = base::boot_ms()};
    last_from_ = std::max(last_from_, options.from);
    feed_.add(number, std::move(options));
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
    const auto number = numbers_.extract(id);
    if (!number) return;
    feed_.cancel(number.mapped());
    watches_.erase(number.mapped());
    writer_.forget(id);
    rpc::WatchResponse last = response(id, backend_.state.revision);
    last.set_canceled(true);
    reply_.send(last);
  }

  // ---- What the cluster tells ----

  kj::Promise<void> tell(const std::vector<Changed>& batches) override {
    const std::uint64_t now_ms = base::boot_ms();
    for (const Changed& batch : batches) {
      Watch& watch = watches_.at(batch.watch);
      if (!batch.changes.empty()) {
        backend_.saw(batch.revision);
        watch.told_ms = now_ms;
        told_ = std::max(told_, batch.revision);
        writer_.send(watch.style, batch);
      }
      if (!batch.end.is_ok()) end(batch);
    }
    return writer_.drained();
  }
  bool has_room(bool for_little) const override {
    if (for_little) return !backend_.memory.is_full();
    if (backend_.state.memory.is_nearly_full()) backend_.state.wants_room();
    return !backend_.memory.is_nearly_full();
  }

  /// To a client of etcd, a missing previous value was compacted. And a client that began again at
  /// this revision would fail again. So it hears "compacted", and lists its keys anew.
  void give_up(std::int64_t id, base::Revision at) {
    const auto number = numbers_.find(id);
    if (number == numbers_.end()) return;
    feed_.cancel(number->second);
    end({.watch = number->second, .end = {base::Code::kCompacted, ""}, .resume = at.next()},
        ": holdfast: the previous values of revision " + std::to_string(at.value) +
            " take more than " + std::to_string(WholeRange::kBytes >> 20) + " MiB");
  }

  /// Tells the clients that want it up to where nothing has happened. Nobody else would do that
  /// while the store is quiet.
  void look_later() {
    tasks_.add(backend_.state.timer.afterDelay(kLookAtWatchesMs * kj::MILLISECONDS).then([this] {
      // Without a leader, the transport ends the call (require_leader.h).
      if (unserved_ms() > kUnservedMs && reply_.requires_leader() &&
          backend_.state.member().has_leader)
        return writer_.interrupt();
      look_later();
      if (!writer_.is_idle()) return;
      const std::uint64_t now_ms = base::boot_ms();
      for (auto& [number, watch] : watches_) {
        if (!watch.progress_notify || now_ms < watch.told_ms + kProgressEveryMs) continue;
        const base::Revision reached = feed_.reached(number);
        if (!reached || (reached < watch.from && begins_later(watch))) continue;
        watch.told_ms = now_ms;
        backend_.saw(reached);
        reply_.send(response(watch.style.id, reached));
      }
    }));
  }

  /// The watch cannot go on. A Go program gets no reason for that, unless the answer names the
  /// revision from which another watch can go on.
  void end(const Changed& batch, const std::string& explanation = "") {
    const Watch watch = watches_.extract(batch.watch).mapped();
    const std::int64_t id = watch.style.id;
    const base::Code why = batch.end.code();
    numbers_.erase(id);
    // The login has expired, which ends no open watch in etcd. A client that has to begin a new
    // call logs in anew, and its watches go on.
    if (why == base::Code::kUnauthenticated)
      return reply_.finish({kUnavailable, "holdfast: invalid auth token: log in, and watch again"});
    if (writer_.holds(id)) return writer_.interrupt();  // the end must not overtake its events
    rpc::WatchResponse last = response(id, backend_.state.revision);
    last.set_canceled(true);
    // With any revision here, a client hears "compacted".
    base::Revision resume = why == base::Code::kCompacted ? batch.resume : base::Revision();
    // etcd names the revision of the compaction, where the keys can still be read. But a client
    // may watch from there. If those changes are gone too, the same answer would make it loop.
    if (resume > watch.from.next()) resume = base::Revision(resume.value - 1);
    // After a restore from a backup, the client has to read everything again.
    if (why == base::Code::kRolledBack) resume = backend_.state.revision;
    last.set_compact_revision(static_cast<std::int64_t>(resume.value));
    const std::string limit = why == base::Code::kOverloaded ? ": " + batch.end.detail() : "";
    last.set_cancel_reason(backend_.say(batch.end).text + limit + explanation);
    reply_.send(last);
    end_if_over();
  }

  bool begins_later(const Watch& watch) const {
    return watch.from > backend_.state.revision.next();
  }
  bool one_begins_later() {
    if (last_from_ <= backend_.state.revision.next()) return false;
    last_from_ = {};
    for (const auto& [number, watch] : watches_) last_from_ = std::max(last_from_, watch.from);
    return last_from_ > backend_.state.revision.next();
  }

  /// A client may ask up to which revision it has seen everything. It gets an answer once all
  /// watches have reached the revision that was the newest when it asked. As in etcd, it gets none
  /// if a watch begins in the future: the client would take the answer for the progress of that
  /// watch, too, and later start it anew from there.
  kj::Promise<void> tell_progress(std::uint64_t look_ms) {
    if (watches_.empty() || one_begins_later()) return kj::READY_NOW;
    const base::Revision reached = writer_.is_idle() ? feed_.reached() : base::Revision();
    if (reached >= std::max(wanted_, told_)) {
      backend_.saw(reached);
      reply_.send(response(kAllWatches, reached));
      return kj::READY_NOW;
    }
    feed_.request_progress();
    return backend_.state.timer.afterDelay(look_ms * kj::MILLISECONDS).then([this, look_ms] {
      return tell_progress(std::min(2 * look_ms, kLastLookMs));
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
  bool has_answered_ = false;               // a request was dealt with
  bool looks_ = false;                      // look_later() was called
  /// A client may use the id of a watch again. So each watch also has a number.
  std::unordered_map<std::int64_t, std::uint64_t> numbers_;
  std::map<std::uint64_t, Watch> watches_;
  std::int64_t next_id_ = 0;
  std::uint64_t last_number_ = 0;
  base::Revision last_from_;  // no watch begins later
  base::Revision wanted_;     // the newest revision when the client asked for progress
  base::Revision told_;       // of the newest event; progress below it would make a client go back
  ReadOutage request_outage_;
  WatchWriter writer_;
  Watches feed_{backend_, *this};
  kj::Promise<void> progress_ = nullptr;
  kj::TaskSet tasks_;
};

}  // namespace

std::vector<Method> watch_methods() {
  Method watch{.grpc_path = kWatchPath, .json_path = "/v3/watch", .streams = true};
  watch.request = [] { return std::make_unique<rpc::WatchRequest>(); };
  watch.begin = [](Backend& backend, Reply& reply) {
    return std::make_unique<WatchCall>(backend, reply);
  };
  return {std::move(watch)};
}

}  // namespace etcd

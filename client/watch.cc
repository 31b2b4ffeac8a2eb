#include "client/watch.h"

#include <algorithm>
#include <deque>
#include <iterator>
#include <map>
#include <utility>

#include <kj/vector.h>

#include "base/cause.h"
#include "base/clock.h"
#include "client/channel.h"
#include "client/identity.h"
#include "client/member_connector.h"
#include "client/whole_answers.h"
#include "client/wire.h"
#include "kv/previous_pages.h"
#include "schema/codec.h"
#include "schema/members_codec.h"
#include "schema/status_codec.h"

namespace client {
namespace {

using base::Code;
using base::Revision;
using base::Status;

/// The bounds of the time between two looks at the silence of the member.
constexpr std::uint64_t kLeastTickMs = 100, kMostTickMs = 250;
constexpr std::uint64_t kReconnectMs = 50;    // before the next connection is made
constexpr std::uint64_t kProgressGapMs = 10;  // between two requests for progress
/// A member is silent after this many times Options::silence_ms, which makes 2 s by default. A
/// member that has nothing to tell says so twice a second. Nor is it silent while a batch arrives.
constexpr std::uint64_t kSilentFactor = 5;
/// So often in a row the watches leave a member that has no room for some of them.
constexpr std::uint32_t kMovesForRoom = 5;

/// What a member tells one watch, copied out of its message.
struct Told {
  std::uint64_t wire = 0;  // the watch's id at the member
  WatchBatch batch;
  Status status;    // not ok: the member ends the watch
  Revision resume;  // where the watch can go on then
  std::size_t bytes = 0;
  bool fragment = false;  // its events are a part of a later revision
};

/// Throws if the message is damaged.
Told read_batch(schema::WatchBatch::Reader from, const Header& header) {
  Told told;
  told.wire = from.getWatch();
  told.batch = {Revision(from.getPrevious()), Revision(from.getRevision()), {}, header};
  for (auto each : from.getEvents()) {
    WatchEvent event{schema::read(each.getEvent()), std::nullopt};
    if (each.getHasPrevious()) event.previous = schema::read(each.getPrevious());
    told.batch.events.push_back(std::move(event));
  }
  told.status = schema::read_status(from);
  told.resume = Revision(from.getResume());
  told.fragment = from.getFragment();
  told.bytes = from.totalSize().wordCount * sizeof(capnp::word);
  return told;
}

/// The fragments of a revision that has not arrived whole yet.
struct Fragments {
  std::vector<WatchEvent> events;
  std::size_t bytes = 0;

  /// Keeps the events of a fragment. Gives all of them to the batch that reaches their revision.
  void join(Told& told) {
    const bool completes =
        !events.empty() && told.batch.revision >= events.front().event.item.modify_revision;
    if (!told.fragment && !completes) return;
    std::ranges::move(std::exchange(told.batch.events, {}), std::back_inserter(events));
    told.bytes = bytes += told.bytes;
    if (told.fragment) return;
    told.batch.events = std::exchange(*this, {}).events;
  }
};

}  // namespace

/// One connection at a time goes through these steps: connect() finds a member, begin() opens a
/// stream there, resume() adds the watches to it, take() gets their batches. When something fails,
/// leave() ends the connection, and the steps begin anew at another member.
class Watcher::Impl final : private kj::TaskSet::ErrorHandler {
 public:
  Impl(net::Loop& loop, const Options& options, OnTrouble on_trouble)
      : loop_(loop),
        connector_(loop, options),
        options_(options),
        identity_(options.identity),
        silent_ms_(options.silence_ms * kSilentFactor),
        on_trouble_(std::move(on_trouble)),
        self_(std::make_shared<Impl*>(this)),
        tasks_(*this) {
    tick();
  }
  ~Impl() noexcept(false) { *self_ = nullptr; }

  std::uint64_t watch(WatchOptions options, OnBatch on_batch, OnEnd on_end) {
    if (watches_.empty()) told_ms_ = heard_ms_ = base::boot_ms();
    const std::uint64_t id = ++last_id_;
    Watch& watch = watches_[id];
    watch.options = std::move(options);
    if (watch.options.from) watch.told = Revision(watch.options.from.value - 1);
    watch.on_batch = std::make_shared<OnBatch>(std::move(on_batch));
    watch.on_end = std::move(on_end);
    if (stream_ != nullptr) {
      add(id);
    } else {
      connect();
    }
    return id;
  }
  void cancel(std::uint64_t id) {
    const auto at = watches_.find(id);
    if (at == watches_.end()) return;
    cancel_at_member(at->second);
    waiting_bytes_ -= at->second.waiting_bytes;
    watches_.erase(at);
  }
  /// The answer goes through all watches. So requests that follow closely on one share the next.
  void request_progress() {
    progress_wanted_ = true;
    if (progress_asked_ || stream_ == nullptr) return;
    progress_wanted_ = false;
    progress_asked_ = true;
    auto request = stream_->stream.cancelRequest();
    request.setWatch(0);  // which no watch has: see WatchHub::kProgressRequest
    tasks_.add(request.send().ignoreResult());
    tasks_.add(loop_.timer().afterDelay(kProgressGapMs * kj::MILLISECONDS).then([this] {
      progress_asked_ = false;
      if (progress_wanted_) request_progress();
    }));
  }
  std::uint64_t pauses() const { return pauses_; }
  std::size_t size() const { return watches_.size(); }
  std::uint64_t silent_ms() const { return watches_.empty() ? 0 : base::boot_ms() - heard_ms_; }
  std::uint64_t untold_ms() const { return watches_.empty() ? 0 : base::boot_ms() - told_ms_; }
  std::uint64_t resumed() const { return resumed_; }
  std::uint64_t gaps() const { return gaps_; }

 private:
  struct Waiting {
    WatchBatch batch;
    std::size_t bytes = 0;
  };
  struct Watch {
    WatchOptions options;
    std::shared_ptr<OnBatch> on_batch;  // shared, since the callback may cancel its own watch
    OnEnd on_end;
    // Why the watch has ended. Reported once the callback has had all batches.
    std::optional<std::pair<Status, Revision>> end{};
    // The revision that the watch has reached. None: the first member says where it begins.
    std::optional<Revision> told;
    // Of the member that told it. None: no member has told it anything yet.
    std::optional<std::uint64_t> generation{};
    std::uint64_t wire = 0;       // its id at the member; 0: the member does not have it
    std::uint64_t served_by = 0;  // the number of the connection that took it last; 0: none
    bool busy = false;            // the callback is at work on a batch
    std::deque<Waiting> waiting{};
    std::size_t waiting_bytes = 0;            // of all in `waiting`
    Fragments fragments{};                    // that came for `wire`
    std::unique_ptr<kj::Canceler> reading{};  // its end stops the read of previous values
  };
  /// What belongs to one connection. Whatever comes over an older connection is ignored.
  struct Stream {
    MemberConnectionPtr connection;
    schema::WatchStream::Client stream;
    std::uint64_t heard_ms = 0;
    std::size_t adding = 0;  // watches of which the member has yet to say whether it takes them
    std::map<std::uint64_t, Status> without_room{};  // watches that it has refused for that reason
  };
  using StreamPtr = std::shared_ptr<Stream>;

  class Receiver final : public schema::WatchReceiver::Server {
   public:
    Receiver(std::shared_ptr<Impl*> owner, std::uint64_t number)
        : owner_(std::move(owner)), number_(number) {}
    kj::Promise<void> take(TakeContext context) override {
      if (*owner_ == nullptr || (*owner_)->number_ != number_) return kj::READY_NOW;
      (*owner_)->take(context.getParams());
      return kj::READY_NOW;
    }

   private:
    const std::shared_ptr<Impl*> owner_;
    const std::uint64_t number_;
  };

  void connect() {
    if (connecting_ || stream_ != nullptr || watches_.empty()) return;
    connecting_ = true;
    const std::uint64_t number = ++number_;
    tasks_.add(connector_.connection().then(
        [this, number](MemberConnectionPtr connection) { begin(number, connection); },
        [this, number](kj::Exception&& exception) {
          failed(number, nullptr, describe(exception));
        }));
  }

  void begin(std::uint64_t number, const MemberConnectionPtr& connection) {
    if (number != number_) return;
    trying_ = connection;
    began_ms_ = base::boot_ms();
    auto request = connection->member().watchRequest();
    request.setReceiver(kj::heap<Receiver>(self_, number));
    using Reply = capnp::Response<schema::Holdfast::WatchResults>;
    tasks_.add(request.send()
                   .then([this, number, connection](Reply&& reply) {
                     if (number != number_) return;
                     const Status status = schema::read_status(reply);
                     if (status.code() == Code::kUnauthenticated) {
                       ++denials_;
                       denial_ = with_login_failure(identity_, status);
                     }
                     if (!status.is_ok()) return failed(number, connection, base::cause_of(status));
                     if (!connector_.served_by(*connection))
                       return failed(number, connection, "it belongs to another cluster");
                     began(number, connection, reply.getStream());
                   })
                   .catch_([this, number, connection](kj::Exception&& exception) {
                     failed(number, connection, describe(exception, connection->address()));
                   }));
  }

  void began(std::uint64_t number, const MemberConnectionPtr& connection,
             schema::WatchStream::Client stream) {
    connecting_ = false;
    denials_ = 0;
    trying_ = nullptr;
    stream_ = std::make_shared<Stream>(Stream{connection, kj::mv(stream), base::boot_ms()});
    // Not `connection` itself: the task would keep it open.
    tasks_.add(connection->on_disconnect().then([this, number] {
      if (number == number_)
        leave(stream_->connection, Status(Code::kUnavailable, stream_->connection->address() +
                                                                  ": the connection was lost"));
    }));
    if (std::exchange(served_, true)) ++resumed_;
    std::vector<std::uint64_t> ids;
    for (const auto& [id, watch] : watches_) ids.push_back(id);
    for (const std::uint64_t id : ids) resume(id);
  }

  void failed(std::uint64_t number, const MemberConnectionPtr& connection, const std::string& why) {
    if (number != number_) return;
    leave(connection, Status(Code::kUnavailable, why));
  }

  /// Ends the connection. After a moment all watches go on at another member. `connection` is a
  /// copy, because the callers' own pointers are cleared here.
  void leave(MemberConnectionPtr connection, const Status& why) {
    const Status over = hopeless();
    if (on_trouble_ && !watches_.empty() && over.is_ok()) on_trouble_(why);
    ++number_;
    wires_.clear();
    for (auto& [id, watch] : watches_) watch.wire = 0;
    connecting_ = false;
    trying_ = nullptr;
    connector_.leave(connection);
    if (stream_ != nullptr) tasks_.add(kj::evalLater([old = std::exchange(stream_, nullptr)] {}));
    if (!over.is_ok()) return end_all(over);
    const std::uint64_t number = number_;
    tasks_.add(loop_.timer().afterDelay(kReconnectMs * kj::MILLISECONDS).then([this, number] {
      if (number == number_) connect();
    }));
  }

  /// Why no watch can go on anywhere. ok: it may work the next time.
  Status hopeless() const {
    if (Status same = connector_.check_not_replaced(); !same.is_ok()) return same;
    const std::string refusal = connector_.refusal();
    if (!refusal.empty()) return {Code::kUnauthenticated, refusal};
    // A token may have expired. With the next connection comes another one.
    return denials_ > 1 ? denial_ : Status::ok();
  }
  /// Ends all watches, since none can go on anywhere.
  void end_all(const Status& why) {
    std::vector<std::uint64_t> ids;
    for (const auto& [id, watch] : watches_) ids.push_back(id);
    for (const std::uint64_t id : ids) {
      const auto at = watches_.find(id);
      if (at == watches_.end() || at->second.end) continue;
      const bool can_resume = at->second.told && why.code() != Code::kOtherHistory;
      at->second.end.emplace(why, can_resume ? at->second.told->next() : Revision());
      if (!at->second.busy) end(id);
    }
  }

  void cancel_at_member(Watch& watch) {
    if (watch.wire == 0) return;
    wires_.erase(watch.wire);
    watch.fragments = {};
    auto request = stream_->stream.cancelRequest();
    request.setWatch(std::exchange(watch.wire, 0));
    tasks_.add(request.send().ignoreResult());
  }

  /// Adds the watch at the member, unless it is there already or its callback still has work to do.
  void resume(std::uint64_t id) {
    const auto at = watches_.find(id);
    if (at == watches_.end() || stream_ == nullptr) return;
    const Watch& watch = at->second;
    if (watch.wire == 0 && !watch.end && !watch.busy && watch.waiting.empty()) add(id);
  }

  void add(std::uint64_t id) {
    Watch& watch = watches_.at(id);
    // A member would close the connection for such a message, and with it the other watches.
    if (watch.options.range.begin.size() + watch.options.range.end.size() >
        kv::Limits().value_bytes) {
      watch.end.emplace(Status(Code::kTooLarge, "the keys of the watch are too long"), Revision());
      return tasks_.add(kj::evalLater([this, id] {
        if (watches_.contains(id)) end(id);
      }));
    }
    const std::uint64_t generation = stream_->connection->generation();
    // The protocol cannot ask for this check if the watch was told of generation 0.
    if (watch.generation.value_or(generation) != generation) {
      watch.end.emplace(
          Status(Code::kRolledBack,
                 "the watch was told of generation " + std::to_string(*watch.generation) + ", " +
                     stream_->connection->address() + " is in " + std::to_string(generation)),
          Revision());
      return end(id);
    }
    watch.wire = ++last_wire_;
    watch.fragments = {};
    wires_[watch.wire] = id;
    ++stream_->adding;
    auto request = stream_->stream.addRequest();
    request.setWatch(watch.wire);
    auto to = request.initRequest();
    schema::write(watch.options.range, to.initRange());
    if (watch.told) to.setFrom(watch.told->value + 1);
    to.setPrevious(watch.options.previous);
    to.setNoPuts(watch.options.no_puts);
    to.setNoDeletes(watch.options.no_deletes);
    to.setFragments(watch.options.any_size);
    to.setGeneration(watch.generation.value_or(0));
    using Reply = capnp::Response<schema::WatchStream::AddResults>;
    tasks_.add(request.send()
                   .then([this, id, wire = watch.wire, number = number_](Reply&& reply) {
                     if (number != number_) return;
                     --stream_->adding;
                     added(id, wire, reply);
                     if (number == number_) settle_room();
                   })
                   .catch_([this, number = number_](kj::Exception&& exception) {
                     if (number == number_)
                       failed(number, stream_->connection, describe(exception));
                   }));
  }

  void added(std::uint64_t id, std::uint64_t wire, schema::WatchStream::AddResults::Reader reply) {
    const auto at = watches_.find(id);
    if (at == watches_.end() || at->second.wire != wire) return;
    const Status status = schema::read_status(reply);
    if (status.code() == Code::kOverloaded) {
      wires_.erase(std::exchange(at->second.wire, 0));
      stream_->without_room.emplace(id, status);
      return;
    }
    if (!status.is_ok()) return refused(id, status, Revision(reply.getResume()));
    if (!at->second.told) at->second.told = Revision(reply.getRevision());
    at->second.generation = stream_->connection->generation();
    at->second.served_by = number_;
  }

  /// Ends the watches for which the member has no room. A few other members are tried first if this
  /// one serves no watch, or if the watches have just moved here.
  void settle_room() {
    if (stream_->without_room.empty()) {
      if (stream_->adding == 0) moves_for_room_ = 0;
      return;
    }
    const bool serves = wires_.size() > stream_->adding;
    if (!serves && stream_->adding > 0) return;
    for (const auto& [id, why] : std::exchange(stream_->without_room, {})) {
      const auto at = watches_.find(id);
      if (at == watches_.end()) continue;
      const bool moved = at->second.served_by != 0;  // or it is resumed after a pause
      if ((moved || !serves) && moves_for_room_ < kMovesForRoom) {
        ++moves_for_room_;
        return leave(stream_->connection, why);
      }
      at->second.end.emplace(why, at->second.told ? at->second.told->next() : Revision());
      end(id);
    }
    if (stream_->adding == 0) moves_for_room_ = 0;
  }

  /// The member cannot go on with this watch. If the reason lies with the member, all watches move
  /// to another one. If it lies with the watch, the watch ends.
  void refused(std::uint64_t id, const Status& status, Revision resume) {
    if (status.retryable() || status.code() == Code::kQuarantined ||
        may_log_in_again(identity_, status))
      return leave(stream_->connection, status);
    Watch& watch = watches_.at(id);
    wires_.erase(std::exchange(watch.wire, 0));
    watch.end.emplace(with_login_failure(identity_, status), resume);
    if (!watch.busy) end(id);
  }

  void end(std::uint64_t id) {
    const auto at = watches_.find(id);
    const OnEnd on_end = std::move(at->second.on_end);
    const auto [why, resume] = *at->second.end;
    waiting_bytes_ -= at->second.waiting_bytes;
    watches_.erase(at);
    if (on_end) on_end(why, resume);
  }

  void take(schema::WatchReceiver::TakeParams::Reader params) {
    if (stream_ == nullptr) return;
    stream_->heard_ms = heard_ms_ = told_ms_ = base::boot_ms();
    std::vector<Told> all;
    const Status read = read_message([&] {
      const Header header = schema::read(params.getHeader());
      for (auto from : params.getBatches()) all.push_back(read_batch(from, header));
    });
    if (!read.is_ok()) return leave(stream_->connection, read);
    const std::uint64_t number = number_;
    for (Told& told : all) {
      take(std::move(told));
      if (number != number_) break;
    }
  }

  void take(Told&& told) {
    const auto wire = wires_.find(told.wire);
    if (wire == wires_.end()) return;  // it was cancelled meanwhile
    const std::uint64_t id = wire->second;
    Watch& watch = watches_.at(id);
    WatchBatch& batch = told.batch;
    const Revision previous = batch.previous;
    if (watch.told && *watch.told != previous) {
      ++gaps_;
      return leave(stream_->connection,
                   Status(Code::kProtocol, "after revision " + std::to_string(watch.told->value) +
                                               " the member goes on after " +
                                               std::to_string(previous.value)));
    }
    watch.fragments.join(told);
    const bool has_events = told.fragment || !batch.events.empty();
    if (watch.busy && has_events && waiting_bytes_ + told.bytes > kAllWaitingBytes) {
      ++pauses_;
      return cancel_at_member(watch);  // it gets this batch again once it is resumed
    }
    if (told.fragment) return;
    watch.told = batch.revision;
    watch.generation = stream_->connection->generation();
    const std::uint64_t number = number_;
    if (!batch.events.empty() || told.status.is_ok()) hand_on(id, std::move(batch), told.bytes);
    // The callback may have cancelled the watch.
    if (!told.status.is_ok() && number == number_ && watches_.contains(id))
      refused(id, told.status, told.resume);
  }

  void hand_on(std::uint64_t id, WatchBatch&& batch, std::size_t bytes) {
    Watch& watch = watches_.at(id);
    if (!watch.busy) return run(id, std::move(batch));
    if (batch.events.empty() && !watch.waiting.empty()) {  // only a mark of progress
      watch.waiting.back().batch.revision = batch.revision;
      watch.waiting.back().batch.header = batch.header;
      return;
    }
    watch.waiting.push_back({std::move(batch), bytes});
    watch.waiting_bytes += bytes;
    waiting_bytes_ += bytes;
    // One batch may always wait, however large it is. Otherwise large ones would pause a callback
    // that keeps up.
    if (watch.waiting.size() == 1 || watch.waiting_bytes <= kWaitingBytes) return;
    // The callback is too slow. Once it has had all that waits, resume() adds the watch again.
    ++pauses_;
    cancel_at_member(watch);
  }

  void run(std::uint64_t id, WatchBatch&& batch) {
    Watch& watch = watches_.at(id);
    watch.busy = true;
    if (!watch.options.previous || !watch.options.all_previous ||
        std::ranges::none_of(batch.events, kv::lacks_previous))
      return call_back(id, std::move(batch));
    if (reader_ == nullptr) {
      auto made = Client::make(loop_, options_);
      if (!made) return end_before(id, batch.previous.next(), made.status());
      reader_ = std::move(made).value();
    }
    const auto held = std::make_shared<WatchBatch>(std::move(batch));
    watch.reading = std::make_unique<kj::Canceler>();
    tasks_.add(
        watch.reading
            ->wrap(read_previous(*reader_, loop_.timer(), held->events, held->header.generation))
            .then([this, id, held](Status&& read) {
              if (!read.is_ok()) return end_before(id, held->previous.next(), read);
              if (watches_.contains(id)) call_back(id, std::move(*held));
            }));
  }

  void call_back(std::uint64_t id, WatchBatch&& batch) {
    const std::shared_ptr<OnBatch> on_batch = watches_.at(id).on_batch;
    const Revision first = batch.previous.next();
    tasks_.add(kj::evalNow([&] { return (*on_batch)(std::move(batch)); })
                   .then([this, id] { go_on(id); },
                         [this, id, first](kj::Exception&& exception) {
                           // Nobody knows what the callback has done with its batch.
                           end_before(id, first,
                                      {Code::kInvalidArgument,
                                       "the callback has failed: " + describe(exception)});
                         }));
  }

  /// The callback has had a batch.
  void go_on(std::uint64_t id) {
    const auto at = watches_.find(id);
    if (at == watches_.end()) return;
    Watch& watch = at->second;
    watch.busy = false;
    if (watch.waiting.empty()) return watch.end ? end(id) : resume(id);
    Waiting next = std::move(watch.waiting.front());
    watch.waiting.pop_front();
    watch.waiting_bytes -= next.bytes;
    waiting_bytes_ -= next.bytes;
    run(id, std::move(next.batch));
  }

  /// Ends the watch, which can go on from `first`.
  void end_before(std::uint64_t id, Revision first, const Status& why) {
    const auto at = watches_.find(id);
    if (at == watches_.end()) return;
    cancel_at_member(at->second);
    at->second.end.emplace(why, first);
    end(id);
  }

  void tick() {
    const std::uint64_t tick_ms = std::clamp(silent_ms_ / 8, kLeastTickMs, kMostTickMs);
    tasks_.add(loop_.timer().afterDelay(tick_ms * kj::MILLISECONDS).then([this] {
      tick();  // first, so that it goes on even if a callback throws
      const std::uint64_t now_ms = base::boot_ms();
      // If this process itself was asleep, it could not hear the member. So that silence does not
      // count.
      const bool slept = now_ms > ticked_ms_ + silent_ms_ / 2;
      ticked_ms_ = now_ms;
      if (slept) began_ms_ = heard_ms_ = now_ms;
      if (stream_ != nullptr && (slept || stream_->connection->moved()))
        stream_->heard_ms = heard_ms_ = now_ms;
      if (stream_ != nullptr && !watches_.empty() && now_ms > stream_->heard_ms + silent_ms_) {
        leave(stream_->connection,
              Status(Code::kUnavailable, stream_->connection->address() + " is silent"));
      } else if (trying_ != nullptr && now_ms > began_ms_ + silent_ms_) {
        leave(trying_, Status(Code::kUnavailable, "the member does not answer"));
      }
    }));
  }
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  MemberConnector connector_;
  const Options options_;
  std::unique_ptr<Client> reader_;  // of previous values; made when it is first needed
  const IdentityPtr identity_;
  const std::uint64_t silent_ms_;
  const OnTrouble on_trouble_;
  std::map<std::uint64_t, Watch> watches_;
  std::uint64_t last_id_ = 0;
  std::map<std::uint64_t, std::uint64_t> wires_;  // ids at the member to ours
  std::uint64_t last_wire_ = 0;
  std::uint64_t pauses_ = 0;
  std::size_t waiting_bytes_ = 0;     // of all watches
  std::uint32_t moves_for_room_ = 0;  // in a row
  std::uint64_t number_ = 0;          // of the connection, or of the attempt to make one
  bool connecting_ = false;
  bool progress_asked_ = false;   // within the last kProgressGapMs
  bool progress_wanted_ = false;  // since then
  MemberConnectionPtr trying_;    // the connection on which a stream was asked for
  std::uint64_t began_ms_ = 0;
  std::uint64_t heard_ms_ = 0;  // when any member has last told these watches something
  std::uint64_t told_ms_ = 0;   // the same, but only by a whole message
  std::uint64_t ticked_ms_ = base::boot_ms();
  StreamPtr stream_;
  bool served_ = false;        // a member has served these watches
  Status denial_;              // what members said who did not know this user
  std::uint32_t denials_ = 0;  // in a row
  std::uint64_t resumed_ = 0;
  std::uint64_t gaps_ = 0;
  const std::shared_ptr<Impl*> self_;  // null once this is gone; a Receiver may live longer
  kj::TaskSet tasks_;
};

Watcher::Watcher(net::Loop& loop, const Options& options, OnTrouble on_trouble)
    : impl_(std::make_unique<Impl>(loop, options, std::move(on_trouble))) {}
Watcher::~Watcher() = default;

std::uint64_t Watcher::watch(WatchOptions options, OnBatch on_batch, OnEnd on_end) {
  return impl_->watch(std::move(options), std::move(on_batch), std::move(on_end));
}
void Watcher::cancel(std::uint64_t id) {
  impl_->cancel(id);
}
void Watcher::request_progress() {
  impl_->request_progress();
}
std::size_t Watcher::size() const {
  return impl_->size();
}
std::uint64_t Watcher::silent_ms() const {
  return impl_->silent_ms();
}
std::uint64_t Watcher::untold_ms() const {
  return impl_->untold_ms();
}
std::uint64_t Watcher::pauses() const {
  return impl_->pauses();
}
std::uint64_t Watcher::resumed() const {
  return impl_->resumed();
}
std::uint64_t Watcher::gaps() const {
  return impl_->gaps();
}

}  // namespace client

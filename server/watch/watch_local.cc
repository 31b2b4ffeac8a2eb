// The streams of the etcd port in a WatchHub (watch_hub.h). Door thread.
#include <algorithm>
#include <tuple>
#include <utility>

#include "server/watch/watch_stream.h"

namespace server {

using base::Status;
using kv::Revision;

/// It needs no marks, since the port can ask for the progress. Nor has it a deadline: the port
/// decides what a paused client may hold.
class WatchHub::Local final : public Stream {
 public:
  Local(std::uint64_t its_number, etcd::WatchSink& its_sink)
      : Stream(its_number), sink(&its_sink) {}

  void tell(WatchHub& hub, const std::vector<Batch>& batches) override {
    state = State::kSending;
    hub.await_taking(*this, pass(hub, batches).then([] { return kj::evalLast([] {}); }));
  }
  void tell_last(WatchHub& hub, const std::vector<Batch>& batches) override {
    std::ignore = pass(hub, batches);
  }
  bool wants_mark(std::uint64_t) const override { return false; }
  Status overdue(std::uint64_t) const override { return Status::ok(); }
  bool takes_any_size() const override { return true; }
  bool has_room(bool for_little) const override {
    return sink != nullptr && sink->has_room(for_little);
  }
  bool wants(std::uint64_t id) const override { return beginning.contains(id); }

  void park(WatchHub& hub, std::uint64_t id) {
    hub.parked_ += parked.emplace(id, hub.shares_[author.user].watches).second ? 1 : 0;
  }

  etcd::WatchSink* sink;                                 // null once the feed is gone
  std::set<std::uint64_t> beginning;                     // added, and neither begun nor refused
  std::map<std::uint64_t, std::shared_ptr<int>> parked;  // each with its part of a WatchHub::Share

 private:
  kj::Promise<void> pass(WatchHub& hub, const std::vector<Batch>& batches) {
    if (sink == nullptr || batches.empty()) return kj::READY_NOW;
    std::vector<etcd::Changed> all;
    all.reserve(batches.size());
    for (const Batch& each : batches) {
      all.push_back({each.watch, each.revision, each.changes,
                     each.with_previous_above.value_or(Revision()), each.end, each.resume});
      hub.sent_events_ += each.changes.size();
      if (each.end.code() == base::Code::kUnavailable) park(hub, each.watch);
    }
    return sink->tell(all);
  }
};

class WatchHub::LocalFeed final : public etcd::WatchFeed {
 public:
  LocalFeed(std::shared_ptr<WatchHub*> hub, std::shared_ptr<Local> stream)
      : hub_(std::move(hub)), stream_(std::move(stream)) {}
  ~LocalFeed() noexcept(false) override {
    stream_->sink = nullptr;
    stream_->beginning.clear();
    if (*hub_ == nullptr) return;
    (*hub_)->parked_ -= std::exchange(stream_->parked, {}).size();
    (*hub_)->drop(stream_->number);
  }

  void add(std::uint64_t id, const client::WatchOptions& options) override {
    WatchHub& hub = **hub_;
    stream_->beginning.insert(id);
    Watch watch;
    // A parked watch has its place already.
    if (auto parked = stream_->parked.extract(id)) {
      --hub.parked_;
      watch.share = std::move(parked.mapped());
    }
    Added added = [&hub, stream = stream_, id](const Status& why, Revision resume) {
      if (why.is_ok()) return void(stream->beginning.erase(id));
      hub.tasks_.add(kj::evalLater([&hub, stream, id, why, resume] {
        if (stream->beginning.erase(id) != 0)
          stream->tell_last(hub, {{.watch = id, .end = for_the_port(why), .resume = resume}});
      }));
    };
    const kv::Author& author = stream_->author;
    Status refusal = watch.share ? hub.admit_new()
                                 : hub.check_share(author, hub.shares_[author.user].watches,
                                                   hub.counted_watches(), kWatches);
    if (refusal.is_ok() && !watch.share) refusal = hub.admit_watch(options.range);
    if (!refusal.is_ok()) {
      // At once, since thousands more may come in this turn.
      if (for_the_port(refusal).code() == base::Code::kUnavailable) stream_->park(hub, id);
      return added(refusal, Revision());
    }
    watch.range = options.range;
    watch.previous = options.previous;
    watch.no_puts = options.no_puts;
    watch.no_deletes = options.no_deletes;
    watch.from = options.from;
    hub.add(stream_, id, std::move(watch), std::move(added));
  }
  void cancel(std::uint64_t id) override {
    stream_->beginning.erase(id);
    (*hub_)->parked_ -= stream_->parked.erase(id);
    (*hub_)->remove(*stream_, id);
  }
  bool is_ready() const override { return (*hub_)->admit_new().is_ok(); }

  Revision reached(std::uint64_t id) const override {
    return stream_->watches.contains(id) ? (*hub_)->through(*stream_, id) : Revision();
  }
  Revision reached() const override {
    if (!stream_->beginning.empty()) return {};
    Revision least = (*hub_)->ring_.through();
    for (const std::uint64_t id : stream_->awake) least = std::min(least, reached(id));
    return least;
  }

 private:
  /// What is not about the watch or its user is about this member.
  static Status for_the_port(const Status& why) {
    using base::Code;
    for (const Code code : {Code::kCompacted, Code::kOverloaded, Code::kInvalidArgument,
                            Code::kTooLarge, Code::kUnauthenticated, Code::kPermissionDenied}) {
      if (why.code() == code) return why;
    }
    return {Code::kUnavailable, why.detail()};
  }

  const std::shared_ptr<WatchHub*> hub_;
  const std::shared_ptr<Local> stream_;
};

std::unique_ptr<etcd::WatchFeed> WatchHub::open(etcd::WatchSink& sink, const CallerPtr& caller) {
  auto stream = std::make_shared<Local>(next_id_++, sink);
  stream->author = caller->author;
  stream->certificate = caller->certificate;
  streams_.emplace(stream->number, stream);
  return std::make_unique<LocalFeed>(self_, std::move(stream));
}

}  // namespace server

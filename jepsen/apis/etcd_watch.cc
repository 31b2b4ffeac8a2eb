#include "jepsen/apis/etcd_watch.h"

#include <chrono>
#include <deque>
#include <map>
#include <mutex>
#include <utility>

#include "base/clock.h"
#include "jepsen/apis/etcd_messages.h"

namespace jepsen {
namespace {

using etcd::source::GrpcClient;

struct Watch {
  std::weak_ptr<const WatchOrder> order;  // only the loop thread may lock it
  base::Revision told;
  bool previous = false;
  bool has_ended = false;
};

/// What the loop thread asks of the thread that reads.
struct Wishes {
  std::mutex mutex;
  std::vector<Watch> added;
  bool wants_progress = false;
  std::uint64_t reads_from_ms = 0;
};

/// Runs on its own thread. If the stream breaks, each watch resumes after what it was told.
class StreamReader {
 public:
  StreamReader(net::Loop& loop, const EtcdMembers& members, StreamOptions options,
               std::shared_ptr<Wishes> wishes)
      : loop_(loop), members_(members), options_(options), wishes_(std::move(wishes)) {}

  void run(const std::stop_token& stop) {
    constexpr std::chrono::milliseconds kPause(50);
    // That of HTTP/2. With a large one, the member would never notice that nobody reads.
    constexpr std::uint32_t kWindowBytes = 65'535;
    for (std::size_t turn = 0; !stop.stop_requested(); ++turn) {
      if (turn > 0) std::this_thread::sleep_for(kPause);
      const std::size_t member = options_.member.value_or(turn % members_.endpoints.size());
      GrpcClient grpc(members_.endpoints[member], members_.timeout_ms, kWindowBytes);
      if (grpc.begin(kEtcdWatchPath).is_ok()) follow(grpc, stop);
    }
  }

 private:
  void follow(GrpcClient& grpc, const std::stop_token& stop) {
    constexpr std::uint64_t kLookMs = 20;
    asked_ = 0;
    awaited_.clear();
    by_id_.clear();
    std::uint64_t heard_ms = base::boot_ms();
    while (!stop.stop_requested() && send_wishes(grpc)) {
      if (base::boot_ms() < reads_from_ms_) {
        std::this_thread::sleep_for(std::chrono::milliseconds(kLookMs));
        heard_ms = base::boot_ms();
        continue;
      }
      const auto message = grpc.receive(kLookMs);
      if (!message) return;
      if (message.value()) {
        if (!take(etcd_watch_reply_of(*message.value(), members_.prefix))) return;
        heard_ms = base::boot_ms();
      } else if (!options_.is_patient && base::boot_ms() - heard_ms > members_.timeout_ms) {
        return;
      }
    }
  }

  bool send_wishes(GrpcClient& grpc) {
    bool wants_progress = false;
    {
      const std::lock_guard lock(wishes_->mutex);
      for (Watch& each : std::exchange(wishes_->added, {})) watches_.push_back(std::move(each));
      wants_progress = std::exchange(wishes_->wants_progress, false);
      reads_from_ms_ = wishes_->reads_from_ms;
    }
    for (; asked_ < watches_.size(); ++asked_) {
      const Watch& watch = watches_[asked_];
      if (watch.has_ended) continue;
      awaited_.push_back(asked_);
      const auto request =
          etcd_watch_request(watch.told.value + 1, watch.previous, members_.prefix);
      if (!grpc.send(request).is_ok()) return false;
    }
    return !wants_progress || grpc.send(etcd_progress_request()).is_ok();
  }

  /// Returns false if the stream must begin anew.
  bool take(EtcdWatchReply reply) {
    if (reply.is_created && !awaited_.empty()) {
      by_id_[reply.id] = awaited_.front();
      awaited_.pop_front();
    }
    const auto found = by_id_.find(reply.id);
    if (reply.is_progress() && found == by_id_.end()) {
      // A notice for the whole stream may overtake the answer that a watch was created.
      for (std::size_t i = 0; i < asked_; ++i) tell_batch(watches_[i], reply.revision, {});
    }
    if (found == by_id_.end()) return !reply.has_ended;
    Watch& watch = watches_[found->second];
    if (reply.is_progress()) {
      tell_batch(watch, reply.revision, {});
    } else if (!reply.events.empty()) {
      const base::Revision last = reply.events.back().event.item.modify_revision;
      tell_batch(watch, last, std::move(reply.events));
    }
    if (reply.compacted == 0 || std::exchange(watch.has_ended, true))
      return watch.has_ended || !reply.has_ended;
    tell(watch, [resume = base::Revision(reply.compacted + 1)](const WatchOrder& order) {
      order.on_end({base::Code::kCompacted, "the store was compacted"}, resume);
    });
    return true;
  }

  void tell_batch(Watch& watch, base::Revision revision, std::vector<client::WatchEvent> events) {
    if (watch.has_ended) return;
    client::WatchBatch batch{std::exchange(watch.told, revision), revision, std::move(events), {}};
    tell(watch, [batch = std::move(batch)](const WatchOrder& order) { order.on_batch(batch); });
  }

  void tell(const Watch& watch, std::function<void(const WatchOrder&)> task) {
    loop_.post([order = watch.order, task = std::move(task)] {
      if (const auto wanted = order.lock()) task(*wanted);
    });
  }

  net::Loop& loop_;
  const EtcdMembers& members_;
  const StreamOptions options_;
  const std::shared_ptr<Wishes> wishes_;
  std::vector<Watch> watches_;
  std::uint64_t reads_from_ms_ = 0;
  // Of the present connection. The member answers requests for watches in their order.
  std::size_t asked_ = 0;
  std::deque<std::size_t> awaited_;
  std::map<std::int64_t, std::size_t> by_id_;
};

class EtcdStream final : public WatchStream {
 public:
  EtcdStream(net::Loop& loop, const EtcdMembers& members, StreamOptions options, Threads& threads)
      : stop_(threads.start([&loop, &members, options, wishes = wishes_](const auto& stop) {
          StreamReader(loop, members, options, wishes).run(stop);
        })) {}
  ~EtcdStream() override { stop_.request_stop(); }

  void add(WatchOrder order) override {
    const auto& kept = orders_.emplace_back(std::make_shared<const WatchOrder>(std::move(order)));
    const std::lock_guard lock(wishes_->mutex);
    wishes_->added.push_back({kept, base::Revision(kept->from - 1), kept->previous});
  }
  void ask_for_progress() override {
    const std::lock_guard lock(wishes_->mutex);
    wishes_->wants_progress = true;
  }
  void stop_reading(std::uint64_t ms) override {
    const std::lock_guard lock(wishes_->mutex);
    wishes_->reads_from_ms = base::boot_ms() + ms;
  }

 private:
  std::vector<std::shared_ptr<const WatchOrder>> orders_;
  const std::shared_ptr<Wishes> wishes_ = std::make_shared<Wishes>();
  std::stop_source stop_;
};

}  // namespace

std::unique_ptr<WatchStream> open_etcd_stream(net::Loop& loop, const EtcdMembers& members,
                                              StreamOptions options, Threads& threads) {
  return std::make_unique<EtcdStream>(loop, members, options, threads);
}

}  // namespace jepsen

#include "jepsen/apis/native.h"

#include <map>
#include <utility>

#include "base/clock.h"
#include "client/whole_answers.h"

namespace jepsen {
namespace {

class NativeStore final : public Store {
 public:
  NativeStore(net::Loop& loop, const client::Options& options)
      : client_(client::Client::make(loop, options).value()) {}
  kj::Promise<client::Outcome> read(kv::Transaction transaction,
                                    client::Consistency consistency) override {
    return client::read_whole(*client_, std::move(transaction), consistency);
  }
  kj::Promise<client::Outcome> write(kv::Transaction transaction) override {
    return client_->write(std::move(transaction));
  }
  kj::Promise<client::Outcome> resolve(base::SessionId session, std::uint64_t sequence) override {
    return client_->resolve(session, sequence);
  }

 private:
  std::unique_ptr<client::Client> client_;
};

class NativeStream final : public WatchStream {
 public:
  NativeStream(net::Loop& loop, const client::Options& options)
      : loop_(loop), watcher_(loop, options) {}

  void add(WatchOrder order) override {
    const kv::KeyRange all{std::string(1, '\x01'), std::string(kv::kToTheEnd)};
    const auto on_batch =
        [this, take = std::move(order.on_batch)](client::WatchBatch&& batch) -> kj::Promise<void> {
      if (const std::uint64_t now_ms = base::boot_ms(); now_ms < reads_from_ms_) {
        return loop_.timer()
            .afterDelay((reads_from_ms_ - now_ms) * kj::MILLISECONDS)
            .then([take, batch = std::move(batch)] { take(batch); });
      }
      take(batch);
      return kj::READY_NOW;
    };
    (void)watcher_.watch({all, base::Revision(order.from), order.previous}, on_batch,
                         std::move(order.on_end));
  }
  void ask_for_progress() override { watcher_.request_progress(); }
  void stop_reading(std::uint64_t ms) override { reads_from_ms_ = base::boot_ms() + ms; }

 private:
  net::Loop& loop_;
  std::uint64_t reads_from_ms_ = 0;
  client::Watcher watcher_;
};

class NativeApi final : public Api {
 public:
  NativeApi(lab::Cluster& cluster, const RunArguments& how) : cluster_(cluster), how_(how) {
    for (const auto& status : cluster.statuses())
      if (status) names_[status->header.member] = status->name;
  }

  std::unique_ptr<Store> connect(std::size_t number, bool sticks) override {
    client::Options options =
        options_at(sticks ? std::optional(number / 4 % cluster_.size()) : std::nullopt);
    options.timeout_ms = kCallMs * how_.time_scale;
    options.leaderless_ms *= how_.time_scale;
    options.pinned_forwards = sticks;
    if (sticks)
      options.leaderless_ms /= 3;  // its member may be cut off, and then waiting is in vain
    options.retries = how_.retries && !sticks;
    options.seed = how_.seed * 1000 + number + 1;
    return std::make_unique<NativeStore>(cluster_.loop(), options);
  }
  std::unique_ptr<WatchStream> open_stream(StreamOptions asked) override {
    constexpr std::uint32_t kHourMs = 3'600'000;
    client::Options options = options_at(asked.member);
    if (asked.is_patient) options.silence_ms = kHourMs;
    return std::make_unique<NativeStream>(cluster_.loop(), options);
  }
  std::vector<std::string> member_names() const override { return cluster_.names(); }
  std::string name_of(base::MemberId member) const override {
    const auto name = names_.find(member);
    return name == names_.end() ? base::to_hex(member.value) : name->second;
  }

 private:
  client::Options options_at(std::optional<std::size_t> member) const {
    client::Options options;
    options.endpoints = cluster_.endpoints();
    options.silence_ms *= how_.time_scale;
    if (member) options.endpoints = {cluster_.node(*member).endpoint()};
    options.pinned = member.has_value();
    return options;
  }

  lab::Cluster& cluster_;
  const RunArguments& how_;
  std::map<base::MemberId, std::string> names_;
};

}  // namespace

std::unique_ptr<Api> make_native_api(lab::Cluster& cluster, const RunArguments& how) {
  return std::make_unique<NativeApi>(cluster, how);
}

}  // namespace jepsen

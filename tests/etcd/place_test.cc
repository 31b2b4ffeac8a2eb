// Clients call Lock at two members, give up, call again and unlock. A seed draws when each of them
// does that, and in which order the store carries out what the calls and their clean-ups ask of it.
#include "etcd/locks/place.h"

#include <gtest/gtest.h>

#include <array>
#include <list>

#include "base/random.h"
#include "kv/transaction.h"
#include "tests/etcd/no_member.h"
#include "tests/kv/map_engine.h"

namespace etcd {
namespace {

/// The real transactions on one state, and the work that waits for it.
class DrawnState {
 public:
  kv::TransactionResult run(const kv::Transaction& transaction) {
    const kv::Past past{.revision = revision_, .time = base::HybridTime(101 + revision_.value)};
    kv::Executed executed = kv::execute(transaction, {past, {}}, kv::Limits(), overlay_).value();
    EXPECT_TRUE(executed.refusal.is_ok()) << executed.refusal.to_string();
    revision_ = executed.result.revision;
    return std::move(executed.result);
  }
  std::vector<kv::KeyValue> get(const kv::KeyRange& range) {
    return std::get<kv::RangeResult>(run({.then = {kv::RangeOperation{range}}}).results[0]).items;
  }
  /// Returns false if nothing can be done.
  bool do_one(base::Random& random) {
    const std::size_t first = work.empty() ? 0 : random.below(work.size());
    for (std::size_t i = 0; i < work.size(); ++i) {
      const auto at = std::next(work.begin(), static_cast<long>((first + i) % work.size()));
      if (!(*at)()) continue;
      work.erase(at);
      return true;
    }
    return false;
  }

  std::list<kj::Function<bool()>> work;  // each returns whether it is done

 private:
  kv::MapEngine engine_{std::make_shared<kv::MapDisk>()};
  kv::Overlay overlay_{engine_};
  base::Revision revision_;
};

/// Tells its sink when the watched key has been deleted.
class DeletionFeed final : public WatchFeed {
 public:
  DeletionFeed(DrawnState& state, WatchSink& sink) : state_(state), sink_(sink) {}
  void add(std::uint64_t id, const client::WatchOptions& options) override {
    state_.work.emplace_back([this, id, options, alive = std::weak_ptr(alive_)] {
      if (alive.expired()) return true;
      const auto found = state_.get(options.range);
      if (!found.empty() && found[0].create_revision < options.from) return false;
      std::ignore = sink_.tell({{.watch = id}});
      return true;
    });
  }
  void cancel(std::uint64_t) override {}
  bool is_ready() const override { return true; }
  base::Revision reached(std::uint64_t) const override { return {}; }
  base::Revision reached() const override { return {}; }

 private:
  DrawnState& state_;
  WatchSink& sink_;
  std::shared_ptr<int> alive_ = std::make_shared<int>();
};

class DrawnStore final : public Store {
 public:
  explicit DrawnStore(DrawnState& state) : state_(state) {}
  kj::Promise<client::Outcome> write(kv::Transaction transaction, std::uint64_t) override {
    return later<client::Outcome>(std::move(transaction));
  }
  kj::Promise<Read> read(kv::Transaction transaction, Source) override {
    return later<Read>(std::move(transaction));
  }
  std::unique_ptr<WatchFeed> watch(WatchSink& sink) override {
    return std::make_unique<DeletionFeed>(state_, sink);
  }
  using Never = kj::Promise<client::Outcome>;
  Never members(client::MemberChange) override { return kj::NEVER_DONE; }
  Never move_leader(std::string) override { return kj::NEVER_DONE; }
  Never log_in(std::string, std::string) override { return kj::NEVER_DONE; }
  Never hash_password(std::string) override { return kj::NEVER_DONE; }
  kj::Promise<LeaseTimes> leases(std::vector<base::LeaseId>, bool) override {
    return kj::NEVER_DONE;
  }
  kj::Promise<client::MemberApi> client_api() override { return kj::NEVER_DONE; }

 private:
  /// The answer is a step of its own, so others may come between.
  template <class T>
  kj::Promise<T> later(kv::Transaction transaction) {
    auto pair = kj::newPromiseAndFulfiller<T>();
    state_.work.emplace_back([&state = state_, transaction = std::move(transaction),
                              to = kj::mv(pair.fulfiller)]() mutable {
      T answer;
      answer.result = state.run(transaction);
      state.work.emplace_back([to = kj::mv(to), answer = std::move(answer)]() mutable {
        to->fulfill(std::move(answer));
        return true;
      });
      return true;
    });
    return kj::mv(pair.promise);
  }

  DrawnState& state_;
};

class DrawnCalls {
 public:
  DrawnCalls(net::Loop& loop, std::uint64_t seed) : loop_(loop), random_(seed) {
    for (std::size_t i = 0; i < clients_.size(); ++i)
      state_.run({.then = {kv::GrantOperation{base::LeaseId(i + 1), 60'000}}});
  }
  ~DrawnCalls() {
    for (Client& each : clients_) each.call = nullptr;
    drain();
  }
  DrawnCalls(const DrawnCalls&) = delete;
  DrawnCalls& operator=(const DrawnCalls&) = delete;

  /// One of the clients from `first` on acts, or the store does.
  void step(std::size_t first) {
    const std::size_t id = first + random_.below(clients_.size() - first);
    Client& client = clients_[id];
    if (random_.below(3) != 0) {
      state_.do_one(random_);
    } else if (client.is_calling) {
      give_up(id);
    } else if (client.holds && random_.below(2) == 0) {
      unlocked_ = state_.run({.then = {kv::DeleteOperation{{key_of(id), ""}}}}).revision;
      client.holds = false;
    } else {
      call(id);
    }
    turn();
  }
  void call(std::size_t id) {
    Client& client = clients_[id];
    Backend& backend = *members_[random_.below(2)].backend;
    const std::string value = random_.below(4) == 0 ? "another" : "";
    client.is_calling = true;
    const auto place = std::make_shared<Place>(backend, "job", base::LeaseId(id + 1), value);
    client.call = wait_for_turn(place)
                      .then([this, &client, place](GrpcStatus&& status) {
                        EXPECT_TRUE(status.is_ok()) << status.text;
                        EXPECT_GE(place->revision, unlocked_)
                            << "the holder before may have written since";
                        client.is_calling = false;
                        client.holds = true;
                      })
                      .eagerlyEvaluate(nullptr);
  }
  void give_up(std::size_t id) {
    clients_[id].call = nullptr;
    clients_[id].is_calling = false;
  }
  /// Carries out all work, but for the watches of calls that wait.
  void drain() {
    for (turn(); state_.do_one(random_);) turn();
  }
  std::vector<kv::KeyValue> queue() {
    auto all = state_.get({"job/", "job0"});
    std::ranges::sort(all, {}, &kv::KeyValue::create_revision);
    return all;
  }
  bool holds(std::size_t id) const { return clients_[id].holds; }
  static std::string key_of(std::size_t id) { return "job/" + std::to_string(id + 1); }

 private:
  struct Client {
    kj::Promise<void> call = nullptr;
    bool is_calling = false, holds = false;
  };
  struct Member {
    Member(net::Loop& loop, DrawnState& drawn)
        : state{loop.timer()},
          host(loop, state),
          origin{state.memory},
          backend(std::make_shared<Backend>(host.parts(), state, origin, Login(),
                                            std::make_unique<DrawnStore>(drawn))) {}
    PortState state;
    NoMember host;
    Origin origin;
    std::shared_ptr<Backend> backend;
  };
  void turn() {
    (void)loop_.wait(kj::evalLast([] {}), 1000);
  }

  net::Loop& loop_;
  base::Random random_;
  DrawnState state_;
  base::Revision unlocked_;  // by the last holder
  std::array<Member, 2> members_{{{loop_, state_}, {loop_, state_}}};
  std::array<Client, 3> clients_;
};

TEST(Place, WhoeverWasToldThatItHoldsStaysFirstUntilItUnlocks) {
  net::Loop loop;
  int held = 0;
  for (std::uint64_t seed = 1; seed <= 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    DrawnCalls calls(loop, seed);
    const std::size_t first = seed % 3;  // fewer clients meet their own clean-ups more often
    for (int step = 0; step < 100; ++step) {
      calls.step(first);
      if (step % 10 == 9 && seed % 2 == 0) calls.drain();
      const auto queue = calls.queue();
      for (std::size_t id = 0; id < 3; ++id) {
        if (!calls.holds(id)) continue;
        ASSERT_TRUE(!queue.empty() && queue[0].key == DrawnCalls::key_of(id)) << step;
        ++held;
      }
    }
  }
  EXPECT_GT(held, 1000);
}

TEST(Place, WaitersThatHaveGivenUpLeaveNoKeys) {
  net::Loop loop;
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    DrawnCalls calls(loop, seed);
    calls.call(0);
    calls.drain();
    ASSERT_TRUE(calls.holds(0));
    for (int step = 0; step < 100; ++step) calls.step(1);
    calls.give_up(1);
    calls.give_up(2);
    calls.drain();
    ASSERT_EQ(calls.queue().size(), 1u) << seed;
  }
}

}  // namespace
}  // namespace etcd

// Several holders that take turns with one lock of etcd's Lock service, and write while they have
// it. Some give up waiting and ask again. Others lose their lease while they
// wait.
#include <atomic>
#include <chrono>
#include <future>

#include "jepsen/actors.h"
#include "jepsen/actors/etcd_client.h"

namespace jepsen {
namespace {

constexpr char kGivesUp[] = "a waiter that gave up and took a new lease";
constexpr char kAsksAgain[] = "a waiter that gave up and asked again with its lease";
constexpr char kLosesLease[] = "a waiter whose lease ended";

/// Each turn has a lease of its own, which lasts much longer than the turn, and is revoked at its
/// end. So a holder may count on its lock until it gives it back.
class EtcdHolder {
 public:
  EtcdHolder(Harness& harness, const EtcdMembers& members, std::size_t number,
             std::atomic<std::uint64_t>& turns)
      : client_(harness, members, "holder-" + std::to_string(number), number), turns_(turns) {}

  void run(const std::stop_token& stop) {
    constexpr std::uint64_t kTtlS = 60;
    while (!stop.stop_requested()) {
      client_.sleep(20, 700);
      const auto lease = client_.grant(kTtlS * client_.harness.how.time_scale);
      if (!lease) continue;
      take_turn(*lease, stop);
      (void)revoke(*lease, stop);
    }
  }

 private:
  using Call = std::unique_ptr<etcd::source::GrpcClient>;

  void take_turn(std::int64_t lease, const std::stop_token& stop) {
    const std::uint64_t fate = client_.random.below(4);
    Call call = ask(lease);
    std::optional<EtcdLock> lock;
    if (fate < 2) {
      // Half of these give up while the member may still be writing their key.
      lock = await(call, fate == 0 ? client_.draw_ms(0, 2) : client_.draw_ms(10, 150));
      if (!lock && !client_.harness.how.repeats_locks()) return client_.meet(kGivesUp);
      if (!lock) {
        call = nullptr;
        call = ask(lease);
        client_.meet(kAsksAgain);
      }
    }
    if (!lock) lock = await(call, fate == 2 ? client_.draw_ms(20, 60) : client_.draw_ms(500, 1500));
    if (lock) return hold(*lock);
    if (fate != 2 || call == nullptr) return;
    note("revoking", {});
    if (!revoke(lease, stop)) return;
    note("revoked", {});
    client_.meet(kLosesLease);
    if (const auto late = await(call, client_.draw_ms(700, 700))) note("answered", *late);
  }

  /// Null if the request could not be sent.
  Call ask(std::int64_t lease) {
    const EtcdCall asked = etcd_lock_call("lock/1", lease, client_.members.prefix);
    Call call = client_.connect();
    if (call->begin(asked.path).is_ok() && call->send(asked.request, /*is_last=*/true).is_ok())
      return call;
    return nullptr;
  }

  /// Nothing if the call has no answer yet. If it has failed, `call` becomes null.
  std::optional<EtcdLock> await(Call& call, std::uint64_t ms) {
    if (call == nullptr) return std::nullopt;
    const auto answer = call->receive(ms);
    if (!answer) call = nullptr;
    if (!answer || !answer.value()) return std::nullopt;
    return etcd_lock_of(*answer.value(), client_.members.prefix);
  }

  /// Holders of the other kind give up by a timer of the loop, which may be busy just now.
  void let_loop_catch_up() const {
    const auto done = std::make_shared<std::promise<void>>();
    const std::future<void> caught_up = done->get_future();
    client_.harness.loop.post([&timer = client_.harness.loop.timer(), done] {
      timer.afterDelay(kj::MILLISECONDS)
          .then([done] { done->set_value(); })
          .detach([](kj::Exception&&) {});
    });
    (void)caught_up.wait_for(std::chrono::seconds(10));
  }

  void hold(const EtcdLock& lock) {
    let_loop_catch_up();
    note("acquired", lock);
    ++turns_;
    for (std::uint64_t steps = client_.random.between(2, 4); steps > 0; --steps) {
      client_.sleep(10, 50);
      const kv::Compare is_held{lock.key, kv::CompareTarget::kModifyRevision,
                                kv::CompareResult::kGreater};
      const auto outcome =
          client_.perform({.compares = {is_held}, .then = {kv::PutOperation{"held/1", "held"}}});
      if (!outcome) break;
      if (!outcome->result.succeeded) {
        note("robbed", lock);
        break;
      }
      client_.note("fenced", about(lock).set("applied", Value::of(1)),
                   outcome->result.revision.value);
    }
    note("released", lock);
  }

  /// Once the run ends, the lease may be left to expire.
  bool revoke(std::int64_t lease, const std::stop_token& stop) {
    while (!client_.revoke(lease)) {
      if (stop.stop_requested()) return false;
    }
    return true;
  }

  static Value about(const EtcdLock& lock) {
    return Value::map().set("lock", Value::of(1)).set("token", Value::of_count(lock.revision));
  }
  void note(const char* f, const EtcdLock& lock) { client_.note(f, about(lock)); }

  EtcdClient client_;
  std::atomic<std::uint64_t>& turns_;
};

class EtcdHolders final : public Actor {
 public:
  EtcdHolders(Harness& harness, const EtcdMembers& members, std::size_t first_number)
      : harness_(harness), members_(members), first_number_(first_number) {
    harness.cases.expect(harness.how.repeats_locks() ? kAsksAgain : kGivesUp);
    harness.cases.expect(kLosesLease);
  }

  void begin() override {
    for (std::size_t number = first_number_; number < first_number_ + kHolders; ++number) {
      threads_.start([this, number](const std::stop_token& stop) {
        EtcdHolder(harness_, members_, number, turns_).run(stop);
      });
    }
  }

  /// All faults have ended by now, so the lock must go from one to the next again. The second turn
  /// from now is the first that surely began after the note.
  void end() override {
    harness_.recorder.note("holders", "last-turn", Value::map().set("lock", Value::of(1)));
    const std::uint64_t before = turns_;
    (void)harness_.wait_until([&] { return turns_ >= before + 2 || is_interrupted(); },
                              kPatienceMs);
    threads_.request_stop();
    (void)harness_.wait_until([this] { return threads_.have_ended(); }, kPatienceMs);
  }

 private:
  Harness& harness_;
  const EtcdMembers members_;
  const std::size_t first_number_;
  std::atomic<std::uint64_t> turns_ = 0;
  Threads threads_;
};

}  // namespace

std::unique_ptr<Actor> make_etcd_holders(Harness& harness, const EtcdMembers& members,
                                         std::size_t first_number) {
  return std::make_unique<EtcdHolders>(harness, members, first_number);
}

}  // namespace jepsen

// Several holders that take turns with one lock. Each writes under its token, both to the store and
// to a resource outside of it. Some of them stop renewing the lock and go on writing, like a
// process that was paused.
#include <filesystem>

#include "base/random.h"
#include "client/guard/mark.h"
#include "client/lock.h"
#include "jepsen/actors.h"

namespace jepsen {
namespace {

constexpr char kLock[] = "lock/1";
constexpr std::uint64_t kLockTtlMs = 2000;
constexpr std::uint32_t kStepMs = 60;

class Holder final : private kj::TaskSet::ErrorHandler {
 public:
  Holder(const Stage& stage, std::size_t number, client::guard::Mark& resource)
      : stage_(stage),
        name_("holder-" + std::to_string(number)),
        random_(stage.seed * 31 + number),
        resource_(resource),
        tasks_(*this) {
    options_.endpoints = stage.cluster.endpoints();
    options_.timeout_ms = 2000 * stage.cluster.time_scale();
    options_.silence_ms *= stage.cluster.time_scale();
    client_ = client::Client::make(stage.cluster.loop(), options_).value();
  }

  void begin() { tasks_.add(next_round(0)); }
  void stop() { stopping_ = true; }
  const std::string& name() const { return name_; }
  std::uint64_t turns() const { return turns_; }  // how often it has acquired the lock
  kj::Promise<void> on_idle() { return tasks_.onEmpty(); }

 private:
  kj::Promise<void> after_ms(std::uint64_t ms) {
    return stage_.cluster.loop().timer().afterDelay(ms * stage_.cluster.time_scale() *
                                                    kj::MILLISECONDS);
  }

  kj::Promise<void> next_round(std::uint64_t rest_ms) {
    if (stopping_) return kj::READY_NOW;
    return after_ms(rest_ms).then([this]() -> kj::Promise<void> {
      if (stopping_) return kj::READY_NOW;
      awake_ = true;
      client::LockOptions lock;
      lock.name = kLock;
      lock.ttl_ms = kLockTtlMs * stage_.cluster.time_scale();
      lock.healthy = [this] { return awake_; };
      lock_ =
          client::Lock::make(stage_.cluster.loop(), options_, lock, [this](const base::Status&) {
            note("lost");
          }).value();
      return lock_->acquire().then([this](base::Result<base::Revision>&& token) {
        if (token.is_ok())
          acquired(token.value());
        else
          over();
      });
    });
  }

  void acquired(base::Revision token) {
    token_ = token;
    ++turns_;
    note("acquired");
    sleeps_ = random_.chance(3);
    steps_left_ = random_.between(3, 10);
    tasks_.add(step());
  }

  kj::Promise<void> step() {
    return after_ms(random_.between(kStepMs / 2, kStepMs * 2)).then([this]() -> kj::Promise<void> {
      visit();
      return write().then([this] {
        if (--steps_left_ > 0 && !stopping_) {
          tasks_.add(step());
        } else if (sleeps_) {
          tasks_.add(sleep());
        } else {
          release();
        }
      });
    });
  }

  /// Does not renew the lock for longer than it lives. To the others this looks like a process that
  /// is paused. Then it writes as if nothing had happened, and must be refused.
  kj::Promise<void> sleep() {
    awake_ = false;
    return after_ms(kLockTtlMs * 2).then([this] {
      visit();
      return write().then([this] { release(); });
    });
  }

  void release() {
    note("released");
    tasks_.add(lock_->release().then([this](base::Status&&) { over(); }));
  }
  void over() {
    // This may run in a callback of the lock, which must not destroy the lock.
    tasks_.add(kj::evalLater([this] {
      lock_ = nullptr;
      tasks_.add(next_round(random_.between(20, 200)));
    }));
  }

  void visit() {
    const auto admitted = resource_.admit(token_.value);
    if (!admitted.is_ok() && admitted.status().code() != base::Code::kFenced) {
      stage_.recorder.note(
          name_, "wrong", Value::text_of("the outside resource: " + admitted.status().to_string()));
      return;
    }
    note("resource", "admitted", admitted.is_ok() ? 1 : 0);
  }

  kj::Promise<void> write() {
    kv::Transaction transaction;
    transaction.fences.push_back({kLock, token_});
    transaction.then.push_back(
        kv::PutOperation{"held/1", name_ + " " + std::to_string(++written_), false});
    return client_->write(std::move(transaction)).then([this](client::Outcome&& outcome) {
      if (outcome.status.is_ok())
        note("fenced", "applied", 1, outcome.result.revision.value);
      else if (outcome.status.code() == base::Code::kFenced)
        note("fenced", "applied", 0);
    });
  }

  void note(const char* f, const char* key = nullptr, std::int64_t number = 0,
            std::uint64_t revision = 0) {
    Event event;
    event.actor = name_;
    event.f = f;
    event.value = Value::map();
    event.value.set("lock", Value::of(1))
        .set("token", Value::of(static_cast<std::int64_t>(token_.value)));
    if (key != nullptr) event.value.set(key, Value::of(number));
    event.revision = revision;
    stage_.recorder.record(std::move(event));
  }
  void taskFailed(kj::Exception&& exception) override {
    stage_.recorder.note(name_, "wrong", Value::text_of(exception.getDescription().cStr()));
  }

  const Stage stage_;
  const std::string name_;
  base::Random random_;
  client::guard::Mark& resource_;
  client::Options options_;
  std::unique_ptr<client::Client> client_;
  std::unique_ptr<client::Lock> lock_;
  base::Revision token_;
  bool awake_ = true, sleeps_ = false, stopping_ = false;
  std::uint64_t steps_left_ = 0, written_ = 0, turns_ = 0;
  kj::TaskSet tasks_;
};

class Holders final : public Actor {
 public:
  explicit Holders(Stage stage)
      : stage_(std::move(stage)), resource_(stage_.folder + "/resource/mark") {}

  void begin() override {
    std::filesystem::create_directories(stage_.folder + "/resource");
    for (std::size_t i = 0; i < kHolders; ++i) {
      holders_.push_back(std::make_unique<Holder>(stage_, i + 1, resource_));
      holders_.back()->begin();
    }
  }
  /// All faults have ended by now, so the lock must go from one to the next again.
  void end() override {
    constexpr std::uint64_t kWaitMs = 30 * kLockTtlMs, kLookMs = 20;
    const std::uint64_t wait_ms = kWaitMs * stage_.cluster.time_scale();
    Value value = Value::map();
    value.set("lock", Value::of(1));
    stage_.recorder.note("holders", "last-turn", std::move(value));
    const std::uint64_t before = turns(), end_ms = stage_.cluster.now_ms() + wait_ms;
    while (turns() == before && stage_.cluster.now_ms() < end_ms) stage_.cluster.sleep_ms(kLookMs);
    for (auto& holder : holders_) holder->stop();
    for (auto& holder : holders_)
      if (!stage_.cluster.loop().wait(holder->on_idle(), wait_ms))
        stage_.recorder.note(holder->name(), "wrong",
                             Value::text_of("it still waits for the lock, or for an answer"));
    holders_.clear();
  }

 private:
  std::uint64_t turns() const {
    std::uint64_t sum = 0;
    for (const auto& holder : holders_) sum += holder->turns();
    return sum;
  }
  const Stage stage_;
  client::guard::Mark resource_;
  std::vector<std::unique_ptr<Holder>> holders_;
};

}  // namespace

std::unique_ptr<Actor> make_holders(Stage stage) {
  return std::make_unique<Holders>(std::move(stage));
}

}  // namespace jepsen

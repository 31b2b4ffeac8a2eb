#include "jepsen/load.h"

#include <algorithm>

namespace jepsen {
namespace {

/// Reads with serializable consistency, whatever it is asked for.
class SerializableReader final : public Store {
 public:
  explicit SerializableReader(std::unique_ptr<Store> store) : store_(std::move(store)) {}
  kj::Promise<client::Outcome> read(kv::Transaction transaction,
                                    client::Consistency /*consistency*/) override {
    return store_->read(std::move(transaction), client::Consistency::kSerializable);
  }
  kj::Promise<client::Outcome> write(kv::Transaction transaction) override {
    return store_->write(std::move(transaction));
  }
  kj::Promise<client::Outcome> resolve(base::SessionId session, std::uint64_t sequence) override {
    return store_->resolve(session, sequence);
  }

 private:
  std::unique_ptr<Store> store_;
};

}  // namespace

Load::Load(Harness& harness, Api& api, Workload& workload)
    : harness_(harness),
      api_(api),
      recorder_(harness.recorder),
      workload_(workload),
      options_(harness.how),
      tasks_(*this) {
  base::Random random(options_.seed);
  for (std::uint32_t i = 0; i < options_.clients; ++i) {
    auto worker = std::make_unique<Worker>();
    worker->process = i;
    worker->role = i % 4 == 3 ? Role::kSticks : i % 4 == 2 ? Role::kReads : Role::kAll;
    worker->random = base::Random(random.next());
    worker->client = api.connect(i, worker->role == Role::kSticks);
    if (options_.serializable_reads)
      worker->client = std::make_unique<SerializableReader>(std::move(worker->client));
    workers_.push_back(std::move(worker));
  }
}

Load::~Load() = default;

void Load::taskFailed(kj::Exception&& exception) {
  recorder_.note(
      "harness", "wrong",
      Value::text_of(std::string("a client ended: ") + exception.getDescription().cStr()));
}

void Load::begin() {
  const std::uint64_t start_ns = recorder_.now_ns();
  for (auto& worker : workers_) {
    worker->due_ns = start_ns + worker->random.below(1'000'000'000 / options_.rate *
                                                     static_cast<std::uint64_t>(options_.clients));
    tasks_.add(go_on(*worker));
  }
}

kj::Promise<void> Load::on_idle() {
  return tasks_.onEmpty();
}

kj::Promise<void> Load::go_on(Worker& worker) {
  if (stopping_) return kj::READY_NOW;
  const std::uint64_t now_ns = recorder_.now_ns();
  const std::uint64_t wait_ns = worker.due_ns > now_ns ? worker.due_ns - now_ns : 0;
  return harness_.loop.timer().afterDelay(wait_ns * kj::NANOSECONDS).then([this, &worker] {
    if (stopping_) return;
    // All clients call in waves, so that their calls overlap. A client that is late skips waves.
    const std::uint64_t wave_ns = 1'000'000'000ull * options_.clients / options_.rate;
    constexpr std::uint64_t kSpreadNs = 2'000'000;
    worker.due_ns = (recorder_.now_ns() / wave_ns + 1) * wave_ns + worker.random.below(kSpreadNs);
    if (recorder_.now_ns() < harness_.rests_until_ns) return tasks_.add(go_on(worker));
    // This adds a new task, because a chain of promises would grow with each call.
    tasks_.add(
        perform(worker, workload_.next(worker.random, worker.role)).then([this, &worker](bool) {
          tasks_.add(go_on(worker));
        }));
  });
}

kj::Promise<bool> Load::perform(Worker& worker, Action action) {
  if (options_.serializable_reads) action.stale = false;  // the checkers demand linearizability
  Event event;
  event.process = worker.process;
  event.type = Type::kInvoke;
  event.f = action.f;
  event.value = action.value;
  if (action.stale) {
    event.more = Value::map();
    event.more.set("stale", Value::of(1));
  }
  const std::uint64_t place = recorder_.record(std::move(event));
  auto call = action.call(*worker.client);
  return call.then([this, &worker, action = std::move(action), place](client::Outcome&& outcome) {
    return ended(worker, action, place, outcome);
  });
}

bool Load::ended(Worker& worker, const Action& action, std::uint64_t place,
                 const client::Outcome& outcome) {
  Event end;
  end.process = worker.process;
  end.f = action.f;
  end.value = action.value;
  end.more = Value::map();
  const base::Status& status = outcome.status;
  const bool ok = status.is_ok();
  end.type = ok ? Type::kOk : status.applied() == base::Applied::kNo ? Type::kFail : Type::kInfo;
  if (action.stale) end.more.set("stale", Value::of(1));
  if (ok) {
    end.revision = outcome.result.revision.value;
    end.term = outcome.header.term.value;
    end.node = api_.name_of(outcome.header.member);
    action.tell(outcome, end);
    if (outcome.repeated) end.more.set("repeated", Value::of(1));
  } else {
    end.error = std::string(base::traits(status.code()).name);
    if (options_.api == "etcd") end.error = status.detail();
  }
  const Type type = end.type;
  recorder_.record(std::move(end));
  counters_.ok += type == Type::kOk ? 1 : 0;
  counters_.failed += type == Type::kFail ? 1 : 0;
  if (type != Type::kInfo) return ok;
  ++counters_.unknown;
  unknown_.push_back({place, outcome.session, outcome.sequence});
  worker.process += options_.clients;
  return false;
}

std::size_t Load::resolve_unknown() {
  std::size_t open = 0;
  for (const Unknown& one : unknown_) {
    client::Outcome outcome;
    outcome.status = base::Status(base::Code::kTimeout, "");
    if (one.session)
      (void)harness_.loop.wait(workers_.front()
                                   ->client->resolve(one.session, one.sequence)
                                   .then([&](client::Outcome&& told) { outcome = told; }),
                               3ULL * Api::kCallMs * options_.time_scale);
    const bool never = outcome.status.code() == base::Code::kSealed;
    if (!outcome.status.is_ok() && !never) {
      ++open;
      continue;
    }
    // A transaction whose compare failed has happened, but it wrote nothing.
    const bool applied = outcome.status.is_ok() && outcome.result.succeeded;
    Event event;
    event.actor = "resolver";
    event.f = "resolve";
    event.value = Value::map();
    event.value.set("invoke", Value::of(static_cast<std::int64_t>(one.place)))
        .set("applied", Value::of(applied ? 1 : 0));
    event.revision = applied ? outcome.result.revision.value : 0;
    recorder_.record(std::move(event));
  }
  return open;
}

bool Load::last_reads(std::uint64_t timeout_ms) {
  const std::vector<Action> reads = workload_.last_reads();
  std::size_t done = 0, failed = 0;
  const auto read_on = [&] {
    while (done < reads.size() && harness_.goes_on()) {
      bool answered = false;
      (void)harness_.loop.wait(
          perform(*workers_[failed % workers_.size()], reads[done]).then([&](bool ok) {
            answered = ok;
          }),
          kPatienceMs * options_.time_scale);
      ++(answered ? done : failed);
      if (!answered) return false;
    }
    return true;
  };
  return harness_.wait_until(read_on, timeout_ms);
}

}  // namespace jepsen

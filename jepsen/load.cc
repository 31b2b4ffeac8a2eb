#include "jepsen/load.h"

#include <algorithm>

namespace jepsen {
namespace {

bool is_write(const Event& call) {
  if (call.f != "txn") return call.f == "write" || call.f == "cas" || call.f == "add";
  return std::ranges::any_of(call.value.items,
                             [](const Value& part) { return part.items[0].text != "r"; });
}

}  // namespace

Load::Load(Harness& harness, Callers& callers, Workload& workload)
    : harness_(harness),
      callers_(callers),
      recorder_(harness.recorder),
      workload_(workload),
      options_(harness.how),
      tasks_(*this) {
  base::Random random(options_.seed);
  for (std::uint32_t i = 0; i < options_.clients; ++i)
    workers_.push_back(std::make_unique<Worker>(Worker{i, i, base::Random(random.next())}));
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

bool Load::end() {
  stopping_ = true;
  recorder_.note("harness", "load-ended", Value::nil());
  if (harness_.loop.wait(tasks_.onEmpty(), kPatienceMs * options_.time_scale)) return true;
  harness_.wrong("clients", "a call did not end");
  return false;
}

std::string Load::progress() const {
  return std::to_string(ok_) + " ok, " + std::to_string(failed_) + " failed, " +
         std::to_string(unknown_) + " unknown";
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
    tasks_.add(perform(worker, workload_.next(worker.random, callers_.role_of(worker.client)))
                   .then([this, &worker](bool) { tasks_.add(go_on(worker)); }));
  });
}

kj::Promise<bool> Load::perform(Worker& worker, Action action) {
  if (options_.serializable_reads) action.stale = false;  // the checkers demand linearizability
  Event event;
  event.process = worker.process;
  event.type = Type::kInvoke;
  event.f = action.f;
  event.value = action.value;
  event.more = Value::map();
  if (action.stale) event.more.set("stale", Value::of(1));
  event.index = static_cast<std::int64_t>(recorder_.record(event));
  const std::uint64_t began_ns = recorder_.now_ns();
  return callers_.call(worker.client, action, std::move(event))
      .then([this, &worker, began_ns](Event&& end) {
        if (end.type == Type::kOk) answered(worker.client, is_write(end) ? began_ns : 0);
        return ended(worker, std::move(end));
      });
}

void Load::answered(std::size_t client, std::uint64_t write_began_ns) {
  const std::size_t node = client % options_.nodes;
  served_.insert(node);
  if (node < harness_.written_ns.size())
    harness_.written_ns[node] = std::max(harness_.written_ns[node], write_began_ns);
}

bool Load::ended(Worker& worker, Event end) {
  const Type type = end.type;
  if (type == Type::kOk || end.more.find("observed") != nullptr) workload_.learn(end);
  if (is_write(end) && type == Type::kOk) ++writes_;
  if (is_write(end) && !end.error.empty()) last_write_error_ = end.error;
  recorder_.record(std::move(end));
  ++(type == Type::kOk ? ok_ : type == Type::kFail ? failed_ : unknown_);
  if (type == Type::kInfo) worker.process += options_.clients;
  return type == Type::kOk;
}

bool Load::is_answered(Worker& worker, const Action& action) {
  bool answered = false;
  (void)harness_.loop.wait(perform(worker, action).then([&](bool ok) { answered = ok; }),
                           kPatienceMs * options_.time_scale);
  return answered;
}

bool Load::last_reads(std::uint64_t timeout_ms) {
  const std::vector<Action> reads = workload_.last_reads();
  std::size_t done = 0, failed = 0;
  const auto read_on = [&] {
    while (done < reads.size() && harness_.goes_on()) {
      const bool answered = is_answered(*workers_[failed % workers_.size()], reads[done]);
      ++(answered ? done : failed);
      if (!answered) return false;
    }
    return true;
  };
  return harness_.wait_until(read_on, timeout_ms);
}

bool Load::try_last_reads(std::size_t client, std::size_t& done) {
  for (const std::vector<Action> reads = workload_.last_reads(); done < reads.size(); ++done)
    if (!harness_.goes_on() || !is_answered(*workers_[client], reads[done])) return false;
  return true;
}

}  // namespace jepsen

// The thread that a holdfast::Client owns, and everything that lives on it. The threads of the
// application send it tasks and wait for answers. They share nothing else with it, so there is no
// lock.
//
// This is the only thread that is made outside of a main.cc. A program that uses the library has
// threads of its own, and has no event loop in which this one could run.
//
// A new function of holdfast::Client calls Worker::ask() with what the thread has to do there,
// mostly a call of client::Client, and then Worker::wait(). Its types are converted in
// conversion.h.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

#include <kj/async.h>

#include "client/client.h"
#include "client/leases.h"
#include "client/lock.h"
#include "client/watch.h"
#include "holdfast/client.h"
#include "net/loop.h"

namespace holdfast {

/// What a caller is told if the worker ends before it has answered.
template <class T>
Result<T> unanswered(const Result<T>*) {
  return Error{Reason::kClosed, "the client was given up before the answer came"};
}
template <class T>
Written<T> unanswered(const Written<T>*) {
  return Error{Reason::kUnknownOutcome, "the client was given up before the answer came"};
}

/// An answer that one thread waits for and the worker gives. T is a Result or a Written.
/// Invariant: the answer is given exactly once. If nobody gives it, the destructor does.
template <class T>
class Answer {
 public:
  Answer() = default;
  ~Answer() {
    if (!given_) promise_.set_value(unanswered(static_cast<const T*>(nullptr)));
  }
  Answer(const Answer&) = delete;
  Answer& operator=(const Answer&) = delete;

  /// Does nothing if the answer was given before. Runs on the worker's thread, or before any other
  /// thread knows this answer.
  void give(T value) {
    if (!std::exchange(given_, true)) promise_.set_value(std::move(value));
  }
  /// Only on the worker's thread.
  bool given() const { return given_; }
  /// May be called once.
  std::future<T> future() { return promise_.get_future(); }

 private:
  std::promise<T> promise_;
  bool given_ = false;
};
template <class T>
using AnswerPtr = std::shared_ptr<Answer<T>>;

/// A watch, as the worker sees it. At most one batch waits here for Watch::next(). The client
/// library keeps those behind it, and pauses the watch if they grow too many.
struct Watched {
  std::uint64_t id = 0;  // the one that client::Watcher knows
  std::optional<Changes> ready;
  kj::Own<kj::PromiseFulfiller<void>> taken;  // asks for the batch after `ready`
  AnswerPtr<Result<Changes>> waiting;         // a next() that waits, or has waited
  std::optional<Error> ended;
};

/// Why a lock or a lease was lost. Nothing if it was not lost.
struct Loss {
  std::optional<Error> why;
};

/// Tells those who wait for a loss. The first reason counts.
class LossNotice {
 public:
  void tell(const Error& why);
  void wait(const AnswerPtr<Result<Loss>>& answer);

 private:
  std::optional<Error> lost_;
  std::vector<AnswerPtr<Result<Loss>>> waiting_;
};

/// A lock, as the worker sees it: from the moment when somebody asked for it until it is released.
struct Locked {
  std::unique_ptr<client::Lock> lock;
  LossNotice loss;
};

/// Everything that the worker's thread uses. Made, used and destroyed on that thread.
class Inside final : private kj::TaskSet::ErrorHandler {
 public:
  Inside(client::Options its_options, const std::string& certs);

  /// Gives the answer as soon as the promise is done.
  template <class T>
  void give(const AnswerPtr<T>& answer, kj::Promise<T> promise) {
    // Whoever waits for the answer keeps it alive. So a failure must be given too.
    tasks_.add(promise.then(
        [answer](T&& value) { answer->give(std::move(value)); },
        [answer](kj::Exception&&) { answer->give(unanswered(static_cast<const T*>(nullptr))); }));
  }
  client::Watcher& watcher();
  client::LeaseKeeper& keeper();
  /// Returns after loop.stop(), once the session is closed.
  void run();

  net::Loop loop;
  const client::Options options;
  std::unique_ptr<client::Client> client;
  base::Status refusal;             // why there is no `client`
  bool has_unknown_writes = false;  // somebody may still ask for their outcomes
  std::map<std::uint64_t, std::shared_ptr<Watched>> watches;
  std::map<std::uint64_t, Locked> locks;
  std::map<LeaseId, LossNotice> leases;  // until the program gives them up

 private:
  /// A task that fails drops its answer, and the answer tells the caller.
  void taskFailed(kj::Exception&&) override {}

  std::unique_ptr<client::Watcher> watcher_;  // made when it is first needed
  std::unique_ptr<client::LeaseKeeper> keeper_;
  kj::TaskSet tasks_;  // last, so that its tasks are cancelled before what they use goes
};

/// Invariant: unless `failure_` says why not, `*inside_` exists until the destructor.
class Worker {
 public:
  explicit Worker(const Options& options);
  ~Worker();
  Worker(const Worker&) = delete;
  Worker& operator=(const Worker&) = delete;

  /// Runs `work` on the worker's thread. `work` gives the answer, or keeps it for later.
  template <class T>
  AnswerPtr<T> ask(std::function<void(Inside& inside, const AnswerPtr<T>& answer)> work) {
    auto answer = std::make_shared<Answer<T>>();
    if (auto why = refusal()) {
      answer->give(std::move(*why));
    } else {
      post([answer, work = std::move(work)](Inside& inside) { work(inside, answer); });
    }
    return answer;
  }
  /// Runs `task` on the worker's thread, soon. Does nothing if the worker did not start.
  void post(std::function<void(Inside& inside)> task);

  template <class T>
  T wait(const AnswerPtr<T>& answer) {
    return answer->future().get();
  }
  /// Once the timeout is over, the answer is `late`, unless the worker gives another one first. So
  /// an answer that was given is never lost.
  template <class T>
  T wait(const AnswerPtr<T>& answer, const std::optional<std::chrono::milliseconds>& timeout,
         T late) {
    constexpr std::chrono::milliseconds kLongest = std::chrono::hours(24 * 365);  // no overflow
    std::future<T> future = answer->future();
    if (timeout && future.wait_for(std::min(*timeout, kLongest)) == std::future_status::timeout)
      post([answer, late = std::move(late)](Inside&) { answer->give(late); });
    return future.get();
  }

  /// Waits at the notice that `find` returns. If there is none any more, the answer is `given_up`.
  std::optional<Error> wait_for_loss(std::optional<std::chrono::milliseconds> timeout,
                                     const Error& given_up,
                                     const std::function<LossNotice*(Inside&)>& find);

  /// Options::timeout.
  std::chrono::milliseconds timeout() const { return timeout_; }
  /// A new number for a watch or a lock.
  std::uint64_t next_id() { return ++last_id_; }

 private:
  /// Why the worker cannot be asked anything. Nothing if it can.
  std::optional<Error> refusal() const;

  const std::chrono::milliseconds timeout_;
  std::atomic<std::uint64_t> last_id_ = 0;
  std::optional<Error> failure_;
  Inside* inside_ = nullptr;
  std::thread thread_;
};

}  // namespace holdfast

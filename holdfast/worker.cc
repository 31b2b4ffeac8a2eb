#include "holdfast/worker.h"

#include <pthread.h>
#include <signal.h>

#include <exception>
#include <string>

#include "holdfast/conversion.h"
#include "net/tls.h"

namespace holdfast {
namespace {

constexpr std::uint32_t kCloseSessionMs = 300;  // the end of the last Client waits so long for it

/// A Client in a global still gives its locks back after main() has returned. By the time that it
/// is made, the program may have used OpenSSL for something else.
[[gnu::constructor(101)]] void before_all_globals() {
  net::keep_tls_until_exit();
}

/// While this exists, new threads begin with all signals blocked. So the application's handlers run
/// on the application's own threads.
class BlockedSignals {
 public:
  BlockedSignals() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before_);
  }
  ~BlockedSignals() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t before_;
};

/// What the thread does. It uses nothing of the Worker, which may be gone before the thread ends.
void run(client::Options options, const std::string& certs, std::promise<Inside*> started) {
  pthread_setname_np(pthread_self(), "holdfast");
  std::unique_ptr<Inside> inside;
  try {
    inside = std::make_unique<Inside>(std::move(options), certs);
  } catch (...) {
    started.set_exception(std::current_exception());
    return;
  }
  started.set_value(inside.get());
  inside->run();
}

}  // namespace

void LossNotice::tell(const Error& why) {
  if (!lost_) lost_ = why;
  for (const auto& waiting : std::exchange(waiting_, {})) waiting->give(Loss{lost_});
}

void LossNotice::wait(const AnswerPtr<Result<Loss>>& answer) {
  if (lost_) return answer->give(Loss{lost_});
  std::erase_if(waiting_, [](const auto& waiting) { return waiting->given(); });
  waiting_.push_back(answer);
}

Inside::Inside(client::Options its_options, const std::string& certs)
    : options(std::move(its_options)), tasks_(*this) {
  if (!certs.empty()) {
    auto credentials = net::Credentials::load(certs);
    refusal = credentials.status();
    if (!credentials.is_ok()) return;
    credentials.value()->refresh_by_itself();
    loop.set_credentials(std::move(credentials).value());
  }
  auto made = client::Client::make(loop, options);
  if (made.is_ok()) {
    client = std::move(made).value();
  } else {
    refusal = made.status();
  }
}

client::Watcher& Inside::watcher() {
  if (watcher_ == nullptr) watcher_ = std::make_unique<client::Watcher>(loop, options);
  return *watcher_;
}

client::LeaseKeeper& Inside::keeper() {
  const auto lost = [this](base::LeaseId lease, const base::Status& why) {
    Error error = error_of(why);
    if (error.reason == Reason::kUnknownOutcome)
      error = {Reason::kLeaseNotFound, "the lease may have expired: " + why.detail()};
    leases.at(lease.value).tell(error);
  };
  if (keeper_ == nullptr) keeper_ = std::make_unique<client::LeaseKeeper>(loop, options, lost);
  return *keeper_;
}

void Inside::run() {
  loop.run();
  if (client == nullptr || has_unknown_writes) return;
  // The members need not remember the outcomes of this session any longer. If they do not hear of
  // it, they forget the session in time.
  (void)loop.wait(client->close_session().ignoreResult(), kCloseSessionMs);
}

Worker::Worker(const Options& options) : timeout_(options.timeout) {
  std::promise<Inside*> started;
  std::future<Inside*> inside = started.get_future();
  try {
    const BlockedSignals blocked;
    thread_ = std::thread([client_options = to_client(options), certs = options.certs,
                           started = std::move(started)]() mutable {
      run(std::move(client_options), certs, std::move(started));
    });
    inside_ = inside.get();
  } catch (const std::exception& error) {
    failure_ = Error{Reason::kFailed,
                     std::string("the thread of the client did not start: ") + error.what()};
    return;
  }
  if (inside_->client == nullptr) failure_ = error_of(inside_->refusal);
}

Worker::~Worker() {
  if (!thread_.joinable()) return;
  if (inside_ != nullptr) inside_->loop.stop();
  // LockOptions::healthy may have held the last handle, and is destroyed on the worker's thread.
  // That thread cannot wait for itself.
  if (thread_.get_id() == std::this_thread::get_id()) {
    thread_.detach();
  } else {
    thread_.join();
  }
}

void Worker::post(std::function<void(Inside&)> task) {
  if (inside_ == nullptr) return;
  inside_->loop.post([inside = inside_, task = std::move(task)] { task(*inside); });
}

std::optional<Error> Worker::wait_for_loss(std::optional<std::chrono::milliseconds> timeout,
                                           const Error& given_up,
                                           const std::function<LossNotice*(Inside&)>& find) {
  const auto answer = ask<Result<Loss>>([given_up, find](Inside& inside, const auto& wanted) {
    LossNotice* notice = find(inside);
    notice != nullptr ? notice->wait(wanted) : wanted->give(Loss{given_up});
  });
  const Result<Loss> loss = wait(answer, timeout, Result<Loss>(Loss()));
  return loss.ok() ? loss.value().why : loss.error();
}

std::optional<Error> Worker::refusal() const {
  if (failure_) return failure_;
  if (thread_.get_id() != std::this_thread::get_id()) return std::nullopt;
  return Error{Reason::kInvalid, "LockOptions::healthy must not call the library"};
}

}  // namespace holdfast

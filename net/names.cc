#include "net/names.h"

#include <pthread.h>

#include <algorithm>
#include <csignal>
#include <mutex>
#include <system_error>
#include <thread>

#include <asio/post.hpp>

#include "base/clock.h"

namespace net {
namespace {

Names::Answer ask_the_system(const std::string& host, std::uint16_t port) {
  asio::io_context io;
  Names::Answer answer;
  const auto all = asio::ip::tcp::resolver(io).resolve(host, std::to_string(port), answer.error);
  answer.endpoints.assign(all.begin(), all.end());
  return answer;
}

}  // namespace

/// A lookup cannot be cancelled, so its thread may outlive the loop.
struct Names::Owner {
  std::mutex mutex;
  Names* names = nullptr;  // null: it is gone
};

Names::Names(asio::io_context& io)
    : io_(io), owner_(std::make_shared<Owner>()), resolver_(ask_the_system) {
  owner_->names = this;
}

Names::~Names() {
  const std::lock_guard lock(owner_->mutex);
  owner_->names = nullptr;
}

void Names::look_up(const std::string& host, std::uint16_t port, Waiter waiter) {
  const Name name{host, port};
  if (const auto at = failing_.find(name);
      at != failing_.end() && base::boot_ms() < at->second.until_ms)
    return asio::post(io_, [waiter = std::move(waiter), error = at->second.error] {
      waiter({error, {}});
    });
  std::vector<Waiter>& waiters = waiting_[name];
  waiters.push_back(std::move(waiter));
  if (waiters.size() > 1) return;
  const auto deliver = [owner = owner_, name](const Answer& answer) {
    const std::lock_guard lock(owner->mutex);
    if (Names* names = owner->names)
      asio::post(names->io_, [names, name, answer] { names->answered(name, answer); });
  };
  // The thread inherits this mask, so it takes no signal that the program waits for.
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  try {
    std::thread([deliver, name, resolver = resolver_] {
      try {
        deliver(resolver(name.first, name.second));
      } catch (const std::system_error& error) {  // no file descriptor is left
        deliver({error.code(), {}});
      }
    }).detach();
  } catch (const std::system_error& error) {
    deliver({error.code(), {}});
  }
  pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

void Names::answered(const Name& name, const Answer& answer) {
  if (answer.error) {
    constexpr std::uint64_t kMaxPauseMs = 2000;
    const std::uint64_t now_ms = base::boot_ms();
    Failure& failure = failing_.try_emplace(name, Failure{{}, now_ms}).first->second;
    failure.error = answer.error;
    failure.until_ms = now_ms + std::min((now_ms - failure.since_ms) / 2, kMaxPauseMs);
  } else {
    known_[name] = answer.endpoints;
    failing_.erase(name);
  }
  const auto waiters = waiting_.extract(name);
  for (const Waiter& waiter : waiters.mapped()) waiter(answer);
}

}  // namespace net

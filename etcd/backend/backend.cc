#include "etcd/backend/backend.h"

#include "client/identity.h"

namespace etcd {
namespace {

/// The wait is bounded, since the calls that wait may be what holds the memory.
kj::Promise<void> await_memory(const Backend& backend, int looks) {
  constexpr kj::Duration kLookEvery = 10 * kj::MILLISECONDS;
  if (looks == 0 || !backend.memory.is_short()) return kj::READY_NOW;
  return backend.state.timer.afterDelay(kLookEvery).then([&backend, looks] {
    return await_memory(backend, looks - 1);
  });
}

}  // namespace

kj::Promise<Slots::Slot> Backend::await_large_answer() {
  constexpr int kLooks = 500;
  return large_answers.take().then([this](Slots::Slot&& slot) {
    return await_memory(*this, kLooks).then([slot] { return slot; });
  });
}

/// All connections of a user share one.
client::Watcher& Backend::watcher() {
  if (watcher_ != nullptr) return *watcher_;
  std::erase_if(port.watchers, [](const auto& each) { return each.second.expired(); });
  std::weak_ptr<client::Watcher>& shared = port.watchers[{login.token, login.user}];
  watcher_ = shared.lock();
  if (watcher_ != nullptr) return *watcher_;
  client::Options options{.endpoints = {port.options.endpoint}};
  if (!login.is_nobody()) {
    options.identity = std::make_shared<client::Identity>();
    options.identity->token = login.token;
    if (login.token.empty()) options.identity->speaks_for = login.user;
  }
  shared = watcher_ = std::make_shared<client::Watcher>(port.loop, options);
  return *watcher_;
}

}  // namespace etcd

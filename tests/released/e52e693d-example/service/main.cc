// A service of which several instances run. Each one registers, keeps a cache of its configuration,
// and works only while it leads. It outlasts failovers and outages, and exits on SIGTERM.
//
//   service HOST:PORT NAME
//
// Start two, and try `holdfast put service/config/step 10` and `holdfast get service/ --prefix`.
#include <holdfast/client.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

namespace {

using namespace std::chrono_literals;
using holdfast::Error;
using holdfast::Outcome;

constexpr auto kTtl = 4s;
constexpr auto kTick = 200ms;

void say(const std::string& line) {
  std::cout << line + "\n" << std::flush;
}

/// Each of its three jobs runs until it is stopped, or returns why it must begin again.
class Service {
 public:
  using Job = std::optional<Error> (Service::*)(const std::stop_token&);

  Service(const std::string& endpoint, std::string name)
      : store_({.endpoints = {endpoint}}), name_(std::move(name)) {}

  /// Others find this instance by a key that goes when its lease does.
  std::optional<Error> stay_registered(const std::stop_token& stop) {
    const auto lease = store_.grant(kTtl);
    if (!lease.ok()) return lease.error();
    const auto put = store_.put("service/instances/" + name_, "up", {.lease = lease.value().id()});
    if (put.outcome() != Outcome::kApplied) return put.error();
    say("registered");
    while (!stop.stop_requested())
      if (auto lost = lease.value().wait_until_lost(kTick)) return lost;
    return std::nullopt;
  }

  /// Reads all keys at one revision, and watches from the next. So no change is missed.
  std::optional<Error> follow_config(const std::stop_token& stop) {
    const auto keys = holdfast::KeyRange::prefix("service/config/");
    const auto all = store_.get_range(keys);
    if (!all.ok()) return all.error();
    auto watch = store_.watch(keys, {.from = all.value().revision + 1});
    if (!watch.ok()) return watch.error();
    Config config;
    for (const holdfast::KeyValue& item : all.value().items) config[item.key] = item.value;
    while (!stop.stop_requested()) {
      const auto changes = watch.value().next(kTick);
      const std::lock_guard guard(mutex_);
      config_.reset();
      if (!changes.ok()) return changes.error();
      for (const holdfast::Change& change : changes.value().list) {
        config[change.item.key] = change.item.value;
        if (change.deleted) config.erase(change.item.key);
      }
      if (const auto silence = watch.value().silence(); silence.ok() && silence.value() < kTtl)
        config_ = config;
    }
    return std::nullopt;
  }

  /// The work is to count. If this process pauses and another leads, the fence refuses its write.
  std::optional<Error> lead(const std::stop_token& stop) {
    const auto lock = store_.lock("service/leader", {.value = name_, .ttl = kTtl, .stop = stop});
    if (!lock.ok()) return lock.error();
    say("leads");
    while (!stop.stop_requested()) {
      if (auto lost = lock.value().wait_until_lost(kTick)) return lost;
      const std::optional<long> step = configured_step();
      if (!step) continue;
      const auto add = [step = *step](const std::optional<holdfast::KeyValue>& count) {
        return std::to_string((count ? number(count->value) : 0) + step);
      };
      const auto added = store_.update("service/count", add, {.fences = {lock.value().fence()}});
      if (added.outcome() != Outcome::kApplied) return added.error();
      say("added " + std::to_string(*step));
    }
    return std::nullopt;
  }

  std::jthread keep_doing(Job job, std::stop_token stop) {
    return std::jthread([this, job, stop = std::move(stop)] {
      for (; !stop.stop_requested(); std::this_thread::sleep_for(kTick)) {
        const std::optional<Error> error = (this->*job)(stop);
        if (!error || stop.stop_requested()) return;
        say(error->message);
        // After a restore this Client is of no use. A supervisor starts the service again.
        if (error->reason == holdfast::Reason::kOtherHistory ||
            error->reason == holdfast::Reason::kInvalid) {
          has_failed_ = true;
          kill(getpid(), SIGTERM);
        }
      }
    });
  }

  bool has_failed() const { return has_failed_; }

 private:
  using Config = std::map<std::string, std::string>;

  static long number(const std::string& text) { return std::strtol(text.c_str(), nullptr, 10); }

  std::optional<long> configured_step() {
    const std::lock_guard guard(mutex_);
    if (!config_) return std::nullopt;
    const auto step = config_->find("service/config/step");
    return step == config_->end() ? 1 : number(step->second);
  }

  holdfast::Client store_;
  const std::string name_;
  std::atomic<bool> has_failed_ = false;
  std::mutex mutex_;
  std::optional<Config> config_;  // nothing while it may be old
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) {
    std::cerr << "usage: service HOST:PORT NAME\n";
    return 2;
  }
  sigset_t signals;
  sigemptyset(&signals);
  sigaddset(&signals, SIGTERM);
  sigaddset(&signals, SIGINT);
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  Service service(argv[1], argv[2]);
  std::stop_source stop;
  const std::jthread threads[] = {service.keep_doing(&Service::stay_registered, stop.get_token()),
                                  service.keep_doing(&Service::follow_config, stop.get_token()),
                                  service.keep_doing(&Service::lead, stop.get_token())};
  int signal = 0;
  sigwait(&signals, &signal);
  stop.request_stop();  // the jobs give their lease and their lock back
  return service.has_failed() ? 1 : 0;
}

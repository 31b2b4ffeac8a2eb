// The clients that one sees at work on the page of a playground. Each writes numbers to a key of
// its own, one after the other, and checks with each write that the one before it is still there.
// Loop thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <kj/async.h>

#include "base/random.h"
#include "client/client.h"

namespace client::ctl::playground {

/// What one client knows of its key: the numbers that it wrote, and how each write ended. Pure.
class OwnKey {
 public:
  /// The next number to write.
  std::uint64_t next() { return ++last_; }
  void answered(std::uint64_t number) { answered_ = number; }
  /// The write may still be applied, even after later ones.
  void unknown(std::uint64_t number) { unknown_.insert(number); }
  /// Whether `found`, which stood in the key, proves that a write which was answered is gone. A key
  /// that is missing, or that holds something else, was changed by somebody else.
  bool is_lost(const std::string& found) const;
  std::uint64_t last_answered() const { return answered_; }

 private:
  std::uint64_t last_ = 0, answered_ = 0;
  std::set<std::uint64_t> unknown_;
};

class PageLoad final : private kj::TaskSet::ErrorHandler {
 public:
  /// Until set_clients() is called.
  static constexpr std::size_t kClients = 16;
  /// How long a client thinks before its next write.
  static constexpr std::uint64_t kThinkMinMs = 15, kThinkMaxMs = 80;

  /// A write that was answered.
  struct Written {
    std::uint64_t at_us = 0;  // when the answer came, in microseconds since 1970
    std::uint64_t took_us = 0;
  };

  /// The clients begin at once, and end with this object.
  PageLoad(net::Loop& loop, const Options& options, std::size_t clients, std::uint32_t time_scale);

  /// From now on so many clients write. Those that are too many end after their present write.
  void set_clients(std::size_t count);

  /// The writes that were answered since the last call, oldest first.
  std::vector<Written> take() { return std::exchange(written_, {}); }
  /// What is wrong with the store, in words. Empty: no write that was answered was lost.
  const std::string& wrong() const { return wrong_; }

 private:
  kj::Promise<void> write(std::size_t client);
  void note(std::size_t client, std::uint64_t number, const Outcome& outcome);
  void taskFailed(kj::Exception&& exception) override;

  net::Loop& loop_;
  const std::uint32_t time_scale_;
  base::Random random_;
  std::vector<OwnKey> keys_;      // of every client that has written so far
  std::vector<bool> is_at_work_;  // for each of them
  std::size_t clients_ = 0;       // those with higher numbers end
  std::vector<Written> written_;
  std::string wrong_;
  std::unique_ptr<Client> client_;
  kj::TaskSet tasks_;
};

}  // namespace client::ctl::playground

// Users and roles as the state of this member has them, for all threads. The apply thread publishes
// a new copy before anybody learns of the entry that has changed them. So whoever was told that a
// right is granted or gone finds that here. Any thread.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "kv/rights.h"

namespace server {

/// Invariant: read() is never null.
class RightsBoard {
 public:
  using Copy = std::shared_ptr<const kv::Rights>;

  void publish(Copy next) {
    std::lock_guard lock(mutex_);
    current_.swap(next);
  }
  /// After each change this is another object.
  Copy read() const {
    std::lock_guard lock(mutex_);
    return current_;
  }

  /// The revocation list of the applied configuration. The status of the loop thread has a newer
  /// one, but may be published only after the changes that follow a revocation.
  void publish_revoked(std::string list) {
    std::lock_guard lock(mutex_);
    if (list == revoked_) return;
    revoked_ = std::move(list);
    current_ = std::make_shared<const kv::Rights>(*current_);
  }
  std::string revoked() const {
    std::lock_guard lock(mutex_);
    return revoked_;
  }

 private:
  mutable std::mutex mutex_;
  Copy current_ = std::make_shared<const kv::Rights>();  // guarded by mutex_
  std::string revoked_;                                  // likewise
};

}  // namespace server

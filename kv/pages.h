// Puts together lists that are longer than one reply, for clients. The caller runs next() as a read
// and gives its outcome to take(), until that returns true. `status` and `result` are then those of
// the whole list. Pure.
#pragma once

#include <utility>

#include "base/status.h"
#include "kv/types.h"

namespace kv {

/// Users or roles, as they were at one moment. The result may hold more than was asked for.
/// Errors of its own: kUnavailable: they keep changing; kProtocol.
class UsersPages {
 public:
  explicit UsersPages(UsersOperation asked) : asked_(std::move(asked)) {}
  Transaction next() const { return {.then = {asked_}}; }
  bool take(base::Status& status, TransactionResult& result);

 private:
  UsersOperation asked_;
  UsersResult all_;
  int restarts_ = 0;
};

/// One lease with all its keys, or no lease if it has ended. The store keeps no old versions of a
/// lease. So a key that joins or leaves it meanwhile may be listed or not.
/// Errors of its own: kProtocol.
class LeaseKeyPages {
 public:
  explicit LeaseKeyPages(LeaseId lease) : lease_{.id = lease} {}
  Transaction next() const;
  bool take(base::Status& status, TransactionResult& result);

 private:
  bool take(LeasesResult& page);

  Lease lease_;  // with the keys so far; without a time to live if it has ended
};

}  // namespace kv

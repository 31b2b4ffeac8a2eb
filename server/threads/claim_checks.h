// Before a leader considers a claim of --auto-join, it dials the claimed peer address. The claim
// itself proves nothing: all members have the same list. Loop thread.
#pragma once

#include <functional>

#include <kj/async.h>

#include "net/peer/links.h"
#include "schema/members.h"

namespace server {

class ClaimChecks final : private kj::TaskSet::ErrorHandler {
 public:
  /// `own` outlives this object.
  ClaimChecks(net::Loop& loop, const net::peer::LinksOptions& own)
      : loop_(loop), own_(own), checks_(*this) {}
  ~ClaimChecks() noexcept = default;

  /// Calls `done` in a later turn. Ok: the claimant answers there, as this member of this cluster.
  void check(const schema::MemberChange& claim, std::function<void(base::Status)> done);

 private:
  kj::Promise<base::Status> ask(const schema::MemberChange& claim);
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  const net::peer::LinksOptions& own_;
  std::size_t dials_ = 0;
  kj::TaskSet checks_;
};

}  // namespace server

// While this member is cut off from its peers, it asks their client ports whether they have a
// leader. If they have none either, its clients do better to wait here. Door thread.
#pragma once

#include <cstdint>
#include <set>

#include <kj/async.h>

#include "net/loop.h"
#include "server/status/shared.h"

namespace server {

class OutageSurvey final : private kj::TaskSet::ErrorHandler {
 public:
  OutageSurvey(net::Loop& loop, const Shared& shared) : loop_(loop), shared_(shared) {}

  void tick(std::uint64_t now_ms);
  /// The voters whose last answer has named no leader. Empty while this member has one.
  const std::set<base::MemberId>& leaderless() const { return leaderless_; }

 private:
  void ask(base::MemberId voter);
  void taskFailed(kj::Exception&&) override {}  // client::status() tells errors in its result

  net::Loop& loop_;
  const Shared& shared_;
  std::set<base::MemberId> leaderless_, asked_;
  std::uint64_t next_ms_ = 0;
  kj::TaskSet tasks_{*this};  // last, so that its tasks go before what they use
};

}  // namespace server

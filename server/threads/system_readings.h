// The readings of a real member, from /proc, its sockets and its other threads. Loop thread.
#pragma once

#include <vector>

#include "server/loop/readings.h"
#include "server/status/shared.h"
#include "server/threads/member_links.h"

namespace server {

class SystemReadings final : public ReadingsPort {
 public:
  /// Both arguments outlive this object.
  SystemReadings(Shared& shared, const MemberLinks& links) : shared_(shared), links_(links) {}

  RoundReadings read_round() const override;
  OwnReading read_self(const ReplicaStatus& status, std::uint64_t now_ms) const override;
  std::vector<CallingStore> calling_stores() const override { return links_.calling_stores(); }

 private:
  Shared& shared_;
  const MemberLinks& links_;
};

}  // namespace server

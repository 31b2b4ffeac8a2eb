// `recover` is for a lost quorum. Run beside a living majority, it stops a healthy cluster. So it
// looks whether the other members still run. Blocks for two seconds at most.
#pragma once

#include <map>
#include <string>

#include "server/offline/next_generation.h"

namespace server {

/// The other stored members whose peer address accepts a TCP connection, as in "n1 at host:7401".
/// Nothing is sent, so this needs no certificate, and cannot tell who listens there.
std::map<base::MemberId, std::string> living_members(const Survivor& survivor);

}  // namespace server

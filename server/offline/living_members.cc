#include "server/offline/living_members.h"

#include <kj/vector.h>

#include <memory>

#include "net/connection.h"
#include "net/loop.h"

namespace server {

std::map<base::MemberId, std::string> living_members(const Survivor& survivor) {
  constexpr std::uint32_t kWaitMs = 1500;
  std::map<base::MemberId, std::string> living;
  net::Loop loop;
  kj::Vector<kj::Promise<void>> dials;
  for (const base::MemberId id : survivor.configuration.ids()) {
    const raft::Member& member = *survivor.configuration.find(id);
    const auto address = net::parse_address(member.peer_address);
    if (id == survivor.identity.member || !address.is_ok()) continue;
    dials.add(net::dial(loop, address.value(), kWaitMs, net::Admits::kPlain)
                  .then(
                      [&living, &member](std::shared_ptr<net::Socket>) {
                        living.emplace(member.id, member.name + " at " + member.peer_address);
                      },
                      [](kj::Exception&&) {})
                  .eagerlyEvaluate(nullptr));
  }
  (void)loop.wait(kj::joinPromises(dials.releaseAsArray()), kWaitMs);
  return living;
}

}  // namespace server

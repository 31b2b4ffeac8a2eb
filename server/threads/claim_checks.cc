#include "server/threads/claim_checks.h"

#include <utility>

#include "base/excerpt.h"
#include "base/text.h"
#include "net/peer/identify.h"

namespace server {

void ClaimChecks::check(const schema::MemberChange& claim, std::function<void(base::Status)> done) {
  checks_.add(ask(claim).then(
      [done = std::move(done)](base::Status&& status) { done(std::move(status)); }));
}

kj::Promise<base::Status> ClaimChecks::ask(const schema::MemberChange& claim) {
  constexpr std::size_t kMaxDials = 32;
  const auto address = net::parse_address(claim.peer_address);
  if (!address) return base::Status(base::Code::kInvalidArgument, address.status().detail());
  if (dials_ == kMaxDials) return base::Status(base::Code::kUnavailable, "too many claims at once");
  ++dials_;
  return net::peer::identify_at(loop_, own_, {claim.id, address.value()})
      .then([this, claim](net::peer::Identified&& found) {
        --dials_;
        if (found.wrong.empty() && found.protocol < net::peer::kOldestProtocol)
          found.wrong = net::peer::kTooOld;
        if (found.wrong.empty() && found.process.incarnation != claim.incarnation)
          found.wrong = "a process with another data directory answers there";
        if (found.wrong.empty()) return base::Status::ok();
        return base::Status(
            base::Code::kInvalidArgument,
            base::printable("member '" + base::excerpt(claim.name) +
                            "': the leader does not find this process at " + claim.peer_address +
                            " (" + found.wrong + "). It joins once that address leads to it"));
      });
}

}  // namespace server

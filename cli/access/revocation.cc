#include "cli/access/revocation.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "base/text.h"
#include "net/address.h"
#include "net/connection.h"
#include "net/socket.h"

namespace client::ctl {
namespace {

/// The round trips to a distant voter come on top.
constexpr std::uint32_t kAskVoterMs = 2000;
constexpr std::uint32_t kAskAgainMs = 50;

/// The serial number of the certificate that a member shows; empty if it shows none in time.
std::string serial_at(net::Loop& loop, const std::string& endpoint) {
  const auto address = net::parse_address(endpoint);
  std::string serial;
  if (!address) return serial;
  auto dialled = net::dial(loop, address.value(), kAskVoterMs)
                     .then(
                         [&](const std::shared_ptr<net::Socket>& socket) {
                           if (socket->other() != nullptr) serial = socket->other()->serial;
                         },
                         [](kj::Exception&&) {});
  (void)loop.wait(kj::mv(dialled), max_question_ms(kAskVoterMs));
  return serial;
}

/// Just after an election, a voter may not know the leader yet. So one that answers is asked again.
bool is_working_at(net::Loop& loop, const std::string& endpoint) {
  const std::uint64_t until_ms = base::boot_ms() + kAskVoterMs;
  for (;;) {
    bool answers = false, works = false;
    auto asked = status(loop, endpoint, kAskVoterMs).then([&](base::Result<MemberStatus>&& told) {
      answers = told.is_ok();
      works = answers && told->leader && !told->stalled && !told->quarantined;
    });
    (void)loop.wait(kj::mv(asked), max_question_ms(kAskVoterMs));
    if (works || !answers || base::boot_ms() >= until_ms) return works;
    loop.sleep(kAskAgainMs);
  }
}

}  // namespace

base::Status check_revocation(BlockingClient& client, const std::string& who,
                              const std::vector<std::string>& serials) {
  const Outcome listed = client.members({});
  if (!listed.status.is_ok()) return listed.status;
  std::size_t voters = 0;
  std::size_t working = 0;
  bool hits_a_voter = false;
  std::string others;
  for (const Member& each : listed.members) {
    if (!each.voter) continue;
    ++voters;
    const std::string& at = each.client_address;
    const std::string shown = serial_at(client.loop(), at);
    const bool hit = shown.empty() ? each.name == who : std::ranges::count(serials, shown) > 0;
    hits_a_voter = hits_a_voter || hit;
    if (!hit && (at.empty() || is_working_at(client.loop(), at))) {
      ++working;
      continue;
    }
    others += (others.empty() ? "" : ", ") + base::printable(each.name) +
              (hit ? " uses this certificate" : " does not work");
  }
  // A single voter shows its certificate to no other.
  if (!hits_a_voter || voters == 1 || working > voters / 2) return base::Status::ok();
  return {base::Code::kInvalidArgument,
          "unhealthy cluster: this would leave " + std::to_string(working) + " of " +
              std::to_string(voters) + " voters working: " + others +
              ". Nothing was revoked. First repair what has failed, or give the member a new "
              "certificate and revoke the old one by its path; --force revokes anyway"};
}

}  // namespace client::ctl

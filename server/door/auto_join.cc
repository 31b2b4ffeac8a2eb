#include "server/door/auto_join.h"

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "base/clock.h"
#include "base/wire_names.h"
#include "client/client.h"
#include "client/identity.h"

namespace server {
namespace {

class Claimant {
 public:
  Claimant(net::Loop& loop, Shared& shared, std::unique_ptr<client::Client> client)
      : loop_(loop), shared_(shared), client_(std::move(client)) {}

  /// Lists the members first, so that the journal can say what the claim was good for.
  kj::Promise<void> look() {
    if (!shared_.board.read()->replica.core.awaits_data) {
      tell_success();
      return kj::READY_NOW;
    }
    return client_->members().then([this](client::Outcome&& listed) {
      if (!listed.status.is_ok()) return look_later(listed.status);
      const auto has_our_token = [this](const client::Member& each) {
        return each.id == member_id_of(shared_.config.cluster_token, each.name);
      };
      if (!std::ranges::any_of(listed.members, has_our_token)) {
        return look_later({base::Code::kInvalidArgument,
                           "the others belong to another cluster: compare --cluster-token"});
      }
      const auto own = std::ranges::find(listed.members, shared_.config.self, &client::Member::id);
      if (own == listed.members.end()) return claim("was added to the cluster");
      if (own->incarnation && own->incarnation != shared_.log.identity().incarnation)
        return claim("took the place of its lost data directory");
      return look_later(base::Status::ok());
    });
  }

 private:
  kj::Promise<void> claim(std::string success) {
    const MemberConfig& self = *shared_.config.find(shared_.config.self);
    MemberChange change;
    change.kind = MemberChange::Kind::kClaim;
    change.name = self.name;
    change.peer_address = self.peer.to_string();
    change.client_address = self.client_address;
    change.incarnation = shared_.log.identity().incarnation;
    return client_->members(std::move(change))
        .then([this, success = std::move(success)](client::Outcome&& outcome) {
          if (outcome.status.applied() != base::Applied::kNo) success_ = success;
          if (outcome.status.is_ok()) tell_success();
          return look_later(outcome.status);
        });
  }

  /// Without a leader it waits in silence: that is the first start of a cluster, or shows anyway.
  kj::Promise<void> look_later(const base::Status& status) {
    constexpr std::size_t kMaxRefusals = 16;
    if (!status.is_ok() && !status.retryable() && refusals_.size() < kMaxRefusals) {
      const std::string why = explain(status);
      if (refusals_.insert(why).second) {
        shared_.lines.write(LogLevel::kWarn, "--auto-join is refused", {{"reason", why}});
        journal(shared_.config.name + " cannot join: " + why);
      }
    }
    return loop_.timer().afterDelay(1 * kj::SECONDS).then([this] { return look(); });
  }
  static std::string explain(const base::Status& status) {
    if (status.code() == base::Code::kUnauthenticated)
      return "with authentication it needs --certs (" + status.detail() + ")";
    return status.detail();
  }
  void tell_success() {
    if (success_.empty()) return;
    const std::string what = shared_.config.name + " " + std::exchange(success_, "");
    shared_.lines.write(LogLevel::kInfo, "--auto-join has changed the members", {{"what", what}});
    journal(what);
  }
  void journal(const std::string& what) {
    shared_.journal.add({base::wall_ms(), base::event::kAutoJoin, 0, "", what});
  }

  net::Loop& loop_;
  Shared& shared_;
  const std::unique_ptr<client::Client> client_;
  std::string success_;  // of a claim that may have been applied, and is not told yet
  std::set<std::string> refusals_;
};

}  // namespace

kj::Promise<void> claim_place(net::Loop& loop, Shared& shared) {
  client::Options options;
  for (const MemberConfig& each : shared.config.members)
    if (each.id != shared.config.self) options.endpoints.push_back(each.client_address);
  options.cluster = shared.config.pinned_cluster;
  options.timeout_ms *= shared.config.time_scale;
  // Only the certificate of a member may speak for an administrator.
  options.identity = std::make_shared<client::Identity>();
  options.identity->speaks_for = "root";
  auto client = client::Client::make(loop, std::move(options));
  CHECK(client.is_ok(), "the addresses of the flags were checked: " + client.status().to_string());
  auto claimant = kj::heap<Claimant>(loop, shared, std::move(client).value());
  // The loop has published its first status by then.
  auto done =
      loop.timer().afterDelay(500 * kj::MILLISECONDS).then([&it = *claimant] { return it.look(); });
  return done.attach(kj::mv(claimant));
}

}  // namespace server

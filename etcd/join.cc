#include "etcd/join.h"

#include <algorithm>
#include <utility>

#include "client/client.h"
#include "client/identity.h"

namespace etcd {
namespace {

/// It adds itself first, and then removes the placeholder. So it can go on after a crash.
class Joiner {
 public:
  Joiner(net::Loop& loop, InitialMember self, std::unique_ptr<client::Client> client)
      : loop_(loop), self_(std::move(self)), client_(std::move(client)) {}

  kj::Promise<void> step(client::MemberChange change = {}) {
    return client_->members(std::move(change)).then([this](client::Outcome&& outcome) {
      // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of a kj::Own
      if (outcome.status.is_ok()) return decide(outcome.members);
      const base::Code code = outcome.status.code();
      const bool refused = code == base::Code::kUnauthenticated ||
                           code == base::Code::kPermissionDenied ||
                           code == base::Code::kInvalidArgument;
      return refused ? kj::READY_NOW : look_later();
    });
  }

 private:
  kj::Promise<void> decide(const std::vector<client::Member>& members) {
    const bool added = std::ranges::find(members, self_.id, &client::Member::id) != members.end();
    const auto placeholder = std::ranges::find_if(members, [this](const client::Member& each) {
      return is_placeholder(each) && each.peer_address == self_.peer_address && each.id != self_.id;
    });
    if (placeholder == members.end()) return added ? kj::READY_NOW : look_later();
    client::MemberChange change;
    if (added) {
      change.kind = client::MemberChange::Kind::kRemove;
      change.name = placeholder->name;
    } else {
      change.kind = client::MemberChange::Kind::kAdd;
      change.name = self_.name;
      change.peer_address = self_.peer_address;
      change.client_address = self_.client_address;
      change.learner = !placeholder->promote;
    }
    return step(std::move(change));
  }
  kj::Promise<void> look_later() {
    return loop_.timer().afterDelay(1 * kj::SECONDS).then([this] { return step(); });
  }

  net::Loop& loop_;
  const InitialMember self_;
  const std::unique_ptr<client::Client> client_;
};

}  // namespace

bool is_placeholder(const client::Member& member) {
  return member.name == member.peer_address && !member.voter && !member.incarnation;
}

kj::Promise<void> replace_placeholder(net::Loop& loop, base::MemberId self,
                                      const std::vector<InitialMember>& initial_cluster) {
  client::Options options;
  for (const InitialMember& each : initial_cluster) {
    if (each.id != self && !each.client_address.empty())
      options.endpoints.push_back(each.client_address);
  }
  // An administrator has added the placeholder. Only the certificate of a member may speak for one.
  options.identity = std::make_shared<client::Identity>();
  options.identity->speaks_for = "root";
  auto client = client::Client::make(loop, std::move(options));
  const auto own = std::ranges::find(initial_cluster, self, &InitialMember::id);
  if (!client || own == initial_cluster.end()) return kj::READY_NOW;
  auto joiner = kj::heap<Joiner>(loop, *own, std::move(client).value());
  auto done = joiner->step();
  return done.attach(kj::mv(joiner));
}

}  // namespace etcd

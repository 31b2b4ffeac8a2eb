#include "etcd/admin/join.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/identity.h"
#include "client/client.h"
#include "client/identity.h"
#include "net/address.h"

namespace etcd {
namespace {

client::MemberChange in_place_of(const client::Member& placeholder, const std::string& name) {
  client::MemberChange change;
  change.kind = client::MemberChange::Kind::kAdd;
  change.name = name;
  change.peer_address = placeholder.peer_address;
  change.learner = !placeholder.promote;
  return change;
}

client::MemberChange removal_of(const client::Member& placeholder) {
  client::MemberChange change;
  change.kind = client::MemberChange::Kind::kRemove;
  change.name = placeholder.name;
  return change;
}

/// The addition, and the removal of its placeholder: each one admits only once.
std::optional<std::pair<client::MemberChange, client::MemberChange>> readmission(
    const Host& host, const std::vector<client::Member>& members) {
  for (const client::Member& each : members) {
    const bool is_open =
        is_placeholder(each) &&
        std::ranges::count(members, each.peer_address, &client::Member::peer_address) == 1;
    const std::string name = is_open ? host.removed_member_at(each) : "";
    if (!name.empty()) return std::pair(in_place_of(each, name), removal_of(each));
  }
  return std::nullopt;
}

/// Asks the leader first, since the placeholder may be gone by now.
kj::Promise<void> readmit(Host& host) {
  if (!readmission(host, host.members())) return kj::READY_NOW;
  const std::shared_ptr<Store> store =
      host.open({.user = "root", .address = "readmission"}, host.connect());
  return store->members({})
      .then([&host, store](client::Outcome&& known) -> kj::Promise<void> {
        auto change = known.status.is_ok() ? readmission(host, known.members) : std::nullopt;
        if (!change) return kj::READY_NOW;
        return store->members(change->first)
            .then([store, removal = change->second](client::Outcome&& added) {
              return added.status.is_ok() ? store->members(removal).ignoreResult() : kj::READY_NOW;
            });
      })
      .attach(kj::cp(store));
}

/// It adds itself first, and then removes the placeholder. So it can go on after a crash.
class Joiner {
 public:
  Joiner(net::Loop& loop, const Host& host, InitialMember self, std::string token,
         std::unique_ptr<client::Client> client)
      : loop_(loop),
        host_(host),
        self_(std::move(self)),
        token_(std::move(token)),
        client_(std::move(client)) {}

  kj::Promise<void> step(client::MemberChange change = {}) {
    return client_->members(std::move(change)).then([this](client::Outcome&& outcome) {
      if (outcome.status.is_ok() && !is_own_cluster(outcome))
        outcome.status = {base::Code::kUnavailable, "the others belong to another cluster"};
      // NOLINTNEXTLINE(clang-analyzer-cplusplus.NewDeleteLeaks): it loses track of a kj::Own
      if (outcome.status.is_ok()) return decide(outcome.members);
      const base::Code code = outcome.status.code();
      const bool refused = code == base::Code::kUnauthenticated ||
                           code == base::Code::kPermissionDenied ||
                           code == base::Code::kInvalidArgument;
      // A member that was removed before is refused until all others have added it.
      constexpr int kMaxRefusals = 10;
      if (refused && !host_.members().empty()) ++refusals_;
      return refusals_ == kMaxRefusals ? kj::READY_NOW : look_later();
    });
  }

 private:
  /// An empty member has no cluster id yet. But the ids of members follow from the token.
  bool is_own_cluster(const client::Outcome& listed) const {
    if (const base::ClusterId own = host_.view().cluster) return listed.header.cluster == own;
    return std::ranges::any_of(listed.members, [this](const client::Member& each) {
      return each.id == base::member_id_of(token_, each.name);
    });
  }
  std::vector<client::Member>::const_iterator find_placeholder(
      const std::vector<client::Member>& members) const {
    return std::ranges::find_if(members, [this](const client::Member& each) {
      return is_placeholder(each) && each.peer_address == self_.peer_address && each.id != self_.id;
    });
  }
  kj::Promise<void> decide(const std::vector<client::Member>& members) {
    const auto own = std::ranges::find(members, self_.id, &client::Member::id);
    const bool added = own != members.end();
    const auto placeholder = find_placeholder(members);
    client::MemberChange change;
    if (added && own->client_address.empty() && loop_.credentials() != nullptr &&
        !self_.client_address.empty()) {
      change.kind = client::MemberChange::Kind::kUpdate;
      change.name = self_.name;
      change.client_address = self_.client_address;
    } else if (placeholder == members.end()) {
      return added ? kj::READY_NOW : look_later();
    } else if (added) {
      change = removal_of(*placeholder);
    } else {
      change = in_place_of(*placeholder, self_.name);
      change.client_address = self_.client_address;
    }
    return step(std::move(change));
  }
  kj::Promise<void> look_later() {
    return loop_.timer().afterDelay(1 * kj::SECONDS).then([this] { return step(); });
  }

  net::Loop& loop_;
  const Host& host_;
  const InitialMember self_;
  const std::string token_;
  int refusals_ = 0;
  const std::unique_ptr<client::Client> client_;
};

}  // namespace

bool is_placeholder(const client::Member& member) {
  // `member update` may have given it another address than its name.
  return !member.voter && !member.incarnation && member.client_address.empty() &&
         net::parse_address(member.name).is_ok();
}

kj::Promise<void> readmit_removed(kj::Timer& timer, Host& host) {
  return timer.afterDelay(1 * kj::SECONDS)
      .then([&host] { return readmit(host); })
      .then([&timer, &host] { return readmit_removed(timer, host); });
}

kj::Promise<void> replace_placeholder(net::Loop& loop, const Host& host, base::MemberId self,
                                      const std::string& token,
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
  auto joiner = kj::heap<Joiner>(loop, host, *own, token, std::move(client).value());
  auto done = joiner->step();
  return done.attach(kj::mv(joiner));
}

}  // namespace etcd

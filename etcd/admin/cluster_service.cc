// etcd's service Cluster: who the members are, and a few ways to change that. What is not
// here is answered with "not supported".
#include <algorithm>
#include <utility>

#include "base/identity.h"
#include "base/ids.h"
#include "base/wire_names.h"
#include "etcd/admin/join.h"
#include "etcd/backend/backend.h"
#include "net/address.h"

namespace etcd {
namespace {

using client::Member;
using client::MemberChange;
using client::Outcome;

// ---- Members ----

/// Finds out where each member serves this API. It says so on its link to this member, and at its
/// client port. Whoever does not answer has the address that it had before.
kj::Promise<void> ask_addresses(Backend& backend, const std::vector<Member>& members) {
  backend.port.addresses[backend.port.options.member] = backend.port.options.address;
  kj::Vector<kj::Promise<void>> asked;
  for (const Member& each : members) {
    if (const auto told = backend.port.host.etcd_address_of(each.id))
      backend.port.addresses[each.id] = *told;
    if (each.id == backend.port.options.member || each.client_address.empty()) continue;
    asked.add(client::status(backend.port.loop, each.client_address,
                             Backend::kPeerStatusMs * backend.port.options.time_scale)
                  .then([&backend, id = each.id](base::Result<client::MemberStatus>&& status) {
                    if (status) {
                      backend.port.addresses[id] = status->etcd_address;
                    }
                  }));
  }
  return kj::joinPromises(asked.releaseAsArray());
}

/// How the addresses of members begin: they have certificates, or none of them has.
std::string scheme_of(const Backend& backend) {
  return backend.port.loop.credentials() == nullptr ? "http://" : "https://";
}

/// Where a member serves this API; empty: it does not, or has never started. One that has not
/// answered since this process began needs an address, too, or monitors would not check it.
std::string etcd_address_of(const Member& member, const std::vector<Member>& all,
                            const Backend& backend) {
  const auto known = backend.port.addresses.find(member.id);
  if (known != backend.port.addresses.end()) return known->second;
  if (!member.incarnation) return "";
  const auto port_of = [](const std::string& address) {
    return address.substr(address.rfind(':') + 1);
  };
  const auto self = std::ranges::find(all, backend.port.options.member, &Member::id);
  const auto kind = member.client_address.empty() ? &Member::peer_address : &Member::client_address;
  const std::string& stored = member.*kind;
  // A guessed port might be that of another member, which would pass the check in its place.
  if (self == all.end() || port_of((*self).*kind) != port_of(stored)) return stored;
  return stored.substr(0, stored.rfind(':') + 1) + port_of(backend.port.options.address);
}

void tell(const Member& from, const std::vector<Member>& all, const Backend& backend,
          rpc::Member& to) {
  to.set_id(from.id.value);
  if (!is_placeholder(from))
    to.set_name(from.name);  // etcdctl calls one without a name "unstarted"
  to.add_peerurls(scheme_of(backend) + from.peer_address);
  const std::string address = etcd_address_of(from, all, backend);
  if (!address.empty()) to.add_clienturls(scheme_of(backend) + address);
  to.set_islearner(!from.voter && !(from.promote && !from.incarnation));
}

MemberChange change_of(MemberChange::Kind kind, std::uint64_t id) {
  MemberChange wanted;
  wanted.kind = kind;
  wanted.name = base::to_hex(id);
  return wanted;
}

/// Answers with the members that `outcome` names.
template <class Response>
kj::Promise<Answer> answer_with_members(Backend& backend, Outcome&& outcome) {
  GrpcStatus status = backend.judge(outcome);
  // What is wrong with a change is in the detail, such as "n1 is the only voter".
  if (outcome.status.code() == base::Code::kInvalidArgument) status.code = kFailedPrecondition;
  // Callers compare the whole text, and try again.
  if (outcome.status.detail().starts_with(base::tag::kUnhealthyCluster))
    status = {kUnavailable, "etcdserver: unhealthy cluster"};
  if (!status.is_ok()) return refuse(std::move(status));
  auto asked = ask_addresses(backend, outcome.members);
  return asked.then([&backend, members = std::move(outcome.members)] {
    auto [answer, response] = answer_at<Response>(backend, backend.now());
    for (const Member& each : members) tell(each, members, backend, *response->add_members());
    return std::move(answer);
  });
}

/// Whether `change` would remove the only member that can vote.
bool removes_last_voter(const MemberChange& change, const std::vector<Member>& members) {
  const auto others = std::count_if(members.begin(), members.end(), [&](const Member& each) {
    return each.voter && base::to_hex(each.id.value) != change.name;
  });
  return change.kind == MemberChange::Kind::kRemove && others == 0;
}

/// Whether the leader says that this learner has nearly all of its log. If the leader cannot be
/// asked, the learner passes: Holdfast lets it vote only once it has caught up.
kj::Promise<bool> is_in_sync(Backend& backend, const std::vector<Member>& members,
                             base::MemberId learner) {
  using Told = base::Result<client::MemberStatus>;
  const auto leader = std::ranges::find(members, backend.port.host.status().leader, &Member::id);
  if (leader == members.end()) return true;
  return client::status(backend.port.loop, leader->client_address,
                        Backend::kPeerStatusMs * backend.port.options.time_scale)
      .then([learner](Told&& told) {
        if (!told) return true;
        for (const client::PeerStatus& each : told->peers) {
          if (each.member == learner) return each.match.value * 10 >= told->last.value * 9;
        }
        return true;
      });
}

/// etcd refuses to promote a voter, and a learner that is behind.
kj::Promise<GrpcStatus> may_promote(Backend& backend, const std::vector<Member>& members,
                                    const std::string& name) {
  for (const Member& each : members) {
    if (base::to_hex(each.id.value) != name) continue;
    if (each.voter)
      return GrpcStatus{kFailedPrecondition, "etcdserver: can only promote a learner member"};
    return is_in_sync(backend, members, each.id).then([](bool in_sync) {
      return in_sync ? GrpcStatus()
                     : GrpcStatus{kFailedPrecondition,
                                  "etcdserver: can only promote a learner member which is in sync "
                                  "with leader"};
    });
  }
  return GrpcStatus();
}

/// The id that `member add` has returned goes on to stand for the member that took its place. Null:
/// there is no such member.
const Member* find_by_id(const Backend& backend, const std::vector<Member>& members,
                         const MemberChange& change) {
  const Member *exact = nullptr, *successor = nullptr;
  for (const Member& each : members) {
    const base::MemberId placeholder =
        base::member_id_of(backend.port.options.cluster_token, each.peer_address);
    if (base::to_hex(each.id.value) == change.name) {
      exact = &each;
    } else if (base::to_hex(placeholder.value) == change.name) {
      successor = &each;
    }
  }
  // Both are listed for a moment, and a placeholder cannot be promoted.
  const bool promotes = change.kind == MemberChange::Kind::kPromote && successor != nullptr;
  return exact == nullptr || (promotes && exact->peer_address == successor->peer_address)
             ? successor
             : exact;
}

/// A promotion only marks the learner. The leader makes it a voter in two further entries.
kj::Promise<Outcome> await_voter(Backend& backend, Outcome&& outcome, base::MemberId id,
                                 std::uint32_t looks) {
  const auto member = std::ranges::find(outcome.members, id, &Member::id);
  const bool is_joint = std::ranges::any_of(outcome.members, &Member::outgoing);
  if (!outcome.status.is_ok() || member == outcome.members.end() || (member->voter && !is_joint))
    return std::move(outcome);
  if (looks == 0) {
    outcome.status = {base::Code::kTimeout, "it votes once it has caught up"};
    return std::move(outcome);
  }
  return backend.state.timer.afterDelay(50 * kj::MILLISECONDS)
      .then([&backend] { return backend.store->members({}); })
      .then([&backend, id, looks](Outcome&& now) {
        return await_voter(backend, std::move(now), id, looks - 1);
      });
}

/// Changes a member that must be there, and answers with those that there are then.
template <class Response>
kj::Promise<Answer> change(Backend& backend, MemberChange wanted) {
  return backend.store->members({}).then(
      [&backend, wanted = std::move(wanted)](Outcome&& known) mutable -> kj::Promise<Answer> {
        if (!known.status.is_ok()) return refuse(backend.judge(known));
        const Member* member = find_by_id(backend, known.members, wanted);
        if (member == nullptr) return refuse({kNotFound, "etcdserver: member not found"});
        wanted.name = base::to_hex(member->id.value);
        const auto has_address = [&](const Member& each) {
          return &each != member && each.peer_address == wanted.peer_address;
        };
        if (!wanted.peer_address.empty() && std::ranges::any_of(known.members, has_address))
          return refuse({kFailedPrecondition, "etcdserver: Peer URLs already exists"});
        if (removes_last_voter(wanted, known.members)) {
          return refuse({kFailedPrecondition,
                         "etcdserver: re-configuration failed due to not enough started members"});
        }
        const bool promotes = wanted.kind == MemberChange::Kind::kPromote;
        auto allowed = promotes ? may_promote(backend, known.members, wanted.name)
                                : kj::Promise<GrpcStatus>(GrpcStatus());
        return allowed.then(
            [&backend, voter = promotes ? member->id : base::MemberId(),
             wanted = std::move(wanted)](GrpcStatus&& status) mutable -> kj::Promise<Answer> {
              if (!status.is_ok()) return refuse(std::move(status));
              return backend.store->members(std::move(wanted))
                  .then([&backend, voter](Outcome&& outcome) {
                    constexpr std::uint32_t kLooks = 600;
                    return await_voter(backend, std::move(outcome), voter,
                                       kLooks * backend.port.options.time_scale);
                  })
                  .then([&backend](Outcome&& outcome) {
                    return answer_with_members<Response>(backend, kj::mv(outcome));
                  });
            });
      });
}

/// The read checks who asks. The members are those of the log, however old the state is.
kj::Promise<Answer> own_list(Backend& backend) {
  // A client that follows the list would write to the original cluster.
  if (backend.state.member().is_copy)
    return refuse({kUnavailable, "this process is a copy of a member: see `holdfast status`"});
  return backend.newest(Source::kThisMember).then([&backend](Outcome&& outcome) {
    const base::Code code = outcome.status.code();
    if (code == base::Code::kLagging ||
        (code == base::Code::kUnavailable && backend.state.member().awaits_data))
      outcome = {};
    outcome.members = backend.port.host.members();
    return answer_with_members<rpc::MemberListResponse>(backend, kj::mv(outcome));
  });
}

kj::Promise<Answer> list_of_leader(Backend& backend, bool or_own) {
  if (or_own && !backend.state.member().has_leader) return own_list(backend);
  MemberChange newest;
  newest.uncommitted = true;
  return backend.store->members(newest).then([&backend, or_own](Outcome&& outcome) {
    if (or_own && backend.say(outcome.status).code == kUnavailable) return own_list(backend);
    return answer_with_members<rpc::MemberListResponse>(backend, kj::mv(outcome));
  });
}

/// etcd's answer cannot name an open change, so this waits for its commit.
kj::Promise<Answer> committed_list(Backend& backend, std::uint32_t looks) {
  return backend.store->members({}).then([&backend, looks](Outcome&& outcome) {
    if (outcome.open_change.empty())
      return answer_with_members<rpc::MemberListResponse>(backend, kj::mv(outcome));
    if (looks == 0) return refuse({kUnavailable, "etcdserver: request timed out"});
    return backend.state.timer.afterDelay(50 * kj::MILLISECONDS).then([&backend, looks] {
      return committed_list(backend, looks - 1);
    });
  });
}

/// A leader lists the members without asking whether it still leads. A linearizable read does ask.
kj::Promise<Answer> list(Backend& backend, std::unique_ptr<rpc::MemberListRequest> request) {
  if (!request->linearizable())
    return list_of_leader(backend, !backend.port.host.members().empty());
  return backend.newest(Source::kLinearizable).then([&backend](Outcome&& outcome) {
    constexpr std::uint32_t kLooks = 140;
    GrpcStatus status = backend.judge(outcome);
    return status.is_ok() ? committed_list(backend, kLooks * backend.port.options.time_scale)
                          : refuse(std::move(status));
  });
}

/// HOST:PORT of the only URL, whatever its scheme. Empty: there is no such URL.
template <class Request>
std::string peer_address_of(const Request& request) {
  if (request.peerurls_size() != 1) return "";
  const std::string& url = request.peerurls(0);
  for (const std::string_view scheme : {"http://", "https://"}) {
    if (!url.starts_with(scheme)) continue;
    const auto address = net::parse_address(url.substr(scheme.size()));
    if (address) return address->to_string();
  }
  return "";
}

/// Adds the member that --initial-cluster has at this address, or else a placeholder (join.h).
MemberChange addition(const Backend& backend, const std::string& address,
                      const std::vector<Member>& members) {
  MemberChange wanted;
  wanted.kind = MemberChange::Kind::kAdd;
  wanted.name = wanted.peer_address = address;
  for (const InitialMember& each : backend.state.initial_cluster) {
    const bool moved = std::ranges::find(members, each.id, &Member::id) != members.end();
    if (each.peer_address != address || moved) continue;
    // Another member may come in a removed one's place, if it can ask for that.
    const bool can_ask =
        !each.client_address.empty() && (backend.state.has_tls || !backend.checks_rights());
    if (can_ask && backend.port.host.was_removed(each.id)) continue;
    wanted.name = each.name;
    wanted.client_address = each.client_address;
  }
  return wanted;
}

kj::Promise<Answer> add_member(Backend& backend, std::unique_ptr<rpc::MemberAddRequest> request) {
  const std::string address = peer_address_of(*request);
  if (address.empty())
    return refuse({kInvalidArgument, "etcdserver: given member URLs are invalid"});
  return backend.store->members({})
      .then([&backend, address,
             learner = request->islearner()](Outcome&& known) -> kj::Promise<Answer> {
        if (!known.status.is_ok()) return refuse(backend.judge(known));
        if (std::ranges::find(known.members, address, &Member::peer_address) != known.members.end())
          return refuse({kFailedPrecondition, "etcdserver: Peer URLs already exists"});
        MemberChange wanted = addition(backend, address, known.members);
        wanted.learner = learner;
        return backend.store->members(std::move(wanted)).then([&backend](Outcome&& outcome) {
          return answer_with_members<rpc::MemberAddResponse>(backend, kj::mv(outcome));
        });
      })
      .then([url = scheme_of(backend) + address](Answer&& answer) {
        if (!answer.status.is_ok()) return std::move(answer);
        auto& response = static_cast<rpc::MemberAddResponse&>(*answer.message);
        for (const rpc::Member& each : response.members()) {
          if (each.peerurls(0) == url) *response.mutable_member() = each;
        }
        return std::move(answer);
      });
}

kj::Promise<Answer> remove(Backend& backend, std::unique_ptr<rpc::MemberRemoveRequest> request) {
  return change<rpc::MemberRemoveResponse>(backend,
                                           change_of(MemberChange::Kind::kRemove, request->id()));
}

kj::Promise<Answer> promote(Backend& backend, std::unique_ptr<rpc::MemberPromoteRequest> request) {
  return change<rpc::MemberPromoteResponse>(backend,
                                            change_of(MemberChange::Kind::kPromote, request->id()));
}

kj::Promise<Answer> update(Backend& backend, std::unique_ptr<rpc::MemberUpdateRequest> request) {
  const std::string address = peer_address_of(*request);
  if (address.empty()) {
    return refuse({kInvalidArgument, "etcdserver: given member URLs are invalid"});
  }
  MemberChange wanted = change_of(MemberChange::Kind::kUpdate, request->id());
  wanted.peer_address = address;
  return change<rpc::MemberUpdateResponse>(backend, std::move(wanted));
}

}  // namespace

std::vector<Method> cluster_methods() {
  return {method_of("Cluster/MemberList", "/v3/cluster/member/list", list),
          method_of("Cluster/MemberAdd", "/v3/cluster/member/add", add_member),
          method_of("Cluster/MemberRemove", "/v3/cluster/member/remove", remove),
          method_of("Cluster/MemberUpdate", "/v3/cluster/member/update", update),
          method_of("Cluster/MemberPromote", "/v3/cluster/member/promote", promote)};
}

}  // namespace etcd

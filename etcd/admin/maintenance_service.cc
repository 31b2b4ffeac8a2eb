// etcd's service Maintenance: how a member does, and what an operator does with it.
#include <functional>
#include <utility>

#include "base/hash.h"
#include "base/ids.h"
#include "base/wire_names.h"
#include "etcd/admin/room.h"
#include "etcd/backend/backend.h"
#include "etcd/backend/read_pages.h"
#include "etcd/backend/translate.h"
#include "etcd/require_leader.h"

namespace etcd {
namespace {

using client::Outcome;

/// The member that a condition is about.
base::MemberId subject_of(const client::Condition& condition, const client::MemberStatus& told) {
  for (const client::PeerStatus& peer : told.peers) {
    if (peer.name == condition.member) return peer.member;
  }
  return told.header.member;
}

/// Operators such as Cluster API replace a member that names any error. So, as in etcd, these are a
/// missing leader and alarms, and besides only what is broken at this very member.
void add_errors(const client::MemberStatus& told, rpc::StatusResponse& to) {
  if (!told.leader) to.add_errors(no_leader().text);
  for (const client::Condition& each : told.conditions) {
    const bool own = each.member == told.name && each.other.empty();
    const bool broken = each.hinders_writes || each.kind == base::kind::kDiverged;
    if (each.kind == base::kind::kFull) {
      to.add_errors("memberID:" + std::to_string(subject_of(each, told).value) + " alarm:NOSPACE ");
    } else if (own && broken && each.kind != base::kind::kNoLeader) {
      to.add_errors(each.kind + ": " + each.member + ": " + each.reason);
    }
  }
}

/// Answers with what the own member says. `unread`: why the newest revision could not be read. A
/// member that has met a leader before still answers then, as in etcd.
kj::Promise<Answer> tell_status(Backend& backend, GrpcStatus unread = {}) {
  const client::MemberStatus told = backend.port.host.status();
  const bool lost_its_leader = told.leader_changes > 0 && !told.leader;
  if (!unread.is_ok() && !lost_its_leader) return Answer{std::move(unread), nullptr};
  auto [answer, response] = answer_at<rpc::StatusResponse>(
      backend, std::max(told.header.revision, backend.state.revision));
  response->mutable_header()->set_raft_term(told.header.term.value);
  response->set_version(kEtcdVersion);
  const MemberView member = backend.state.member();
  response->set_dbsize(static_cast<std::int64_t>(member.db_bytes));
  response->set_dbsizeinuse(static_cast<std::int64_t>(member.db_bytes));
  response->set_dbsizequota(static_cast<std::int64_t>(member.db_quota_bytes));
  response->set_storageversion(kEtcdVersion);
  response->set_leader(told.leader.value);
  response->set_raftterm(told.header.term.value);
  response->set_raftindex(told.commit.value);
  response->set_raftappliedindex(told.header.applied.value);
  response->set_islearner(told.role == base::role::kLearner);
  add_errors(told, *response);
  return std::move(answer);
}

/// A member that has just started still repeats its log. It would name a revision that clients have
/// long left behind. So the first answer waits for the newest one. etcd does not answer until then.
kj::Promise<Answer> status(Backend& backend, std::unique_ptr<rpc::StatusRequest>) {
  if (GrpcStatus named = backend.require_name(); !named.is_ok()) return refuse(std::move(named));
  if (backend.state.revision) return tell_status(backend);
  return backend.newest(Source::kLinearizable)
      .then([&backend](Outcome&& outcome) -> kj::Promise<Answer> {
        GrpcStatus status = backend.judge(outcome);
        if (status.is_ok() || status.code == kUnavailable)
          return tell_status(backend, std::move(status));
        return refuse(std::move(status));
      });
}

/// Holdfast has no alarms that somebody must switch off. A member whose disk is full takes writes
/// again as soon as there is room. The own member also knows of the others.
kj::Promise<Answer> alarm(Backend& backend, std::unique_ptr<rpc::AlarmRequest> request) {
  if (GrpcStatus named = backend.require_name(); !named.is_ok()) return refuse(std::move(named));
  if (!rpc::AlarmRequest::AlarmAction_IsValid(request->action()) ||
      !rpc::AlarmType_IsValid(request->alarm())) {
    return refuse({kInvalidArgument, "holdfast: this action or type of alarm is not known"});
  }
  if (request->action() == rpc::AlarmRequest::ACTIVATE) {
    return refuse({kUnimplemented,
                   "holdfast: an alarm cannot be activated: NOSPACE comes and goes with the room "
                   "on the disks"});
  }
  const bool disarms = request->action() == rpc::AlarmRequest::DEACTIVATE;
  return (disarms ? await_room(backend) : kj::READY_NOW)
      .then([&backend, request = std::move(request)] {
        const client::MemberStatus told = backend.port.host.status();
        auto [answer, response] = answer_at<rpc::AlarmResponse>(backend, told.header.revision);
        for (const client::Condition& each : told.conditions) {
          if (each.kind != base::kind::kFull || request->alarm() == rpc::CORRUPT) continue;
          const base::MemberId member = subject_of(each, told);
          if (request->memberid() != 0 && request->memberid() != member.value) continue;
          if (request->action() == rpc::AlarmRequest::DEACTIVATE) {
            return Answer{{kFailedPrecondition,
                           "holdfast: " + each.member +
                               " is still full: its alarm ends by itself once there is room"},
                          nullptr};
          }
          rpc::AlarmMember& alarm = *response->add_alarms();
          alarm.set_memberid(member.value);
          alarm.set_alarm(rpc::NOSPACE);
        }
        return std::move(answer);
      });
}

kj::Promise<Answer> defragmented(Backend& backend) {
  backend.port.host.defragment();
  return await_room(backend).then(
      [&backend] { return answer_at<rpc::DefragmentResponse>(backend, backend.now()).first; });
}

kj::Promise<Answer> defragment(Backend& backend, std::unique_ptr<rpc::DefragmentRequest>) {
  if (!backend.port.host.may_check_rights()) return defragmented(backend);
  return read_pages(backend, kv::UsersPages({kv::UsersOperation::Listed::kNothing}))
      .then([&backend](Outcome&& outcome) {
        GrpcStatus status = backend.judge(outcome);
        if (status.is_ok() && !std::get<kv::UsersResult>(outcome.result.results.at(0)).all)
          status = grpc_status_of({base::Code::kPermissionDenied, ""});
        return status.is_ok() ? defragmented(backend) : refuse(std::move(status));
      });
}

kj::Promise<Answer> move_leader(Backend& backend, std::unique_ptr<rpc::MoveLeaderRequest> request) {
  return backend.store->move_leader(base::to_hex(request->targetid()))
      .then([&backend](Outcome&& outcome) {
        if (outcome.status.code() == base::Code::kInvalidArgument) {
          return Answer{{kFailedPrecondition, "etcdserver: bad leader transferee"}, nullptr};
        }
        GrpcStatus status = backend.judge(outcome);
        if (!status.is_ok()) return Answer{std::move(status), nullptr};
        return answer_at<rpc::MoveLeaderResponse>(backend, backend.now()).first;
      });
}

// ---- Hashes ----

/// The hash of all keys as they are at one revision. It does not depend on what was compacted, so
/// members whose states are equal always have the same.
struct StateHash {
  explicit StateHash(Backend& with) : backend(with) {}

  Backend& backend;
  base::Revision at{};  // 0: not known yet
  std::string next{};
  base::Hasher hasher{};
  GrpcStatus status{};
};

/// Reads the state from `hash->next` on, part by part, at this member alone: other members have
/// hashes of their own.
kj::Promise<void> read_state(std::shared_ptr<StateHash> hash) {
  kv::Transaction part;
  part.then.emplace_back(kv::RangeOperation{
      .range = {hash->next, std::string(kv::kToTheEnd)}, .revision = hash->at, .uncounted = true});
  return hash->backend.store->read(std::move(part), Source::kThisMember)
      .then([hash](Outcome&& outcome) -> kj::Promise<void> {
        hash->status = hash->backend.judge(outcome);
        if (!hash->status.is_ok()) return kj::READY_NOW;
        if (!hash->at) hash->at = outcome.result.revision;
        const auto& found = std::get<kv::RangeResult>(outcome.result.results.at(0));
        for (const kv::KeyValue& item : found.items) {
          hash->hasher.add(item.key).add(item.value).add(item.create_revision.value);
          hash->hasher.add(item.modify_revision.value).add(item.version).add(item.lease.value);
        }
        if (!found.more) return kj::READY_NOW;
        hash->next = found.items.back().key + '\0';
        return read_state(hash);
      });
}

/// Answers with the hash at `revision`; 0: the newest one of this member.
template <class Response>
kj::Promise<Answer> answer_with_hash(Backend& backend, std::int64_t revision,
                                     std::function<void(const StateHash&, Response&)> describe) {
  auto hash = std::make_shared<StateHash>(backend);
  hash->at = base::Revision(unsigned_of(revision));
  return read_state(hash).then([&backend, hash, describe = std::move(describe)] {
    if (!hash->status.is_ok()) return Answer{std::move(hash->status), nullptr};
    auto [answer, response] = answer_at<Response>(backend, backend.now());
    response->set_hash(static_cast<std::uint32_t>(hash->hasher.value()));
    describe(*hash, *response);
    return std::move(answer);
  });
}

kj::Promise<Answer> hash_kv(Backend& backend, std::unique_ptr<rpc::HashKVRequest> request) {
  const client::MemberStatus told = backend.port.host.status();
  return answer_with_hash<rpc::HashKVResponse>(
      backend, request->revision(),
      [compacted = told.compacted](const StateHash& hash, rpc::HashKVResponse& response) {
        response.set_compact_revision(static_cast<std::int64_t>(compacted.value));
        response.set_hash_revision(static_cast<std::int64_t>(hash.at.value));
      });
}

kj::Promise<Answer> hash_all(Backend& backend, std::unique_ptr<rpc::HashRequest>) {
  return answer_with_hash<rpc::HashResponse>(backend, 0,
                                             [](const StateHash&, rpc::HashResponse&) {});
}

}  // namespace

std::vector<Method> maintenance_methods() {
  return {method_of("Maintenance/Status", "/v3/maintenance/status", status),
          method_of("Maintenance/Alarm", "/v3/maintenance/alarm", alarm),
          method_of("Maintenance/Defragment", "/v3/maintenance/defragment", defragment),
          method_of("Maintenance/MoveLeader", "/v3/maintenance/transfer-leadership", move_leader),
          method_of("Maintenance/Hash", "/v3/maintenance/hash", hash_all),
          method_of("Maintenance/HashKV", "/v3/maintenance/hashkv", hash_kv)};
}

}  // namespace etcd

#include "server/pipeline/requests.h"

#include <utility>

#include "base/identity.h"
#include "client/lock_queue.h"
#include "kv/size.h"
#include "server/pipeline/audit.h"
#include "storage/codec.h"

namespace server {
namespace {

using base::Code;
using base::Status;

/// A range may hold one key, or so many that a member needs a tenth of a second for them. A read
/// lets others pass in between, and a write does not.
constexpr std::uint64_t kReadRangeUs = 25'000;
constexpr std::uint64_t kWriteRangeUs = 50'000;
/// Measured with small keys and values.
constexpr std::uint64_t kOperationUs = 12;
/// Most leases have a few keys, which go with them. Whoever releases a lock revokes one.
constexpr std::uint64_t kRevokeUs = 2000;
constexpr std::uint64_t kShortUs = 250;
constexpr std::size_t kCallBytes = 64;
constexpr std::size_t kMaxPasswordBytes = 1024;

/// The estimated apply time of a write. Its size does not count, since the write window bounds
/// bytes.
std::uint64_t work_of_write(const kv::Transaction& transaction) {
  std::uint64_t work_us = 0;
  (void)kv::any_operation(transaction, [&](const kv::Operation& each) {
    work_us += std::holds_alternative<kv::RevokeOperation>(each) ? kRevokeUs : kOperationUs;
    return false;
  });
  if (kv::visits_ranges(transaction))
    return (client::takes_free_lock(transaction) ? kRevokeUs : kWriteRangeUs) + work_us;
  return work_us < kShortUs ? 0 : work_us;
}

struct Preparation {
  Call& call;
  const kv::Limits& limits;
  const std::string& cluster_token;
  SecretsPort& secrets;

  /// The id of the session is drawn here and not when the entry is applied, so that all members
  /// store the same one. It is random, so that no client can guess the ids of other sessions.
  Status operator()(kv::OpenSession& open) const {
    const auto drawn = secrets.draw_number();
    if (drawn) open = {kv::SessionId(drawn.value()), call.caller->author};
    return drawn.status();
  }
  Status operator()(kv::CloseSession& close) const {
    close.by = call.caller->author;
    return Status::ok();
  }
  Status operator()(kv::Write& write) const {
    if (!call.managed && (!write.session || write.sequence == 0))
      return {Code::kInvalidArgument, "a write needs a session and a sequence number from 1"};
    Status status = kv::validate(write.transaction, limits);
    if (status.is_ok() && !call.managed) status = kv::validate(write);
    if (!status.is_ok()) return status;
    write.transaction.by = call.caller->author;
    call.size_bytes += kv::size_bytes(write.transaction);
    call.work_us = work_of_write(write.transaction);
    call.audit = audited(write.transaction);
    return status;
  }
  Status operator()(ReadRequest& read) const {
    if (Status status = kv::validate(read.transaction, limits); !status.is_ok()) return status;
    if (kv::writes(read.transaction))
      return {Code::kInvalidArgument, "a read must not write: send it as a write"};
    read.transaction.by = call.caller->author;
    call.size_bytes += kv::size_bytes(read.transaction);
    call.work_us = kv::visits_ranges(read.transaction) ? kReadRangeUs : 0;
    return Status::ok();
  }
  Status operator()(MemberChange& change) const {
    change.id = base::member_id_of(cluster_token, change.name);
    call.size_bytes +=
        change.name.size() + change.peer_address.size() + change.client_address.size();
    call.audit = {audited(change)};
    return Status::ok();
  }
  Status operator()(const MoveLeaderRequest& move) const {
    call.size_bytes += move.to.size();
    call.audit = {"move-leader " + move.to};
    return Status::ok();
  }
  Status operator()(const LogInRequest& login) const {
    call.size_bytes += login.user.size();
    return (*this)(HashRequest{login.password});
  }
  Status operator()(const HashRequest& hash) const {
    if (hash.password.size() <= kMaxPasswordBytes) return Status::ok();
    return {Code::kTooLarge, "a password has at most 1024 bytes"};
  }
  Status operator()(const LeasesRequest& leases) const {
    call.size_bytes += leases.question.leases.size() * sizeof(base::LeaseId);
    return Status::ok();
  }
  Status operator()(const kv::LogIn&) const { return Status::ok(); }
  Status operator()(const Status& refusal) const { return refusal; }
};

}  // namespace

Status prepare(Call& call, const PipelineOptions& options, SecretsPort& secrets) {
  call.size_bytes = kCallBytes;
  return std::visit(Preparation{call, options.limits, options.cluster_token, secrets}, call.body);
}

Needs needs_of(const Call& call) {
  // Only an empty member founds a cluster, and it has no users.
  const auto* change = std::get_if<MemberChange>(&call.body);
  if (change != nullptr && change->kind == MemberChange::Kind::kFound) return Needs::kNothing;
  // Whoever may write has to find the members.
  if (call.is<LeasesRequest>() || (call.is<MemberChange>() && !call.has_effect()))
    return Needs::kUser;
  const std::size_t place = call.body.index();
  return place < kSubmitRights.size() ? kSubmitRights[place].needs : Needs::kNothing;
}

Status check(const kv::Rights& rights, const Call& call) {
  if (const auto* write = std::get_if<kv::Write>(&call.body))
    return kv::check(rights, write->transaction, nullptr);
  // The state machine decides about a read, once it has applied the read index.
  return call.is<ReadRequest>() ? Status::ok() : check(rights, call.caller->author, needs_of(call));
}

ClientRequest request_of(Call& call, const kv::Rights& rights) {
  ClientRequest request{.body = {}, .seen = call.seen, .deadline_ms = call.deadline_ms};
  if (auto* write = std::get_if<kv::Write>(&call.body)) {
    request.body =
        WriteRequest{storage::encode(*write), !kv::stores(write->transaction), write->session};
    if (!call.managed) write->transaction = {};
  } else if (auto* read = std::get_if<ReadRequest>(&call.body)) {
    request.body = call.managed ? ReadRequest(*read) : std::move(*read);
  } else if (const auto* leases = std::get_if<LeasesRequest>(&call.body)) {
    LeaseQuestion question = leases->question;
    if (!kv::may_do_everything(rights, call.caller->author))
      question.user = call.caller->author.user;
    request.body = LeasesRequest{std::move(question)};
  } else if (const auto* change = std::get_if<MemberChange>(&call.body)) {
    request.body = *change;
  } else if (const auto* move = std::get_if<MoveLeaderRequest>(&call.body)) {
    request.body = *move;
  } else if (const auto* open = std::get_if<kv::OpenSession>(&call.body)) {
    request.body = WriteRequest{storage::encode(*open), true};
  } else if (const auto* close = std::get_if<kv::CloseSession>(&call.body)) {
    request.body = WriteRequest{storage::encode(*close), true, {}, call.unawaited};
  } else {
    request.body = WriteRequest{storage::encode(std::get<kv::LogIn>(call.body)), true};
  }
  return request;
}

}  // namespace server

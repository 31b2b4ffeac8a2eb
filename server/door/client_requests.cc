// ClientDoor, part 2: makes a request for the loop out of a client's call, or says what is wrong
// with the call. Door thread.
#include <utility>

#include "base/system_random.h"
#include "schema/codec.h"
#include "schema/members_codec.h"
#include "server/door/client_door.h"
#include "storage/codec.h"

namespace server {

using base::Code;
using base::Result;
using base::Status;

namespace {

/// A range may hold one key, or so many that a member needs a tenth of a second for them. A read
/// lets others pass in between, and a write does not.
constexpr std::uint64_t kReadRangeUs = 25'000;
constexpr std::uint64_t kWriteRangeUs = 50'000;
/// Measured with small keys and values.
constexpr std::uint64_t kOperationUs = 12;
/// Most leases have a few keys, which go with them. Whoever releases a lock revokes one.
constexpr std::uint64_t kRevokeUs = 2000;
constexpr std::uint64_t kBytesAUs = 64;
constexpr std::uint64_t kShortUs = 250;

std::uint64_t work_of_write(const kv::Transaction& transaction, std::uint64_t size_bytes) {
  std::uint64_t work_us = size_bytes / kBytesAUs;
  (void)kv::any_operation(transaction, [&](const kv::Operation& each) {
    work_us += std::holds_alternative<kv::RevokeOperation>(each) ? kRevokeUs : kOperationUs;
    return false;
  });
  if (kv::visits_ranges(transaction)) return kWriteRangeUs + work_us;
  return work_us < kShortUs ? 0 : work_us;
}

/// The id of the session is drawn here and not when the entry is applied, so that all members store
/// the same one. It comes from the operating system's random source, so that no client can guess
/// the ids of other sessions.
Result<ClientRequest> open_session(std::uint64_t id, const kv::Author& author) {
  const auto drawn = base::system_random();
  if (!drawn) return drawn.status();
  const kv::OpenSession command{kv::SessionId(drawn.value()), author};
  return ClientRequest{id, WriteRequest{storage::encode(command), true}};
}

}  // namespace

Result<ClientRequest> ClientDoor::understand(schema::Call::Reader call, std::uint64_t id,
                                             const kv::Author& author) const {
  Result<ClientRequest> request = Status(Code::kUnsupported, "this kind of call is not known here");
  switch (call.which()) {
    case schema::Call::OPEN_SESSION:
      request = open_session(id, author);
      break;
    case schema::Call::CLOSE_SESSION:
      request = ClientRequest{id, WriteRequest{storage::encode(kv::CloseSession{
                                                   kv::SessionId(call.getCloseSession()), author}),
                                               true}};
      break;
    case schema::Call::WRITE:
      request = understand_write(call.getWrite(), id, author);
      break;
    case schema::Call::READ:
      request = understand_read(call.getRead(), id, author);
      break;
    case schema::Call::MEMBERS:
      request = understand_members(call.getMembers(), id);
      break;
    case schema::Call::MOVE_LEADER:
      request = ClientRequest{id, MoveLeaderRequest{std::string(call.getMoveLeader().cStr())}};
      request->audit = {"move-leader " + std::string(call.getMoveLeader())};
      break;
    case schema::Call::LOG_IN:
    case schema::Call::HASH_PASSWORD:
      request = ClientRequest{id, ReadRequest{}};  // see ClientDoor::use_password()
      break;
  }
  return request;
}

Result<ClientRequest> ClientDoor::understand_write(schema::Write::Reader write, std::uint64_t id,
                                                   const kv::Author& author) const {
  if (write.getSession() == 0 || write.getSequence() == 0) {
    return Status(Code::kInvalidArgument, "a write needs a session and a sequence number from 1");
  }
  auto command = schema::read(write);
  if (!command) return command.status();
  Status status = kv::validate(command->transaction, options_.limits);
  if (status.is_ok()) status = kv::validate(command.value());
  if (!status.is_ok()) return status;
  command->transaction.by = author;
  ClientRequest request{id, WriteRequest{storage::encode(command.value()),
                                         !kv::stores(command->transaction), command->session}};
  request.work_us =
      work_of_write(command->transaction, write.totalSize().wordCount * sizeof(capnp::word));
  request.audit = audited(command->transaction);
  if (!kv::check(*shared_.rights.read(), command->transaction, nullptr).is_ok()) {
    const auto refused = std::make_shared<const kv::Transaction>(command->transaction);
    request.may = [this, refused] { return kv::check(*shared_.rights.read(), *refused, nullptr); };
  }
  return request;
}

Result<ClientRequest> ClientDoor::understand_read(schema::Read::Reader read, std::uint64_t id,
                                                  const kv::Author& author) const {
  auto transaction = schema::read(read.getTransaction());
  if (!transaction) return transaction.status();
  Status status = kv::validate(transaction.value(), options_.limits);
  if (!status.is_ok()) return status;
  if (kv::writes(transaction.value())) {
    return Status(Code::kInvalidArgument, "a read must not write: send it as a write");
  }
  const std::uint64_t work_us = kv::visits_ranges(transaction.value()) ? kReadRangeUs : 0;
  transaction->by = author;
  const bool needs_leader = read.getSerializable() && rights_may_be_lost(author);
  if (needs_leader && !shared_.board.read()->replica.core.leader) {
    return Status(Code::kNoLeader,
                  "this member has restarted with a change of users or roles that it has not "
                  "applied yet, so it serves no reads until it has a leader");
  }
  ClientRequest request{
      id, ReadRequest{std::move(transaction).value(), read.getSerializable() && !needs_leader,
                      read.getMaxStalenessMs()}};
  request.work_us = work_us;
  return request;
}

Result<ClientRequest> ClientDoor::understand_members(schema::MemberChangeMessage::Reader from,
                                                     std::uint64_t id) const {
  auto change = schema::read(from);
  if (!change) return change.status();
  change->id = member_id_of(shared_.config.cluster_token, change->name);
  ClientRequest request{id, std::move(change).value()};
  request.audit = {audited(std::get<MemberChange>(request.body))};
  return request;
}

}  // namespace server

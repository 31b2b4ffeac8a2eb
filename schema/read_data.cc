// Reads the data model from Cap'n Proto messages. Any bytes may be given to it, so each list is
// bounded, and each number that names something is checked. write_data.cc is the way back.
#include <kj/exception.h>

#include <string>

#include "schema/codec.h"
#include "schema/name_text.h"

namespace schema {
namespace {

using base::Code;
using base::Result;
using base::Status;

/// A bound for every list that is read. In Cap'n Proto a list of empty elements takes nearly no
/// bytes, however long it is, so without a bound a short message could fill the memory. No list
/// that kv::Limits allows comes near it.
constexpr unsigned kElementsMax = 1 << 16;

std::string to_string(capnp::Data::Reader bytes) {
  return std::string(reinterpret_cast<const char*>(bytes.begin()), bytes.size());
}

/// For a number that only a newer version can have written.
Status unknown(const char* what, unsigned number) {
  return Status(Code::kUnsupported,
                std::string(what) + " " + std::to_string(number) + " is not known to this version");
}

Status check_elements(const char* what, std::size_t size) {
  if (size <= kElementsMax) return Status::ok();
  return Status(Code::kInvalidArgument, std::string("a list of ") + std::to_string(size) + " " +
                                            what + ", more than " + std::to_string(kElementsMax));
}

kv::KeyRange read_range(KeyRange::Reader from) {
  return kv::KeyRange{to_string(from.getBegin()), to_string(from.getEnd())};
}

kv::KeyValue read_item(KeyValue::Reader from) {
  kv::KeyValue to;
  to.key = to_string(from.getKey());
  to.value = to_string(from.getValue());
  to.create_revision = kv::Revision(from.getCreateRevision());
  to.modify_revision = kv::Revision(from.getModifyRevision());
  to.version = from.getVersion();
  to.lease = kv::LeaseId(from.getLease());
  to.time = kv::HybridTime(from.getTime());
  return to;
}

kv::Event read_event(Event::Reader from) {
  const auto cause = static_cast<kv::Cause>(from.getCause());
  return {from.getSubIndex(), from.getDeleted(), read_item(from.getItem()),
          cause <= kv::kLastCause ? cause : kv::Cause::kUnknown, kv::LeaseId(from.getEndedLease())};
}

kv::Retention read_retention(RetainOperation::Reader from) {
  return {from.getRevisions(), from.getAgeMs()};
}

Status read_items(capnp::List<KeyValue>::Reader from, std::vector<kv::KeyValue>* to) {
  Status status = check_elements("items", from.size());
  if (!status.is_ok()) return status;
  to->reserve(from.size());
  for (auto item : from) to->push_back(read_item(item));
  return Status::ok();
}

Result<kv::Compare> read_compare(Compare::Reader from) {
  if (from.getTarget() > static_cast<std::uint8_t>(kv::kLastCompareTarget))
    return unknown("compare target", from.getTarget());
  if (from.getResult() > static_cast<std::uint8_t>(kv::CompareResult::kGreater))
    return unknown("compare result", from.getResult());
  return kv::Compare{to_string(from.getKey()),
                     static_cast<kv::CompareTarget>(from.getTarget()),
                     static_cast<kv::CompareResult>(from.getResult()),
                     from.getNumber(),
                     to_string(from.getValue()),
                     to_string(from.getEnd())};
}

std::string to_string(capnp::Text::Reader text) {
  return {text.begin(), text.size()};
}

kv::Permission read_permission(Permission::Reader from) {
  return {read_range(from.getRange()), from.getRead(), from.getWrite()};
}

Result<kv::Operation> read_rights(RightsOperation::Reader from) {
  if (from.getKind() > static_cast<std::uint8_t>(kv::kLastRightsKind))
    return unknown("change of rights", from.getKind());
  if (from.getRights() > kv::kAllRights) return unknown("right", from.getRights());
  return kv::Operation(kv::RightsOperation{
      static_cast<kv::RightsOperation::Kind>(from.getKind()), to_string(from.getUser()),
      to_string(from.getRole()), to_string(from.getPassword()),
      read_permission(from.getPermission()), from.getRights()});
}

Result<kv::Operation> read_users_page(UsersOperation::Reader from) {
  using Listed = kv::UsersOperation::Listed;
  const auto listed = static_cast<Listed>(from.getListed());
  if (listed == Listed::kAll || listed > Listed::kRoles)
    return unknown("list of users", from.getListed());
  return kv::Operation(
      kv::UsersOperation{listed, to_string(from.getName()), from.getNamesOnly(), from.getSkip()});
}

kv::Operation read_lease_keys(LeaseKeysOperation::Reader from) {
  return kv::LeasesOperation{.lease = kv::LeaseId(from.getLease()),
                             .keys = true,
                             .keys_after = to_string(from.getAfter())};
}

Result<kv::UsersResult> read_users(UsersResult::Reader from) {
  kv::UsersResult to{from.getEnabled(), from.getAll(), kv::Index(from.getChanged()), {}, {}};
  to.next = from.getNext();
  Status status = check_elements("users", from.getUsers().size());
  if (status.is_ok()) status = check_elements("roles", from.getRoles().size());
  if (!status.is_ok()) return status;
  for (auto user : from.getUsers()) {
    if (status = check_elements("roles", user.getRoles().size()); !status.is_ok()) return status;
    to.users.push_back({.name = name_of_text(to_string(user.getName()))});
    for (auto role : user.getRoles())
      to.users.back().roles.push_back(name_of_text(to_string(role)));
  }
  for (auto role : from.getRoles()) {
    status = check_elements("permissions", role.getPermissions().size());
    if (!status.is_ok()) return status;
    to.roles.push_back(
        {.name = name_of_text(to_string(role.getName())), .rights = role.getRights()});
    for (auto each : role.getPermissions())
      to.roles.back().permissions.push_back(read_permission(each));
  }
  return to;
}

// Transactions and their results hold others. Cap'n Proto refuses messages that are nested too
// deep, which also bounds how deep these functions call each other.
// `elements` counts those of all lists that were read so far, since the bound holds for their sum.
Result<kv::Transaction> read_transaction(Transaction::Reader from, std::size_t& elements);
Result<kv::TransactionResult> read_transaction_result(TransactionResult::Reader from);

Result<kv::Operation> read_operation(Operation::Reader from, std::size_t& elements) {
  switch (from.which()) {
    case Operation::RANGE: {
      auto range = from.getRange();
      return kv::Operation(
          kv::RangeOperation{read_range(range.getRange()), range.getLimit(), range.getKeysOnly(),
                             range.getCountOnly(), kv::Revision(range.getRevision()),
                             kv::HybridTime(range.getTime()), range.getUncounted()});
    }
    case Operation::PUT: {
      auto put = from.getPut();
      return kv::Operation(kv::PutOperation{to_string(put.getKey()), to_string(put.getValue()),
                                            put.getPrevious(), kv::LeaseId(put.getLease()),
                                            put.getKeepValue(), put.getKeepLease()});
    }
    case Operation::DELETE: {
      auto erase = from.getDelete();
      return kv::Operation(kv::DeleteOperation{read_range(erase.getRange()), erase.getPrevious()});
    }
    case Operation::HISTORY: {
      auto history = from.getHistory();
      return kv::Operation(kv::HistoryOperation{
          to_string(history.getKey()), kv::Revision(history.getBefore()), history.getLimit()});
    }
    case Operation::COMPACT:
      return kv::Operation(kv::CompactOperation{kv::Revision(from.getCompact().getRevision())});
    case Operation::RETAIN:
      return kv::Operation(kv::RetainOperation{read_retention(from.getRetain())});
    case Operation::GRANT: {
      auto grant = from.getGrant();
      return kv::Operation(kv::GrantOperation{kv::LeaseId(grant.getLease()), grant.getTtlMs(),
                                              grant.getOfSession(), grant.getHasNoOwner()});
    }
    case Operation::REVOKE:
      return kv::Operation(kv::RevokeOperation{kv::LeaseId(from.getRevoke().getLease())});
    case Operation::LEASES: {
      auto leases = from.getLeases();
      return kv::Operation(kv::LeasesOperation{kv::LeaseId(leases.getLease()),
                                               kv::LeaseId(leases.getAfter()), leases.getLimit(),
                                               leases.getKeys()});
    }
    case Operation::TRANSACTION: {
      Result<kv::Transaction> inner = read_transaction(from.getTransaction(), elements);
      if (!inner.is_ok()) return inner.status();
      return kv::Operation(std::move(inner).value());
    }
    case Operation::RIGHTS:
      return read_rights(from.getRights());
    case Operation::USERS:
      return kv::Operation(kv::UsersOperation{});
    case Operation::USERS_PAGE:
      return read_users_page(from.getUsersPage());
    case Operation::LEASE_KEYS:
      return read_lease_keys(from.getLeaseKeys());
  }
  return unknown("operation", from.which());
}

Status read_operations(capnp::List<Operation>::Reader from, std::vector<kv::Operation>* to,
                       std::size_t& elements) {
  Status status = check_elements("operations", elements += from.size());
  if (!status.is_ok()) return status;
  to->reserve(from.size());
  for (auto operation : from) {
    Result<kv::Operation> read = read_operation(operation, elements);
    if (!read.is_ok()) return read.status();
    to->push_back(std::move(read).value());
  }
  return Status::ok();
}

Result<kv::LeasesResult> read_leases(LeasesResult::Reader from) {
  kv::LeasesResult to;
  Status status = check_elements("leases", from.getLeases().size());
  for (auto lease : from.getLeases()) {
    if (status.is_ok()) status = check_elements("keys", lease.getKeys().size());
    if (!status.is_ok()) return status;
    to.leases.push_back({kv::LeaseId(lease.getId()), lease.getTtlMs(), lease.getAttached(), {}});
    for (auto key : lease.getKeys()) to.leases.back().keys.push_back(to_string(key));
  }
  to.more = from.getMore();
  return to;
}

Result<kv::OperationResult> read_result(OperationResult::Reader from) {
  switch (from.which()) {
    case OperationResult::RANGE: {
      auto range = from.getRange();
      kv::RangeResult to;
      Status status = read_items(range.getItems(), &to.items);
      if (!status.is_ok()) return status;
      to.count = range.getCount();
      to.more = range.getMore();
      return kv::OperationResult(std::move(to));
    }
    case OperationResult::PUT: {
      auto put = from.getPut();
      kv::PutResult to;
      if (put.getHasPrevious()) to.previous = read_item(put.getPrevious());
      return kv::OperationResult(std::move(to));
    }
    case OperationResult::DELETE: {
      auto erase = from.getDelete();
      kv::DeleteResult to;
      to.deleted = erase.getDeleted();
      Status status = read_items(erase.getPrevious(), &to.previous);
      if (!status.is_ok()) return status;
      return kv::OperationResult(std::move(to));
    }
    case OperationResult::HISTORY: {
      auto history = from.getHistory();
      kv::HistoryResult to;
      Status status = check_elements("events", history.getEvents().size());
      if (!status.is_ok()) return status;
      for (auto event : history.getEvents()) to.events.push_back(read_event(event));
      to.more = history.getMore();
      return kv::OperationResult(std::move(to));
    }
    case OperationResult::COMPACT:
      return kv::OperationResult(kv::CompactResult{});
    case OperationResult::RETAIN:
      return kv::OperationResult(kv::RetainResult{read_retention(from.getRetain())});
    case OperationResult::GRANT:
      return kv::OperationResult(kv::GrantResult{kv::LeaseId(from.getGrant())});
    case OperationResult::REVOKE:
      return kv::OperationResult(kv::RevokeResult{from.getRevoke().getDeleted()});
    case OperationResult::LEASES: {
      Result<kv::LeasesResult> leases = read_leases(from.getLeases());
      if (!leases.is_ok()) return leases.status();
      return kv::OperationResult(std::move(leases).value());
    }
    case OperationResult::TRANSACTION: {
      Result<kv::TransactionResult> inner = read_transaction_result(from.getTransaction());
      if (!inner.is_ok()) return inner.status();
      return kv::OperationResult(std::move(inner).value());
    }
    case OperationResult::RIGHTS:
      return kv::OperationResult(kv::RightsResult{});
    case OperationResult::USERS: {
      Result<kv::UsersResult> users = read_users(from.getUsers());
      if (!users.is_ok()) return users.status();
      return kv::OperationResult(std::move(users).value());
    }
  }
  return unknown("result", from.which());
}

Result<kv::Transaction> read_transaction(Transaction::Reader from, std::size_t& elements) {
  kv::Transaction to;
  auto compares = from.getCompares();
  Status status = check_elements("compares", elements += compares.size());
  if (!status.is_ok()) return status;
  to.compares.reserve(compares.size());
  for (auto compare : compares) {
    Result<kv::Compare> read = read_compare(compare);
    if (!read.is_ok()) return read.status();
    to.compares.push_back(std::move(read).value());
  }
  status = read_operations(from.getThen(), &to.then, elements);
  if (status.is_ok()) status = read_operations(from.getOtherwise(), &to.otherwise, elements);
  const auto fences = from.getFences();
  if (status.is_ok()) status = check_elements("fences", elements += fences.size());
  if (!status.is_ok()) return status;
  for (auto fence : fences) {
    to.fences.push_back({to_string(fence.getName()), kv::Revision(fence.getToken())});
  }
  return to;
}

Result<kv::TransactionResult> read_transaction_result(TransactionResult::Reader from) {
  kv::TransactionResult to;
  to.succeeded = from.getSucceeded();
  to.revision = kv::Revision(from.getRevision());
  auto results = from.getResults();
  Status status = check_elements("results", results.size());
  if (!status.is_ok()) return status;
  to.results.reserve(results.size());
  for (auto result : results) {
    Result<kv::OperationResult> read = read_result(result);
    if (!read.is_ok()) return read.status();
    to.results.push_back(std::move(read).value());
  }
  return to;
}

Status malformed(const kj::Exception& exception) {
  return Status(Code::kInvalidArgument,
                std::string("malformed message: ") + exception.getDescription().cStr());
}

}  // namespace

kv::KeyRange read(KeyRange::Reader from) {
  return read_range(from);
}

kv::KeyValue read(KeyValue::Reader from) {
  return read_item(from);
}

kv::Event read(Event::Reader from) {
  return read_event(from);
}

Result<kv::Transaction> read(Transaction::Reader from) {
  try {
    std::size_t elements = 0;
    return read_transaction(from, elements);
  } catch (const kj::Exception& exception) {
    return malformed(exception);
  }
}

Result<kv::Write> read(Write::Reader from) {
  Result<kv::Transaction> transaction = read(from.getTransaction());
  if (!transaction.is_ok()) return transaction.status();
  return kv::Write{kv::SessionId(from.getSession()), from.getSequence(),
                   from.getAcknowledgedBelow(), std::move(transaction).value(), from.getSeal()};
}

Result<kv::TransactionResult> read(TransactionResult::Reader from) {
  try {
    return read_transaction_result(from);
  } catch (const kj::Exception& exception) {
    return malformed(exception);
  }
}

}  // namespace schema

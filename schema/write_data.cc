// Writes the data model as Cap'n Proto messages. read_data.cc is the way back.
#include <string_view>

#include "schema/codec.h"
#include "schema/name_text.h"

namespace schema {
namespace {

capnp::Data::Reader to_data(std::string_view bytes) {
  return capnp::Data::Reader(reinterpret_cast<const kj::byte*>(bytes.data()), bytes.size());
}
unsigned size32(std::size_t size) {
  CHECK(size < (std::size_t{1} << 29), "a list too long for Cap'n Proto");
  return static_cast<unsigned>(size);
}

void write_range(const kv::KeyRange& from, KeyRange::Builder to) {
  to.setBegin(to_data(from.begin));
  to.setEnd(to_data(from.end));
}

void write_item(const kv::KeyValue& from, KeyValue::Builder to) {
  to.setKey(to_data(from.key));
  to.setValue(to_data(from.value));
  to.setCreateRevision(from.create_revision.value);
  to.setModifyRevision(from.modify_revision.value);
  to.setVersion(from.version);
  to.setLease(from.lease.value);
  to.setTime(from.time.value);
}

void write_items(const std::vector<kv::KeyValue>& from, capnp::List<KeyValue>::Builder to) {
  for (unsigned i = 0; i < to.size(); ++i) write_item(from[i], to[i]);
}

void write_compare(const kv::Compare& from, Compare::Builder to) {
  to.setKey(to_data(from.key));
  to.setTarget(static_cast<std::uint8_t>(from.target));
  to.setResult(static_cast<std::uint8_t>(from.result));
  to.setNumber(from.number);
  to.setValue(to_data(from.value));
  to.setEnd(to_data(from.end));
}

void write_retention(const kv::Retention& from, RetainOperation::Builder to) {
  to.setRevisions(from.revisions);
  to.setAgeMs(from.age_ms);
}

void write_event(const kv::Event& from, Event::Builder to) {
  to.setSubIndex(from.sub_index);
  to.setDeleted(from.deleted);
  to.setCause(static_cast<std::uint8_t>(from.cause));
  to.setEndedLease(from.ended_lease.value);
  write_item(from.item, to.initItem());
}

void write_lease(const kv::Lease& from, Lease::Builder to) {
  to.setId(from.id.value);
  to.setTtlMs(from.ttl_ms);
  to.setAttached(from.attached);
  auto keys = to.initKeys(size32(from.keys.size()));
  for (unsigned i = 0; i < keys.size(); ++i) keys.set(i, to_data(from.keys[i]));
}

void write_permission(const kv::Permission& from, Permission::Builder to) {
  write_range(from.range, to.initRange());
  to.setRead(from.read);
  to.setWrite(from.write);
}

void write_users(const kv::UsersResult& from, UsersResult::Builder to) {
  to.setEnabled(from.enabled);
  to.setAll(from.all);
  to.setChanged(from.changed.value);
  to.setNext(from.next);
  auto users = to.initUsers(size32(from.users.size()));
  for (unsigned i = 0; i < users.size(); ++i) {
    users[i].setName(text_of_name(from.users[i].name));
    auto roles = users[i].initRoles(size32(from.users[i].roles.size()));
    for (unsigned j = 0; j < roles.size(); ++j) roles.set(j, text_of_name(from.users[i].roles[j]));
  }
  auto roles = to.initRoles(size32(from.roles.size()));
  for (unsigned i = 0; i < roles.size(); ++i) {
    const kv::Role& role = from.roles[i];
    roles[i].setName(text_of_name(role.name));
    roles[i].setRights(role.rights);
    auto permissions = roles[i].initPermissions(size32(role.permissions.size()));
    for (unsigned j = 0; j < permissions.size(); ++j)
      write_permission(role.permissions[j], permissions[j]);
  }
}

struct WriteOperation {
  Operation::Builder to;

  void operator()(const kv::RangeOperation& from) {
    auto range = to.initRange();
    write_range(from.range, range.initRange());
    range.setLimit(from.limit);
    range.setKeysOnly(from.keys_only);
    range.setCountOnly(from.count_only);
    range.setRevision(from.revision.value);
    range.setTime(from.time.value);
    range.setUncounted(from.uncounted);
  }
  void operator()(const kv::PutOperation& from) {
    auto put = to.initPut();
    put.setKey(to_data(from.key));
    put.setValue(to_data(from.value));
    put.setPrevious(from.previous);
    put.setLease(from.lease.value);
    put.setKeepValue(from.keep_value);
    put.setKeepLease(from.keep_lease);
  }
  void operator()(const kv::DeleteOperation& from) {
    auto erase = to.initDelete();
    write_range(from.range, erase.initRange());
    erase.setPrevious(from.previous);
  }
  void operator()(const kv::HistoryOperation& from) {
    auto history = to.initHistory();
    history.setKey(to_data(from.key));
    history.setBefore(from.before.value);
    history.setLimit(from.limit);
  }
  void operator()(const kv::CompactOperation& from) {
    to.initCompact().setRevision(from.revision.value);
  }
  void operator()(const kv::RetainOperation& from) {
    write_retention(from.retention, to.initRetain());
  }
  void operator()(const kv::GrantOperation& from) {
    auto grant = to.initGrant();
    grant.setLease(from.lease.value);
    grant.setTtlMs(from.ttl_ms);
    grant.setOfSession(from.of_session);
    grant.setHasNoOwner(from.has_no_owner);
  }
  void operator()(const kv::RevokeOperation& from) { to.initRevoke().setLease(from.lease.value); }
  void operator()(const kv::LeasesOperation& from) {
    if (!from.keys_after.empty()) {
      auto keys = to.initLeaseKeys();
      keys.setLease(from.lease.value);
      return keys.setAfter(to_data(from.keys_after));
    }
    auto leases = to.initLeases();
    leases.setLease(from.lease.value);
    leases.setAfter(from.after.value);
    leases.setLimit(from.limit);
    leases.setKeys(from.keys);
  }
  void operator()(const kv::Transaction& from) { write(from, to.initTransaction()); }
  void operator()(const kv::RightsOperation& from) {
    auto change = to.initRights();
    change.setKind(static_cast<std::uint8_t>(from.kind));
    change.setUser(from.user);
    change.setRole(from.role);
    change.setPassword(from.password);
    write_permission(from.permission, change.initPermission());
    change.setRights(from.rights);
  }
  void operator()(const kv::UsersOperation& from) {
    if (from.listed == kv::UsersOperation::Listed::kAll) return to.setUsers();
    auto page = to.initUsersPage();
    page.setListed(static_cast<std::uint8_t>(from.listed));
    page.setName(from.name);
    page.setNamesOnly(from.names_only);
    page.setSkip(from.skip);
  }
};

struct WriteResult {
  OperationResult::Builder to;

  void operator()(const kv::RangeResult& from) {
    auto range = to.initRange();
    write_items(from.items, range.initItems(size32(from.items.size())));
    range.setCount(from.count);
    range.setMore(from.more);
  }
  void operator()(const kv::PutResult& from) {
    auto put = to.initPut();
    put.setHasPrevious(from.previous.has_value());
    if (from.previous) write_item(*from.previous, put.initPrevious());
  }
  void operator()(const kv::DeleteResult& from) {
    auto erase = to.initDelete();
    erase.setDeleted(from.deleted);
    write_items(from.previous, erase.initPrevious(size32(from.previous.size())));
  }
  void operator()(const kv::HistoryResult& from) {
    auto history = to.initHistory();
    auto events = history.initEvents(size32(from.events.size()));
    for (unsigned i = 0; i < events.size(); ++i) write_event(from.events[i], events[i]);
    history.setMore(from.more);
  }
  void operator()(const kv::CompactResult&) { to.setCompact(); }
  void operator()(const kv::RetainResult& from) { write_retention(from.previous, to.initRetain()); }
  void operator()(const kv::GrantResult& from) { to.setGrant(from.lease.value); }
  void operator()(const kv::RevokeResult& from) { to.initRevoke().setDeleted(from.deleted); }
  void operator()(const kv::LeasesResult& from) {
    auto result = to.initLeases();
    auto leases = result.initLeases(size32(from.leases.size()));
    for (unsigned i = 0; i < leases.size(); ++i) write_lease(from.leases[i], leases[i]);
    result.setMore(from.more);
  }
  void operator()(const kv::TransactionResult& from) { write(from, to.initTransaction()); }
  void operator()(const kv::RightsResult&) { to.setRights(); }
  void operator()(const kv::UsersResult& from) { write_users(from, to.initUsers()); }
};

void write_operations(const std::vector<kv::Operation>& from, capnp::List<Operation>::Builder to) {
  for (unsigned i = 0; i < to.size(); ++i) std::visit(WriteOperation{to[i]}, from[i]);
}

}  // namespace

void write(const kv::KeyRange& from, KeyRange::Builder to) {
  write_range(from, to);
}

void write(const kv::KeyValue& from, KeyValue::Builder to) {
  write_item(from, to);
}

void write(const kv::Event& from, Event::Builder to) {
  write_event(from, to);
}

void write(const kv::Transaction& from, Transaction::Builder to) {
  auto compares = to.initCompares(size32(from.compares.size()));
  for (unsigned i = 0; i < compares.size(); ++i) write_compare(from.compares[i], compares[i]);
  write_operations(from.then, to.initThen(size32(from.then.size())));
  write_operations(from.otherwise, to.initOtherwise(size32(from.otherwise.size())));
  auto fences = to.initFences(size32(from.fences.size()));
  for (unsigned i = 0; i < fences.size(); ++i) {
    fences[i].setName(to_data(from.fences[i].name));
    fences[i].setToken(from.fences[i].token.value);
  }
}

void write(const kv::Write& from, Write::Builder to) {
  to.setSession(from.session.value);
  to.setSequence(from.sequence);
  to.setAcknowledgedBelow(from.acknowledged_below);
  write(from.transaction, to.initTransaction());
  to.setSeal(from.seal);
}

void write(const kv::TransactionResult& from, TransactionResult::Builder to) {
  to.setSucceeded(from.succeeded);
  to.setRevision(from.revision.value);
  auto results = to.initResults(size32(from.results.size()));
  for (unsigned i = 0; i < results.size(); ++i)
    std::visit(WriteResult{results[i]}, from.results[i]);
}

}  // namespace schema

// Makes a snapshot of etcd from one of Holdfast. etcd_rows.proto has its rows.
#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/clock.h"
#include "kv/rights_rows.h"
#include "net/password.h"
#include "server/offline/bolt.h"
#include "server/offline/conversions.h"
#include "server/offline/etcd_rows.pb.h"
#include "storage/state/memory_engine.h"

namespace server {
namespace {

using base::Code;
using base::Result;
using base::Status;

std::string etcd_place(std::uint64_t revision, std::uint64_t sub_index = 0) {
  return base::BigEndianWriter().u64(revision).u8('_').u64(sub_index).take();
}

/// Takes the rows of a snapshot in their order: keys, events by revision, leases, users.
class EtcdDatabase {
 public:
  explicit EtcdDatabase(OutputFile& file) : writer_(file) {}

  Status take(const kv::EngineRow& row) {
    if (row.space == kv::Space::kLatest) return take_key(row);
    if (row.space == kv::Space::kHistory) return take_event(row);
    if (row.space == kv::Space::kLeases) return take_lease(row);
    if (row.space == kv::Space::kMeta) rights_rows_.put(row.space, row.key, row.value);
    return Status::ok();
  }

  Result<ToEtcd> finish(const kv::Position& position) {
    made_.revision = position.revision;
    made_.next_revision = kv::revision_after(position, base::wall_ms());
    if (made_.keys != live_.size())
      return Status(Code::kCorrupt, "the snapshot lacks the value of a key");
    storage::MemoryEngine engine(std::make_shared<storage::MemoryStateDisk>());
    Status status = engine.commit(rights_rows_);
    const auto rights = status.is_ok() ? kv::load_rights(engine) : status;
    if (!rights) return rights.status();
    add_rights(rights.value());
    if (rights->enabled && std::ranges::count(made_.lost_passwords, kv::kRoot) > 0) {
      return Status(
          Code::kInvalidArgument,
          "etcd cannot check the password of `root`, which was set in Holdfast, so nobody could "
          "log in: run `holdfast auth disable` and save again; in etcd, run `etcdctl user passwd "
          "root` and `auth enable` before clients can connect");
    }
    for (const char* name : {"finishedCompactRev", "scheduledCompactRev"})
      small_["meta"][name] = etcd_place(made_.next_revision.value);
    status = writer_.end_bucket("key");
    for (const auto& [bucket, rows] : small_) {
      for (const auto& [key, value] : rows)
        if (status.is_ok()) status = writer_.add(key, value);
      if (status.is_ok()) status = writer_.end_bucket(bucket);
    }
    if (status.is_ok()) status = writer_.finish();
    if (!status.is_ok()) return status;
    return made_;
  }

 private:
  Status take_key(const kv::EngineRow& row) {
    const auto latest = kv::decode_latest(row.value);
    if (latest) live_.emplace_back(latest->metadata.modify_revision, latest->metadata.sub_index);
    return latest.status();
  }
  Status take_event(const kv::EngineRow& row) {
    if (!std::exchange(has_events_, true)) std::ranges::sort(live_);
    if (made_.keys == live_.size()) return Status::ok();
    const auto [revision, sub_index] = live_[made_.keys];
    if (row.key != kv::history_key(revision, sub_index)) return Status::ok();
    auto event = kv::decode_event(row.key, row.value);
    if (!event) return event.status();
    ++made_.keys;
    kv::KeyValue& item = event->item;
    etcd_rows::Change change;
    change.set_key(std::move(item.key));
    change.set_value(std::move(item.value));
    change.set_create_revision(static_cast<std::int64_t>(item.create_revision.value));
    change.set_mod_revision(static_cast<std::int64_t>(revision.value));
    change.set_version(static_cast<std::int64_t>(item.version));
    change.set_lease(static_cast<std::int64_t>(item.lease.value));
    return writer_.add(etcd_place(revision.value, sub_index), change.SerializeAsString());
  }
  Status take_lease(const kv::EngineRow& row) {
    const auto key = kv::decode_lease_key(row.key);
    if (!key || !key->key.empty()) return key.status();
    const auto lease = kv::decode_lease(key->lease, row.value);
    if (!lease) return lease.status();
    ++made_.leases;
    etcd_rows::Lease to;
    to.set_id(static_cast<std::int64_t>(lease->id.value));
    to.set_ttl_seconds(static_cast<std::int64_t>((lease->ttl_ms + 999) / 1000));
    small_["lease"][base::BigEndianWriter().u64(lease->id.value).take()] = to.SerializeAsString();
    return Status::ok();
  }
  void add_rights(const kv::Rights& rights) {
    made_.users = rights.users.size();
    made_.roles = rights.roles.size();
    small_["auth"] = {{"authEnabled", std::string(1, static_cast<char>(rights.enabled))},
                      {"authRevision", base::BigEndianWriter().u64(1).take()}};
    for (const auto& [name, user] : rights.users) add_user(user);
    for (const auto& [name, role] : rights.roles) add_role(role);
  }
  /// etcd searches its lists by halves.
  void add_user(kv::User user) {
    etcd_rows::User to;
    to.set_name(user.name);
    to.mutable_options()->set_no_password(user.password.empty());
    if (net::is_bcrypt(user.password)) {
      to.set_password(user.password);
    } else if (!user.password.empty()) {
      made_.lost_passwords.push_back(user.name);
    }
    std::ranges::sort(user.roles);
    for (const std::string& role : user.roles) to.add_roles(role);
    small_["authUsers"][user.name] = to.SerializeAsString();
  }
  void add_role(kv::Role role) {
    etcd_rows::Role to;
    to.set_name(role.name);
    if (role.rights != 0) made_.lost_rights.push_back(role.name);
    std::ranges::stable_sort(role.permissions, {},
                             [](const auto& each) { return each.range.begin; });
    for (const kv::Permission& each : role.permissions) {
      auto& permission = *to.add_permissions();
      permission.set_access(each.read && each.write ? 2 : each.write ? 1 : 0);
      permission.set_key(each.range.begin.empty() ? std::string(1, '\0') : each.range.begin);
      permission.set_range_end(each.range.end);
    }
    small_["authRoles"][role.name] = to.SerializeAsString();
  }

  BoltWriter writer_;
  ToEtcd made_;
  std::vector<std::pair<base::Revision, std::uint32_t>> live_;  // sorted from the first event on
  bool has_events_ = false;
  kv::EngineBatch rights_rows_;
  /// All other buckets. etcd expects each of them.
  std::map<std::string, std::map<std::string, std::string>> small_ = {
      {"alarm", {}}, {"authRoles", {}}, {"authUsers", {}},      {"cluster", {}},
      {"lease", {}}, {"members", {}},   {"members_removed", {}}};
};

}  // namespace

Result<ToEtcd> to_etcd(const std::string& in, const std::string& out, const Progress& progress) {
  const auto file = OutputFile::create(out);
  if (!file) return file.status();
  EtcdDatabase database(*file.value());
  const auto summary =
      visit_snapshot(in, progress, [&](const auto& row) { return database.take(row); });
  if (!summary) return summary.status();
  return database.finish(summary->header.position);
}

}  // namespace server

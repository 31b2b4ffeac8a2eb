// Makes a snapshot file from etcd's database. etcd_rows.proto has its rows.
#include <sys/stat.h>

#include <algorithm>
#include <utility>

#include "base/bytes.h"
#include "base/excerpt.h"
#include "net/password.h"
#include "server/offline/bolt.h"
#include "server/offline/conversions.h"
#include "server/offline/etcd_rows.pb.h"

namespace server {
namespace {

using base::Code;
using base::Result;
using base::Status;

/// Nothing that etcd has counted is so high, and restores can still add to it.
constexpr std::uint64_t kMaxEtcdRevision = std::uint64_t{1} << 62;
/// Stands for the entry that has made what etcd has no index for.
constexpr base::Index kFromEtcd(1);

Status damaged_row(const std::string& bucket) {
  return {Code::kCorrupt, "a row of the bucket `" + bucket +
                              "` is damaged: save the snapshot again, or take another member's"};
}

bool parse(std::string_view bytes, google::protobuf::MessageLite& message) {
  return bytes.size() <= INT32_MAX &&
         message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
}

/// A row without a key only marks a revision.
Result<kv::Event> event_of_row(std::string_view place, std::string_view value) {
  base::BigEndianReader in(place);
  const std::uint64_t revision = in.u64();
  in.require(in.u8() == '_');
  const std::uint64_t sub_index = in.u64();
  const std::string_view mark = in.rest();
  etcd_rows::Change row;
  if (!in.ok() || revision > kMaxEtcdRevision || sub_index > UINT32_MAX ||
      (!mark.empty() && mark != "t") || !parse(value, row))
    return damaged_row("key");
  kv::Event event{
      static_cast<std::uint32_t>(sub_index),
      !mark.empty(),
      {.key = std::move(*row.mutable_key()), .modify_revision = base::Revision(revision)}};
  if (event.deleted || event.item.key.empty()) return event;
  if (row.mod_revision() != static_cast<std::int64_t>(revision) || row.version() < 1 ||
      row.create_revision() < 1 || row.create_revision() > row.mod_revision())
    return damaged_row("key");
  event.item.value = std::move(*row.mutable_value());
  event.item.create_revision = base::Revision(static_cast<std::uint64_t>(row.create_revision()));
  event.item.version = static_cast<std::uint64_t>(row.version());
  event.item.lease = base::LeaseId(static_cast<std::uint64_t>(row.lease()));
  return event;
}

/// A later etcd may have rows whose meaning would be lost here without a word.
Status check_storage_version(std::string_view version) {
  for (const char* known : {"3.4.", "3.5.", "3.6.", "3.7."}) {
    if (version.starts_with(known)) return Status::ok();
  }
  return {Code::kCorrupt, "its storage version is '" + base::excerpt(version) +
                              "', and only those of etcd 3.4 to 3.7 can be read: use a newer "
                              "Holdfast, or `holdfast import etcd`"};
}

/// If the last changes were deletes, a compaction has left no row of their revision.
Status read_etcd_position(const BoltReader& database, kv::Position& position) {
  return database.scan("meta", [&](std::string_view key, std::string_view value) {
    if (key == "storageVersion") return check_storage_version(value);
    const bool is_index = key == "consistent_index";
    if (!is_index && !key.ends_with("CompactRev")) return Status::ok();
    base::BigEndianReader in(value);
    const std::uint64_t number = in.u64();
    if (!in.ok() || number > (is_index ? kv::kGenerationSpan / 2 : kMaxEtcdRevision))
      return damaged_row("meta");
    if (is_index) position.applied = std::max(position.applied, base::Index(number));
    if (!is_index) position.revision = std::max(position.revision, base::Revision(number));
    return Status::ok();
  });
}

Status read_etcd_leases(const BoltReader& database, StateBuilder& to) {
  return database.scan("lease", [&](std::string_view key, std::string_view value) {
    etcd_rows::Lease row;
    base::BigEndianReader in(key);
    const base::LeaseId id(in.u64());
    if (!in.at_end() || !parse(value, row) || !id ||
        id.value != static_cast<std::uint64_t>(row.id()))
      return damaged_row("lease");
    const auto seconds =
        static_cast<std::uint64_t>(std::clamp<std::int64_t>(row.ttl_seconds(), 0, INT32_MAX));
    to.add(kv::LeaseRow{.id = id, .ttl_ms = seconds * 1000, .granted = kFromEtcd}, false);
    return Status::ok();
  });
}

/// Makes users and roles by the operations that a client would send, so the same rules hold.
class EtcdRights {
 public:
  Result<kv::Rights> read(const BoltReader& database) {
    using namespace std::string_view_literals;
    Status status =
        database.scan("authRoles", [this](auto, auto value) { return add_role(value); });
    if (status.is_ok())
      status = database.scan("authUsers", [this](auto, auto value) { return add_user(value); });
    if (status.is_ok()) {
      status = database.scan("auth", [this](std::string_view key, std::string_view value) {
        if (key == "authEnabled" && value == "\1"sv) run({.kind = Kind::kEnable}, "authentication");
        return Status::ok();
      });
    }
    if (!status.is_ok()) return status;
    if (!refusals_.empty())
      return Status(Code::kTooLarge, base::excerpt(refusals_.substr(2), 4000));
    return std::move(rights_);
  }

  std::vector<std::string> void_permissions;  // as in FromEtcd

 private:
  using Kind = kv::RightsOperation::Kind;

  bool run(const kv::RightsOperation& operation, const std::string& subject) {
    Status status = kv::validate({.then = {operation}}, limits_);
    if (status.is_ok()) status = kv::change(rights_, operation, limits_, kFromEtcd);
    if (!status.is_ok()) refusals_ += "; " + subject + ": " + status.detail();
    return status.is_ok();
  }
  Status add_role(std::string_view value) {
    etcd_rows::Role row;
    if (!parse(value, row)) return damaged_row("authRoles");
    const std::string subject = "the role '" + base::excerpt(row.name()) + "'";
    if (!run({.kind = Kind::kAddRole, .role = row.name()}, subject)) return Status::ok();
    for (const auto& each : row.permissions()) {
      if (each.access() < 0 || each.access() > 2) return damaged_row("authRoles");
      // An empty key grants nothing in etcd. Here it would be the lowest key.
      if (each.key().empty()) {
        if (std::ranges::count(void_permissions, row.name()) == 0)
          void_permissions.push_back(row.name());
        continue;
      }
      // etcd keeps a range twice if it was granted twice with another one in between.
      kv::Permission granted{
          {each.key(), each.range_end()}, each.access() != 1, each.access() != 0};
      for (const kv::Permission& earlier : rights_.roles.at(row.name()).permissions) {
        granted.read |= earlier.range == granted.range && earlier.read;
        granted.write |= earlier.range == granted.range && earlier.write;
      }
      run({.kind = Kind::kGrantPermission, .role = row.name(), .permission = granted}, subject);
    }
    return Status::ok();
  }
  Status add_user(std::string_view value) {
    etcd_rows::User row;
    if (!parse(value, row)) return damaged_row("authUsers");
    const std::string subject = "the user '" + base::excerpt(row.name()) + "'";
    if (!run({.kind = Kind::kAddUser, .user = row.name()}, subject)) return Status::ok();
    for (const std::string& role : row.roles())
      run({.kind = Kind::kGrantRole, .user = row.name(), .role = role}, subject);
    if (row.options().no_password() || row.password().empty()) return Status::ok();
    if (!net::is_bcrypt(row.password()))
      refusals_ += "; " + subject + ": its password is no bcrypt hash with a cost of at most 14";
    rights_.users[row.name()].password = row.password();
    return Status::ok();
  }

  const kv::Limits limits_{};
  kv::Rights rights_;
  std::string refusals_;
};

Result<FromEtcd> convert(const BoltReader& database, storage::SnapshotFileHeader header,
                         const std::string& out, const Progress& progress) {
  if (!database.has_bucket("key") || !database.has_bucket("meta"))
    return Status(Code::kCorrupt, "this is a database of bbolt, but not one of etcd");
  kv::Position& position = header.position;
  if (Status status = read_etcd_position(database, position); !status.is_ok()) return status;
  EtcdRights reader;
  const auto rights = reader.read(database);
  if (!rights) return rights.status();
  auto opened = StateBuilder::open(out, kv::kMaxClusterVersion);
  if (!opened) return opened.status();
  StateBuilder& builder = *opened.value();
  builder.add(rights.value());
  Status status = read_etcd_leases(database, builder);
  if (!status.is_ok()) return status;
  status = database.scan("key", [&](std::string_view place, std::string_view value) {
    const auto event = event_of_row(place, value);
    if (!event) return event.status();
    progress("reading", database.scanned_bytes(), database.size_bytes());
    position.revision = std::max(position.revision, event->item.modify_revision);
    return event->item.key.empty() ? Status::ok() : builder.add(event.value());
  });
  if (!status.is_ok()) return status;
  auto built = builder.finish(std::move(header), progress);
  if (!built) return built.status();
  return FromEtcd{std::move(built).value(), rights->users.size(),
                  rights->roles.size(),     rights->enabled,
                  database.has_digest(),    std::move(reader.void_permissions)};
}

}  // namespace

Result<FromEtcd> from_etcd(const std::string& in, const std::string& out,
                           const Progress& progress) {
  const auto database = BoltReader::open(in, progress);
  if (!database) return database.status();
  struct stat facts = {};
  ::stat(in.c_str(), &facts);
  // No token gives this id, so the new cluster may have any.
  storage::SnapshotFileHeader header{
      base::ClusterId(1), base::MemberId(1), static_cast<std::uint64_t>(facts.st_mtime) * 1000, {}};
  header.position.applied = kFromEtcd;
  header.position.term = base::Term(1);
  header.position.retention = kv::kFirstRetention;
  auto converted = convert(database.value(), std::move(header), out, progress);
  if (converted.status().code() != Code::kCorrupt) return converted;
  return Status(Code::kCorrupt, in + ": " + converted.status().detail());
}

}  // namespace server

#include "kv/rights_rows.h"

#include <string>
#include <utility>

#include "base/bytes.h"

namespace kv {
namespace {

using base::BigEndianReader;
using base::BigEndianWriter;
using base::Code;
using base::Result;
using base::Status;

// The row `auth/` says whether rights are checked. The others are `auth/role/NAME` and
// `auth/user/NAME`.
constexpr std::string_view kRoles = "auth/role/", kUsers = "auth/user/", kEnd = "auth0";

std::string encode(const Rights& rights) {
  return BigEndianWriter(10).u8(kRowFormat).u8(rights.enabled).u64(rights.changed.value).take();
}

std::string encode(const User& user) {
  BigEndianWriter to;
  to.u8(kRowFormat).sized(user.password).u64(user.password_set.value);
  to.u32(static_cast<std::uint32_t>(user.roles.size()));
  for (const std::string& role : user.roles) to.sized(role);
  to.u32(static_cast<std::uint32_t>(user.logins.size()));
  for (const Login& login : user.logins) to.sized(login.hash).u64(login.time.value);
  return to.take();
}

std::string encode(const Role& role) {
  BigEndianWriter to;
  to.u8(kRowFormat).u8(role.rights).u32(static_cast<std::uint32_t>(role.permissions.size()));
  for (const Permission& each : role.permissions) {
    to.sized(each.range.begin).sized(each.range.end);
    to.u8(static_cast<std::uint8_t>(each.read | each.write << 1));
  }
  return to.take();
}

User read_user(std::string name, BigEndianReader& from) {
  User user{.name = std::move(name)};
  user.password = from.sized();
  user.password_set = Index(from.u64());
  for (std::uint32_t n = from.u32(); n > 0 && from.ok(); --n) user.roles.emplace_back(from.sized());
  for (std::uint32_t n = from.u32(); n > 0 && from.ok(); --n) {
    Login login;
    login.hash = from.sized();
    login.time = HybridTime(from.u64());
    user.logins.push_back(std::move(login));
  }
  return user;
}

Role read_role(std::string name, BigEndianReader& from) {
  Role role{.name = std::move(name)};
  role.rights = from.u8();
  for (std::uint32_t n = from.u32(); n > 0 && from.ok(); --n) {
    Permission each;
    each.range.begin = from.sized();
    each.range.end = from.sized();
    const std::uint8_t allowed = from.u8();
    each.read = (allowed & 1) != 0;
    each.write = (allowed & 2) != 0;
    role.permissions.push_back(std::move(each));
  }
  return role;
}

Status read_row(std::string_view key, std::string_view row, Rights& to) {
  BigEndianReader from(row);
  const std::uint8_t format = from.u8();
  if (format > kRowFormat)
    return Status(Code::kNewerFormat,
                  "a row of a user or role has format " + std::to_string(format));
  if (key.starts_with(kUsers)) {
    std::string name(key.substr(kUsers.size()));
    to.users[name] = read_user(name, from);
  } else if (key.starts_with(kRoles)) {
    std::string name(key.substr(kRoles.size()));
    to.roles[name] = read_role(name, from);
  } else {
    to.enabled = from.u8() != 0;
    to.changed = Index(from.u64());
  }
  if (format == kRowFormat && from.at_end()) return Status::ok();
  return Status(Code::kCorrupt, "the row of a user or role");
}

template <class T>
void store(std::string_view prefix, const NameMap<T>& before, const NameMap<T>& after,
           Overlay& overlay) {
  auto old = before.begin();
  const auto remove_old = [&] {
    overlay.remove(Space::kMeta, std::string(prefix) + old->first);
    ++old;
  };
  for (const auto& entry : after) {
    while (old != before.end() && &*old != &entry && old->first < entry.first) remove_old();
    const bool was_there = old != before.end() && (&*old == &entry || old->first == entry.first);
    if (!was_there || (&*old != &entry && old->second != entry.second))
      overlay.put(Space::kMeta, std::string(prefix) + entry.first, encode(entry.second));
    if (was_there) ++old;
  }
  while (old != before.end()) remove_old();
}

}  // namespace

Result<Rights> load_rights(RowReader& rows) {
  Rights rights;
  Status read;
  const Status scanned =
      rows.scan(Space::kMeta, kRightsPrefix, kEnd, [&](std::string_view key, std::string_view row) {
        read = read_row(key, row, rights);
        return read.is_ok();
      });
  if (!scanned.is_ok()) return scanned;
  if (!read.is_ok()) return read;
  return rights;
}

void store_rights(const Rights& before, const Rights& after, Overlay& overlay) {
  store(kRoles, before.roles, after.roles, overlay);
  store(kUsers, before.users, after.users, overlay);
  overlay.put(Space::kMeta, std::string(kRightsPrefix), encode(after));
}

}  // namespace kv

#include "kv/rights.h"

#include <algorithm>
#include <set>
#include <utility>

#include "base/excerpt.h"
#include "base/wire_names.h"
#include "kv/leases.h"

namespace kv {
namespace {

using base::Code;
using base::Status;

constexpr std::size_t kShownBytes = 60;
/// While an entry is applied, all later ones wait. So one transaction is judged by at most so many
/// keys of leases. That is enough for one lease and every permission that a role can have.
constexpr std::size_t kMostLooks = 1000;

/// Null if nobody proves to be this user any more.
const User* find_user(const Rights& rights, const Author& author) {
  const auto at = rights.users.find(author.user);
  if (at == rights.users.end()) return nullptr;
  const User& user = at->second;
  return author.password_set && author.password_set != user.password_set ? nullptr : &user;
}

bool has_role(const User& user, std::string_view role) {
  return std::find(user.roles.begin(), user.roles.end(), role) != user.roles.end();
}

/// Judges one transaction or call of one user. Exists only while it is asked.
class Judge {
 public:
  Judge(const Rights& rights, const User& user, RowReader* rows)
      : rights_(rights), user_(user), rows_(rows) {}

  Status right(Right wanted) const {
    for (const std::string& name : user_.roles) {
      const auto role = rights_.roles.find(name);
      if (role != rights_.roles.end() && (role->second.rights & wanted) != 0) return Status::ok();
    }
    return denied(wanted == kFaults      ? "inject faults"
                  : wanted == kSnapshots ? "copy the whole state"
                                         : "administer the cluster");
  }

  Status keys(Access access, const KeyRange& range) const {
    // No key is empty, so the first possible one is a zero byte.
    const std::string begin(range.begin.empty() ? kToTheEnd : std::string_view(range.begin));
    const std::string end = reach(access, begin);
    if (range.end.empty() ? !end.empty() : end == kToTheEnd) return Status::ok();
    const bool covered = range.end != kToTheEnd && !end.empty() && end >= range.end;
    return covered && !range.end.empty() ? Status::ok() : denied(access, range);
  }

  Status operator()(const RangeOperation& one) const { return keys(Access::kRead, one.range); }
  Status operator()(const PutOperation& one) {
    const KeyRange key{one.key, ""};
    Status status = keys(Access::kWrite, key);
    if (status.is_ok() && one.previous) status = keys(Access::kRead, key);
    return status.is_ok() && one.lease ? own_lease(one.lease) : status;
  }
  Status operator()(const DeleteOperation& one) const {
    const Status status = keys(Access::kWrite, one.range);
    return status.is_ok() && one.previous ? keys(Access::kRead, one.range) : status;
  }
  Status operator()(const HistoryOperation& one) const {
    return keys(Access::kRead, {one.key, ""});
  }
  Status operator()(const CompactOperation&) const { return right(kAdministration); }
  Status operator()(const RetainOperation&) const { return right(kAdministration); }
  Status operator()(const GrantOperation&) const { return Status::ok(); }
  Status operator()(const RevokeOperation& one) { return keys_of(one.lease, Access::kWrite); }
  Status operator()(const LeasesOperation& one) {
    if (one.as_writer) return keys_of(one.lease, Access::kWrite);
    if (!one.keys) return Status::ok();
    if (one.lease) return keys_of(one.lease, Access::kRead);
    return keys(Access::kRead, {"", std::string(kToTheEnd)});
  }
  /// Whoever may change users and roles can give himself every right. So only `root` may.
  Status operator()(const RightsOperation&) const {
    return has_role(user_, kRoot) ? Status::ok() : denied("change users and roles: ask 'root'");
  }
  Status operator()(const UsersOperation&) const { return Status::ok(); }  // it leaves out the rest
  Status operator()(const Transaction& one) {
    for (const Fence& fence : one.fences) {
      if (Status status = keys(Access::kRead, {fence.name, ""}); !status.is_ok()) return status;
    }
    for (const Compare& each : one.compares) {
      if (Status status = keys(Access::kRead, {each.key, each.end}); !status.is_ok()) return status;
    }
    for (const auto* list : {&one.then, &one.otherwise}) {
      for (const Operation& each : *list) {
        if (Status status = std::visit(*this, each); !status.is_ok()) return status;
      }
    }
    return Status::ok();
  }

 private:
  /// The user may access all keys from `from` up to the one that this returns. Empty: not even
  /// `from`; kToTheEnd: all that follow.
  std::string reach(Access access, const std::string& from) const {
    std::string at = from, reached;
    for (bool further = true; further;) {
      further = false;
      for (const std::string& name : user_.roles) {
        const auto role = rights_.roles.find(name);
        if (role == rights_.roles.end()) continue;
        for (const Permission& each : role->second.permissions) {
          const bool allows = access == Access::kRead ? each.read : each.write;
          if (!allows || !contains(each.range, at)) continue;
          if (each.range.end == kToTheEnd) return std::string(kToTheEnd);
          at = reached = each.range.end.empty() ? at + '\0' : each.range.end;
          further = true;
        }
      }
    }
    return reached;
  }

  /// Who has granted the lease. Empty: somebody without a name; or there is no such lease, which
  /// the operation itself refuses.
  base::Result<std::string> owner_of(LeaseId lease) const {
    const auto found = find_lease(lease, *rows_);
    if (!found.is_ok()) return found.status();
    return found.value() ? found.value()->user : "";
  }
  Status not_own(LeaseId lease) const {
    return denied("use lease " + base::to_hex(lease.value) + ", which another user has granted");
  }

  /// Whether the user may put keys with the lease. Otherwise somebody could attach a key to a lease
  /// of others, who could not end it any more. Or they would delete that key without knowing of it.
  Status own_lease(LeaseId lease) {
    if (rows_ == nullptr) return Status::ok();
    const auto owner = owner_of(lease);
    if (!owner.is_ok()) return owner.status();
    // Of leases from before rights were checked, nobody knows whose they are.
    if (owner->empty()) return keys_of(lease, Access::kWrite);
    return owner.value() == user_.name ? Status::ok() : not_own(lease);
  }

  /// Whoever ends an empty lease keeps its owner from using it.
  Status empty_lease(LeaseId lease) const {
    const auto owner = owner_of(lease);
    if (!owner.is_ok()) return owner.status();
    const bool own = owner->empty() || owner.value() == user_.name;
    return own ? Status::ok() : not_own(lease);
  }

  /// Checks each key of the lease. It looks only at the first key behind each range that the user
  /// may access, so a lease with many keys takes no longer. Many puts with one lease need one
  /// check.
  Status keys_of(LeaseId lease, Access access) {
    if (access == Access::kWrite && writable_.contains(lease)) return Status::ok();
    std::string from;
    while (rows_ != nullptr) {
      if (++looks_ > kMostLooks)
        return {Code::kTooLarge, "the keys of these leases lie in more than " +
                                     std::to_string(kMostLooks) + " ranges that the user may " +
                                     (access == Access::kRead ? "read" : "write")};
      std::string next;
      const Status scanned = scan_attached(
          lease, *rows_,
          [&](std::string_view key) {
            next = key;
            return false;
          },
          from);
      if (!scanned.is_ok()) return scanned;
      if (next.empty() && from.empty() && access == Access::kWrite) {
        if (Status status = empty_lease(lease); !status.is_ok()) return status;
      }
      if (next.empty()) break;
      from = reach(access, next);
      // The name of the key is nothing for somebody who may not use it.
      if (from.empty())
        return denied(access == Access::kRead ? "read all keys of this lease"
                                              : "write all keys of this lease");
      if (from == kToTheEnd) break;
    }
    if (access == Access::kWrite) writable_.insert(lease);
    return Status::ok();
  }

  Status denied(const std::string& what) const {
    return Status(Code::kPermissionDenied, "'" + user_.name + "' may not " + what);
  }
  Status denied(Access access, const KeyRange& range) const {
    return denied((access == Access::kRead ? "read '" : "write '") +
                  base::excerpt(range.begin, kShownBytes) +
                  (range.end.empty() ? "'" : "' and the keys after it"));
  }

  const Rights& rights_;
  const User& user_;
  RowReader* const rows_;
  std::set<LeaseId> writable_;  // leases that the user may end
  std::size_t looks_ = 0;       // at keys of leases
};

/// Finds out who it is, and lets `ask` decide, unless the answer is clear.
template <class Ask>
Status decide(const Rights& rights, const Author& author, RowReader* rows, Ask ask) {
  if (!rights.enabled || author.own) return Status::ok();
  const User* user = find_user(rights, author);
  if (user == nullptr) {
    return Status(Code::kUnauthenticated, author.user.empty() ? "the request names no user"
                                                              : "'" + author.user +
                                                                    "' is no user any more, or has "
                                                                    "another password");
  }
  if (has_role(*user, kRoot)) return Status::ok();
  Judge judge(rights, *user, rows);
  return ask(judge);
}

Status refuse(const char* why, const std::string& name = "") {
  return Status(Code::kInvalidArgument, name.empty() ? why : std::string(why) + ": " + name);
}

/// Names stand in log lines.
bool is_printable(const std::string& name) {
  return std::all_of(name.begin(), name.end(),
                     [](char c) { return static_cast<unsigned char>(c) >= 0x20 && c != 0x7f; });
}

Status grant(Role& role, const RightsOperation& operation) {
  role.rights |= operation.rights;
  const Permission& granted = operation.permission;
  if (operation.rights != 0) return Status::ok();
  if (!granted.read && !granted.write) return refuse(base::tag::kNoPermissionGiven);
  for (Permission& each : role.permissions) {
    if (each.range != granted.range) continue;
    each = granted;
    return Status::ok();
  }
  constexpr std::size_t kMost = 1000;
  if (role.permissions.size() >= kMost)
    return Status(Code::kTooLarge, "a role has at most 1000 permissions");
  role.permissions.push_back(granted);
  return Status::ok();
}

Status revoke(Role& role, const RightsOperation& operation) {
  const std::uint8_t had = role.rights;
  role.rights &= static_cast<std::uint8_t>(~operation.rights);
  const auto gone = std::erase_if(role.permissions, [&](const Permission& each) {
    return operation.rights == 0 && each.range == operation.permission.range;
  });
  if (gone > 0 || had != role.rights) return Status::ok();
  return refuse(base::tag::kPermissionNotGranted, role.name);
}

using Kind = RightsOperation::Kind;

Status change_role(Rights& rights, const RightsOperation& operation, const Limits& limits) {
  const std::string& name = operation.role;
  const bool exists = rights.roles.contains(name);
  if (operation.kind == Kind::kAddRole) {
    if (name.empty()) return refuse(base::tag::kEmptyRoleName);
    if (!is_printable(name)) return refuse("the name of a role has a control character");
    if (exists) return refuse(base::tag::kRoleExists, name);
    if (rights.roles.size() >= limits.users) return {Code::kTooLarge, "there are too many roles"};
    rights.roles[name].name = name;
    return Status::ok();
  }
  if (!exists) return refuse(base::tag::kNoSuchRole, name);
  if (operation.kind == Kind::kGrantPermission) return grant(rights.roles[name], operation);
  if (operation.kind == Kind::kRevokePermission) return revoke(rights.roles[name], operation);
  if (rights.enabled && name == kRoot) return refuse(base::tag::kRootMustStay);
  rights.roles.erase(name);
  std::vector<std::string> holders;
  for (const auto& [holder, user] : rights.users) {
    if (has_role(user, name)) holders.push_back(holder);
  }
  for (const std::string& holder : holders) std::erase(rights.users[holder].roles, name);
  return Status::ok();
}

Status add_user(Rights& rights, const RightsOperation& operation, const Limits& limits,
                Index index) {
  const std::string& name = operation.user;
  if (name.empty()) return refuse(base::tag::kEmptyUserName);
  if (!is_printable(name)) return refuse("the name of a user has a control character");
  if (rights.users.contains(name)) return refuse(base::tag::kUserExists, name);
  if (rights.users.size() >= limits.users) return {Code::kTooLarge, "there are too many users"};
  rights.users[name] = {.name = name, .password = operation.password, .password_set = index};
  return Status::ok();
}

Status change_user(Rights& rights, const RightsOperation& operation, Index index) {
  if (!rights.users.contains(operation.user)) return refuse(base::tag::kNoSuchUser, operation.user);
  User& user = rights.users[operation.user];
  const bool keeps_root = rights.enabled && user.name == kRoot;
  const std::string& role = operation.role;
  switch (operation.kind) {
    case Kind::kDeleteUser:
      if (keeps_root) return refuse(base::tag::kRootMustStay);
      rights.users.erase(operation.user);
      return Status::ok();
    case Kind::kSetPassword:
      user.password = operation.password;
      user.password_set = index;
      user.logins.clear();
      return Status::ok();
    case Kind::kGrantRole:
      if (role != kRoot && !rights.roles.contains(role))
        return refuse(base::tag::kNoSuchRole, role);
      if (!has_role(user, role)) user.roles.push_back(role);
      std::sort(user.roles.begin(), user.roles.end());
      return Status::ok();
    default:
      if (keeps_root && role == kRoot) return refuse(base::tag::kRootMustStay);
      return std::erase(user.roles, role) > 0 ? Status::ok()
                                              : refuse(base::tag::kRoleNotGranted, role);
  }
}

Status enable(Rights& rights) {
  const auto root = rights.users.find(kRoot);
  if (root == rights.users.end()) return refuse(base::tag::kNoRootUser);
  if (!has_role(root->second, kRoot)) return refuse(base::tag::kRootLacksItsRole);
  rights.enabled = true;
  return Status::ok();
}

std::size_t bytes_of(const std::string& role) {
  return role.size();
}
std::size_t bytes_of(const Permission& permission) {
  return permission.range.begin.size() + permission.range.end.size();
}

/// Cuts a page from a list. A place in the list is a role of a user, a permission of a role, or a
/// user or role that is listed without any.
class Page {
 public:
  Page(const UsersOperation& operation, std::size_t page_bytes)
      : operation_(operation), page_bytes_(page_bytes) {}

  /// Adds what belongs to this page of `head` and its `parts`, which go into its `field`.
  template <class Entry, class Part>
  void add(Entry head, const std::vector<Part>& parts, std::vector<Part> Entry::*field,
           std::vector<Entry>& to) {
    if (!operation_.name.empty() && head.name != operation_.name) return;
    const std::size_t count = operation_.names_only ? 0 : parts.size();
    const std::uint64_t first = std::exchange(end_, end_ + std::max<std::size_t>(count, 1));
    std::uint64_t place = std::max(first, operation_.skip);
    if (place >= end_ || !has_room(place)) return;
    do {
      if (count == 0) break;
      const Part& part = parts[place - first];
      (head.*field).push_back(part);
      bytes_ += kItemBytes + bytes_of(part);
    } while (++place < end_ && has_room(place));
    bytes_ += kItemBytes + head.name.size();
    to.push_back(std::move(head));
  }
  std::uint64_t next() const { return next_; }

 private:
  bool has_room(std::uint64_t place) {
    if (next_ == 0 && bytes_ >= page_bytes_) next_ = place;
    return next_ == 0;
  }

  const UsersOperation& operation_;
  const std::size_t page_bytes_;
  std::size_t bytes_ = 0;
  std::uint64_t end_ = 0;   // of the places so far
  std::uint64_t next_ = 0;  // the first place that did not fit
};

}  // namespace

bool may_do_everything(const Rights& rights, const Author& author) {
  if (!rights.enabled || author.own) return true;
  const User* user = find_user(rights, author);
  return user != nullptr && has_role(*user, kRoot);
}

Status check(const Rights& rights, const Author& author) {
  return decide(rights, author, nullptr, [](const Judge&) { return Status::ok(); });
}
Status check(const Rights& rights, const Author& author, Right right) {
  return decide(rights, author, nullptr, [&](const Judge& judge) { return judge.right(right); });
}
Status check(const Rights& rights, const Author& author, Access access, const KeyRange& range) {
  return decide(rights, author, nullptr,
                [&](const Judge& judge) { return judge.keys(access, range); });
}
Status check(const Rights& rights, const Transaction& transaction, RowReader* rows) {
  return decide(rights, transaction.by, rows, [&](Judge& judge) { return judge(transaction); });
}

Status change(Rights& rights, const RightsOperation& operation, const Limits& limits, Index index) {
  rights.changed = index;
  switch (operation.kind) {
    case Kind::kEnable:
      return enable(rights);
    case Kind::kDisable:
      rights.enabled = false;
      return Status::ok();
    case Kind::kAddUser:
      return add_user(rights, operation, limits, index);
    case Kind::kDeleteUser:
    case Kind::kSetPassword:
    case Kind::kGrantRole:
    case Kind::kRevokeRole:
      return change_user(rights, operation, index);
    case Kind::kAddRole:
    case Kind::kDeleteRole:
    case Kind::kGrantPermission:
    case Kind::kRevokePermission:
      return change_role(rights, operation, limits);
  }
  return refuse("an unknown change of rights");
}

Status log_in(Rights& rights, const LogIn& login, const Limits& limits, HybridTime now) {
  const auto at = rights.users.find(login.user);
  if (at == rights.users.end() || at->second.password_set != login.password_set)
    return Status(Code::kUnauthenticated, "'" + login.user + "' has another password by now");
  std::vector<Login>& logins = rights.users[login.user].logins;
  std::erase_if(logins, [&](const Login& each) {
    return each.time.milliseconds() + kLoginLastsMs < now.milliseconds();
  });
  if (logins.size() >= limits.logins) logins.erase(logins.begin());
  logins.push_back({login.token_hash, now});
  return Status::ok();
}

std::optional<Author> find_login(const Rights& rights, std::string_view token_hash,
                                 HybridTime now) {
  for (const auto& [name, user] : rights.users) {
    for (const Login& each : user.logins) {
      if (each.hash != token_hash) continue;
      if (each.time.milliseconds() + kLoginLastsMs < now.milliseconds()) return std::nullopt;
      return Author{.user = name, .password_set = user.password_set};
    }
  }
  return std::nullopt;
}

UsersResult list_users(const Rights& rights, const Author& author, const UsersOperation& operation,
                       std::size_t page_bytes) {
  using Listed = UsersOperation::Listed;
  UsersResult listed;
  listed.enabled = rights.enabled;
  listed.changed = rights.changed;
  listed.all = check(rights, author, kAdministration).is_ok();
  const bool whole = operation.listed == Listed::kAll;
  const UsersOperation asked = whole ? UsersOperation() : operation;
  Page page(asked, whole ? SIZE_MAX : page_bytes);
  if (whole || asked.listed == Listed::kUsers) {
    for (const auto& [name, user] : rights.users) {
      if (listed.all || name == author.user)
        page.add(User{.name = name}, user.roles, &User::roles, listed.users);
    }
  }
  if (whole || asked.listed == Listed::kRoles) {
    const auto self = rights.users.find(author.user);
    for (const auto& [name, role] : rights.roles) {
      if (listed.all || (self != rights.users.end() && has_role(self->second, name)))
        page.add(Role{.name = name, .rights = role.rights}, role.permissions, &Role::permissions,
                 listed.roles);
    }
  }
  listed.next = page.next();
  return listed;
}

}  // namespace kv

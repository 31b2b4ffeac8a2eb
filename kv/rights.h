// Who may do what: users, their roles, and what a role allows. The state machine asks these
// functions at each entry and each read, so the state at that entry decides. The door asks them,
// too, so that what is refused in any case never reaches the log. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "base/status.h"
#include "kv/engine.h"
#include "kv/name_map.h"
#include "kv/types.h"

namespace kv {

/// The user that must exist before rights are checked, and the role that allows everything.
inline constexpr std::string_view kRoot = "root";
/// How long a token proves who somebody is, by the timestamps in the log.
inline constexpr std::uint64_t kLoginLastsMs = 24ULL * 3600 * 1000;

/// A copy shares each user and role with the original, until it is changed.
struct Rights {
  bool enabled = false;  // false: everybody may do everything
  Index changed{};       // the entry that has last changed anything here
  NameMap<User> users{};
  NameMap<Role> roles{};
  bool operator==(const Rights&) const = default;
};

/// Of a cluster in which everybody may do everything.
inline const Rights kNotChecked{};

enum class Access : std::uint8_t { kRead, kWrite };

// All checks return ok while rights are not checked, and for what a member does for itself.
// Otherwise: kUnauthenticated if the author is no user, or has another password by now;
// kPermissionDenied, naming what the user may not do.

/// Whether no check would refuse anything: rights are not checked, a member does it for itself, or
/// it is a user with the role `root`.
bool may_do_everything(const Rights& rights, const Author& author);

/// For calls that every user may make.
base::Status check(const Rights& rights, const Author& author);
base::Status check(const Rights& rights, const Author& author, Right right);
base::Status check(const Rights& rights, const Author& author, Access access,
                   const KeyRange& range);
/// Checks all that the transaction might do, whichever of its lists runs: a compare and a previous
/// value are reads, and who ends a lease writes its keys. Only the user who has granted a lease may
/// put keys with it, or end it while it has none. `rows`: the state, which knows the leases; null:
/// these are not checked. Other errors: kIo, kCorrupt; kTooLarge: the keys of these leases lie in
/// too many ranges.
base::Status check(const Rights& rights, const Transaction& transaction, RowReader* rows);

/// Carries out an operation of the entry `index`. Errors: kInvalidArgument; kTooLarge. The text
/// begins with the one that etcd has for this case, up to a colon.
base::Status change(Rights& rights, const RightsOperation& operation, const Limits& limits,
                    Index index);
/// Errors: kUnauthenticated.
base::Status log_in(Rights& rights, const LogIn& login, const Limits& limits, HybridTime now);
/// Who has the token with this hash. `now`: the timestamp of the newest entry.
std::optional<Author> find_login(const Rights& rights, std::string_view token_hash, HybridTime now);
/// What `author` may know of users and roles. A page ends once it has `page_bytes`.
UsersResult list_users(const Rights& rights, const Author& author,
                       const UsersOperation& operation = {}, std::size_t page_bytes = SIZE_MAX);

}  // namespace kv

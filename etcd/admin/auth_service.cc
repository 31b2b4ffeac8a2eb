// etcd's service Auth: users, roles, and tokens. The members decide, and this translates. etcd's
// clients compare the texts of errors literally.
#include <algorithm>
#include <array>
#include <tuple>
#include <utility>

#include "base/wire_names.h"
#include "etcd/backend/backend.h"
#include "etcd/backend/read_pages.h"
#include "etcd/backend/translate.h"

namespace etcd {
namespace {

using client::Outcome;
using Listed = kv::UsersOperation::Listed;
using RightsKind = kv::RightsOperation::Kind;

/// What the members refuse, by its tag.
GrpcStatus refusal_of(const Backend& backend, const base::Status& status) {
  static const std::array kKnown = {
      GrpcStatus{kFailedPrecondition, base::tag::kNoRootUser},
      GrpcStatus{kFailedPrecondition, base::tag::kRootLacksItsRole},
      GrpcStatus{kFailedPrecondition, base::tag::kUserExists},
      GrpcStatus{kInvalidArgument, base::tag::kEmptyUserName},
      GrpcStatus{kFailedPrecondition, base::tag::kNoSuchUser},
      GrpcStatus{kFailedPrecondition, base::tag::kRoleExists},
      GrpcStatus{kFailedPrecondition, base::tag::kNoSuchRole},
      GrpcStatus{kInvalidArgument, base::tag::kEmptyRoleName},
      GrpcStatus{kInvalidArgument, base::tag::kNoPermissionGiven},
      GrpcStatus{kFailedPrecondition, base::tag::kRoleNotGranted},
      GrpcStatus{kFailedPrecondition, base::tag::kPermissionNotGranted},
      GrpcStatus{kInvalidArgument, base::tag::kRootMustStay}};
  if (status.code() == base::Code::kInvalidArgument) {
    for (const GrpcStatus& each : kKnown)
      if (status.detail().find(each.text) != std::string::npos)
        return {each.code, "etcdserver: " + each.text};
  }
  return backend.say(status);
}

template <class Response>
kj::Promise<Answer> change_rights(Backend& backend, kv::RightsOperation operation) {
  kv::Transaction transaction;
  transaction.then.emplace_back(std::move(operation));
  return backend.store->write(std::move(transaction)).then([&backend](Outcome&& outcome) {
    const GrpcStatus status = backend.judge(outcome);
    if (!status.is_ok()) return Answer{refusal_of(backend, outcome.status), nullptr};
    return answer_at<Response>(backend, outcome.result.revision).first;
  });
}

/// The same, for an operation with a password.
template <class Response>
kj::Promise<Answer> change_with(Backend& backend, kv::RightsOperation operation,
                                const std::string& password) {
  return backend.store->hash_password(password).then(
      [&backend, operation = std::move(operation)](Outcome&& hashed) mutable {
        if (!hashed.status.is_ok()) return refuse(refusal_of(backend, hashed.status));
        operation.password = hashed.secret;
        return change_rights<Response>(backend, std::move(operation));
      });
}

/// Answers with what `describe` makes of the users and roles. Its status may refuse the call.
template <class Response, class Describe>
kj::Promise<Answer> show(Backend& backend, kv::UsersOperation asked, Describe describe) {
  return read_pages(backend, kv::UsersPages(std::move(asked)))
      .then([&backend, describe = std::move(describe)](Outcome&& outcome) {
        GrpcStatus status = backend.judge(outcome);
        if (!status.is_ok()) return Answer{std::move(status), nullptr};
        auto [answer, response] = answer_at<Response>(backend, outcome.result.revision);
        status = describe(std::get<kv::UsersResult>(outcome.result.results.at(0)), *response);
        return status.is_ok() ? std::move(answer) : Answer{std::move(status), nullptr};
      });
}

const GrpcStatus kDenied{kPermissionDenied, "etcdserver: permission denied"};

/// etcd's hashes are bcrypt, and the members check only scrypt.
kj::Promise<Answer> refuse_hashed_password() {
  return refuse(
      {kUnimplemented, "holdfast: hashedPassword is not supported: send password instead"});
}

// ---- Whether rights are checked ----

kj::Promise<Answer> enable(Backend& backend, std::unique_ptr<rpc::AuthEnableRequest>) {
  return change_rights<rpc::AuthEnableResponse>(backend, {.kind = RightsKind::kEnable});
}
kj::Promise<Answer> disable(Backend& backend, std::unique_ptr<rpc::AuthDisableRequest>) {
  return change_rights<rpc::AuthDisableResponse>(backend, {.kind = RightsKind::kDisable});
}
/// As in etcd, this needs no user. Whoever is refused knows by that that rights are checked.
kj::Promise<Answer> auth_status(Backend& backend, std::unique_ptr<rpc::AuthStatusRequest>) {
  if (backend.login.is_nobody() && backend.checks_rights()) {
    auto [answer, response] = answer_at<rpc::AuthStatusResponse>(backend, backend.now());
    response->set_enabled(true);
    return std::move(answer);
  }
  return show<rpc::AuthStatusResponse>(
      backend, {Listed::kNothing}, [](const kv::UsersResult& known, rpc::AuthStatusResponse& to) {
        to.set_enabled(known.enabled);
        to.set_authrevision(known.changed.value);
        return GrpcStatus();
      });
}

/// Whether the cluster checks rights. Right after `auth enable` this member may not have heard of
/// it. Then it would not look at tokens either, so this waits for it, at most `looks` times.
kj::Promise<GrpcStatus> is_enabled(Backend& backend, int looks) {
  constexpr std::uint64_t kLookEveryMs = 20;
  if (backend.checks_rights()) return GrpcStatus();
  return backend.newest(Source::kLinearizable)
      .then([&backend, looks](Outcome&& outcome) -> kj::Promise<GrpcStatus> {
        if (outcome.status.is_ok())
          return GrpcStatus{kFailedPrecondition, "etcdserver: authentication is not enabled"};
        if (outcome.status.code() != base::Code::kUnauthenticated) return backend.judge(outcome);
        if (looks == 1) return grpc_status_of({base::Code::kTimeout, ""});
        return backend.port.loop.timer()
            .afterDelay(kLookEveryMs * kj::MILLISECONDS)
            .then([&backend, looks] { return is_enabled(backend, looks - 1); });
      });
}

kj::Promise<Answer> log_in(Backend& backend, const rpc::AuthenticateRequest& request) {
  return backend.store->log_in(request.name(), request.password())
      .then([&backend](Outcome&& outcome) {
        GrpcStatus status = backend.judge(outcome);
        if (outcome.status.code() == base::Code::kUnauthenticated)
          status = {kInvalidArgument,
                    "etcdserver: authentication failed, invalid user ID or password"};
        if (!status.is_ok()) return Answer{std::move(status), nullptr};
        auto [answer, response] = answer_at<rpc::AuthenticateResponse>(backend, backend.now());
        response->set_token(outcome.secret);
        return std::move(answer);
      });
}
kj::Promise<Answer> authenticate(Backend& backend,
                                 std::unique_ptr<rpc::AuthenticateRequest> request) {
  constexpr int kLooks = 250;
  return is_enabled(backend, kLooks)
      .then([&backend, request = std::move(request)](GrpcStatus&& enabled) {
        return enabled.is_ok() ? log_in(backend, *request) : refuse(std::move(enabled));
      });
}

// ---- Users ----

kj::Promise<Answer> user_add(Backend& backend, std::unique_ptr<rpc::AuthUserAddRequest> request) {
  if (!request->hashedpassword().empty()) return refuse_hashed_password();
  kv::RightsOperation added{.kind = RightsKind::kAddUser, .user = request->name()};
  if (request->options().no_password() || request->name().empty())
    return change_rights<rpc::AuthUserAddResponse>(backend, std::move(added));
  return change_with<rpc::AuthUserAddResponse>(backend, std::move(added), request->password());
}
kj::Promise<Answer> user_get(Backend& backend, std::unique_ptr<rpc::AuthUserGetRequest> request) {
  return show<rpc::AuthUserGetResponse>(
      backend, {Listed::kUsers, request->name()},
      [name = request->name()](const kv::UsersResult& known, auto& to) {
        for (const kv::User& user : known.users) {
          if (user.name != name) continue;
          for (const std::string& role : user.roles) to.add_roles(role);
          return GrpcStatus();
        }
        return known.all ? GrpcStatus{kFailedPrecondition, "etcdserver: user name not found"}
                         : kDenied;
      });
}
kj::Promise<Answer> user_list(Backend& backend, std::unique_ptr<rpc::AuthUserListRequest>) {
  return show<rpc::AuthUserListResponse>(backend, {Listed::kUsers, "", true},
                                         [](const kv::UsersResult& known, auto& to) {
                                           for (const kv::User& user : known.users)
                                             to.add_users(user.name);
                                           return known.all ? GrpcStatus() : kDenied;
                                         });
}
kj::Promise<Answer> user_delete(Backend& backend,
                                std::unique_ptr<rpc::AuthUserDeleteRequest> request) {
  return change_rights<rpc::AuthUserDeleteResponse>(
      backend, {.kind = RightsKind::kDeleteUser, .user = request->name()});
}
kj::Promise<Answer> change_password(Backend& backend,
                                    std::unique_ptr<rpc::AuthUserChangePasswordRequest> request) {
  if (!request->hashedpassword().empty()) return refuse_hashed_password();
  kv::RightsOperation changed{.kind = RightsKind::kSetPassword, .user = request->name()};
  // As in etcd, no password lets the user in then, not even the empty one.
  if (request->password().empty())
    return change_rights<rpc::AuthUserChangePasswordResponse>(backend, std::move(changed));
  return change_with<rpc::AuthUserChangePasswordResponse>(backend, std::move(changed),
                                                          request->password());
}
kj::Promise<Answer> grant_role(Backend& backend,
                               std::unique_ptr<rpc::AuthUserGrantRoleRequest> request) {
  return change_rights<rpc::AuthUserGrantRoleResponse>(
      backend, {.kind = RightsKind::kGrantRole, .user = request->user(), .role = request->role()});
}
kj::Promise<Answer> revoke_role(Backend& backend,
                                std::unique_ptr<rpc::AuthUserRevokeRoleRequest> request) {
  return change_rights<rpc::AuthUserRevokeRoleResponse>(
      backend, {.kind = RightsKind::kRevokeRole, .user = request->name(), .role = request->role()});
}

// ---- Roles ----

kj::Promise<Answer> role_add(Backend& backend, std::unique_ptr<rpc::AuthRoleAddRequest> request) {
  return change_rights<rpc::AuthRoleAddResponse>(
      backend, {.kind = RightsKind::kAddRole, .role = request->name()});
}
kj::Promise<Answer> role_get(Backend& backend, std::unique_ptr<rpc::AuthRoleGetRequest> request) {
  return show<rpc::AuthRoleGetResponse>(
      backend, {Listed::kRoles, request->role()},
      [name = request->role()](const kv::UsersResult& known, auto& to) {
        for (const kv::Role& role : known.roles) {
          if (role.name != name) continue;
          std::vector<kv::Permission> permissions = role.permissions;
          std::sort(permissions.begin(), permissions.end(), [](const auto& a, const auto& b) {
            return std::tie(a.range.begin, a.range.end) < std::tie(b.range.begin, b.range.end);
          });
          for (const kv::Permission& each : permissions) {
            rpc::Permission& permission = *to.add_perm();
            permission.set_permtype(each.read && each.write ? rpc::Permission::READWRITE
                                    : each.read             ? rpc::Permission::READ
                                                            : rpc::Permission::WRITE);
            permission.set_key(each.range.begin);
            permission.set_range_end(each.range.end);
          }
          return GrpcStatus();
        }
        if (name == "root" && known.all) {  // it is there without `role add`, and allows everything
          to.add_perm()->set_permtype(rpc::Permission::READWRITE);
          to.mutable_perm(0)->set_range_end(std::string(kv::kToTheEnd));
          return GrpcStatus();
        }
        return known.all ? GrpcStatus{kFailedPrecondition, "etcdserver: role name not found"}
                         : kDenied;
      });
}
kj::Promise<Answer> role_list(Backend& backend, std::unique_ptr<rpc::AuthRoleListRequest>) {
  return show<rpc::AuthRoleListResponse>(backend, {Listed::kRoles, "", true},
                                         [](const kv::UsersResult& known, auto& to) {
                                           for (const kv::Role& role : known.roles)
                                             to.add_roles(role.name);
                                           return known.all ? GrpcStatus() : kDenied;
                                         });
}
kj::Promise<Answer> role_delete(Backend& backend,
                                std::unique_ptr<rpc::AuthRoleDeleteRequest> request) {
  return change_rights<rpc::AuthRoleDeleteResponse>(
      backend, {.kind = RightsKind::kDeleteRole, .role = request->role()});
}
kj::Promise<Answer> grant_permission(Backend& backend,
                                     std::unique_ptr<rpc::AuthRoleGrantPermissionRequest> request) {
  kv::RightsOperation granted{.kind = RightsKind::kGrantPermission, .role = request->name()};
  const rpc::Permission& from = request->perm();
  if (!rpc::Permission::Type_IsValid(from.permtype()))
    return refuse({kInvalidArgument, "holdfast: permType must be READ, WRITE or READWRITE"});
  const bool has_end = !from.range_end().empty() && from.range_end() != kv::kToTheEnd;
  if (request->has_perm() && (from.key().empty() || (has_end && from.key() >= from.range_end())))
    return refuse({kInvalidArgument, "etcdserver: invalid auth management"});
  granted.permission = {.range = {from.key(), from.range_end()},
                        .read = request->has_perm() && from.permtype() != rpc::Permission::WRITE,
                        .write = request->has_perm() && from.permtype() != rpc::Permission::READ};
  return change_rights<rpc::AuthRoleGrantPermissionResponse>(backend, std::move(granted));
}
kj::Promise<Answer> revoke_permission(
    Backend& backend, std::unique_ptr<rpc::AuthRoleRevokePermissionRequest> request) {
  kv::RightsOperation revoked{.kind = RightsKind::kRevokePermission, .role = request->role()};
  revoked.permission.range = {request->key(), request->range_end()};
  return change_rights<rpc::AuthRoleRevokePermissionResponse>(backend, std::move(revoked));
}

}  // namespace

std::vector<Method> auth_methods() {
  return {method_of("Auth/AuthEnable", "/v3/auth/enable", enable),
          method_of("Auth/AuthDisable", "/v3/auth/disable", disable),
          method_of("Auth/AuthStatus", "/v3/auth/status", auth_status),
          method_of("Auth/Authenticate", "/v3/auth/authenticate", authenticate),
          method_of("Auth/UserAdd", "/v3/auth/user/add", user_add),
          method_of("Auth/UserGet", "/v3/auth/user/get", user_get),
          method_of("Auth/UserList", "/v3/auth/user/list", user_list),
          method_of("Auth/UserDelete", "/v3/auth/user/delete", user_delete),
          method_of("Auth/UserChangePassword", "/v3/auth/user/changepw", change_password),
          method_of("Auth/UserGrantRole", "/v3/auth/user/grant", grant_role),
          method_of("Auth/UserRevokeRole", "/v3/auth/user/revoke", revoke_role),
          method_of("Auth/RoleAdd", "/v3/auth/role/add", role_add),
          method_of("Auth/RoleGet", "/v3/auth/role/get", role_get),
          method_of("Auth/RoleList", "/v3/auth/role/list", role_list),
          method_of("Auth/RoleDelete", "/v3/auth/role/delete", role_delete),
          method_of("Auth/RoleGrantPermission", "/v3/auth/role/grant", grant_permission),
          method_of("Auth/RoleRevokePermission", "/v3/auth/role/revoke", revoke_permission)};
}

}  // namespace etcd

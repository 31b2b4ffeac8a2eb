// Who may do what: the rights in the state decide when an entry is applied and when a read begins.
#include "kv/rights.h"

#include <gtest/gtest.h>

#include "kv/state_machine.h"
#include "tests/kv/map_engine.h"

namespace kv {
namespace {

using base::Code;
using Kind = RightsOperation::Kind;

RightsOperation permission(Kind kind, const std::string& role, KeyRange range, bool read,
                           bool write) {
  return {.kind = kind, .role = role, .permission = {std::move(range), read, write}};
}

class RightsTest : public testing::Test {
 protected:
  RightsTest() { open(); }
  void open() {
    if (machine_ != nullptr) {
      ASSERT_TRUE(machine_->flush().is_ok());
    }
    machine_.reset();
    machine_ = StateMachine::open(std::make_unique<MapEngine>(disk_), limits_).value();
  }
  Reply apply(Command command) {
    AppliedEntry entry{.index = Index(++last_),
                       .term = Term(1),
                       .time = HybridTime((1000 + last_) << 16),
                       .hash = {last_},
                       .command = std::move(command),
                       .configuration = {}};
    return machine_->apply(std::vector{entry}, {}).value().at(0);
  }
  /// Writes in a session of the user.
  Reply write(const std::string& user, std::vector<Operation> then,
              std::vector<Compare> compares = {}) {
    const Author by{.user = user};
    if (!sessions_.contains(user)) {
      const Reply opened = apply(OpenSession{SessionId(100 + last_), by});
      if (opened.code != Code::kOk) return opened;
      sessions_[user] = opened.session;
    }
    Write write{sessions_[user], ++sequence_, 0, {}};
    write.transaction = {.compares = std::move(compares), .then = std::move(then), .by = by};
    return apply(write);
  }
  Code read(const std::string& user, Operation operation) {
    return machine_->read({.then = {std::move(operation)}, .by = {.user = user}}).status().code();
  }
  /// `alice` reads all of a/ and b/, writes the key a/w and what follows it, and has no other
  /// right. `carol` administers, and sees no key.
  void enable() {
    const Reply made =
        write("", {RightsOperation{.kind = Kind::kAddUser, .user = "root"},
                   RightsOperation{.kind = Kind::kGrantRole, .user = "root", .role = "root"},
                   RightsOperation{.kind = Kind::kAddUser, .user = "alice"},
                   RightsOperation{.kind = Kind::kAddUser, .user = "carol"},
                   RightsOperation{.kind = Kind::kAddRole, .role = "a"},
                   permission(Kind::kGrantPermission, "a", {"a/", "a0"}, true, false),
                   permission(Kind::kGrantPermission, "a", {"a0", "b0"}, true, false),
                   permission(Kind::kGrantPermission, "a", {"a/w", "a0"}, false, true),
                   RightsOperation{.kind = Kind::kAddRole, .role = "admin"},
                   RightsOperation{
                       .kind = Kind::kGrantPermission, .role = "admin", .rights = kAdministration},
                   RightsOperation{.kind = Kind::kGrantRole, .user = "alice", .role = "a"},
                   RightsOperation{.kind = Kind::kGrantRole, .user = "carol", .role = "admin"},
                   RightsOperation{.kind = Kind::kEnable}});
    ASSERT_EQ(made.code, Code::kOk) << made.detail;
  }

  Limits limits_;
  std::shared_ptr<MapDisk> disk_ = std::make_shared<MapDisk>();
  std::unique_ptr<StateMachine> machine_;
  std::map<std::string, SessionId> sessions_;
  std::uint64_t sequence_ = 0;
  std::uint64_t last_ = 0;
};

TEST_F(RightsTest, RootComesFirst) {
  EXPECT_EQ(write("", {PutOperation{"k", "v"}}).code, Code::kOk);
  const RightsOperation enable{.kind = Kind::kEnable};
  EXPECT_EQ(write("", {enable}).detail, "root user does not exist");
  write("", {RightsOperation{.kind = Kind::kAddUser, .user = "root"}});
  EXPECT_EQ(write("", {enable}).detail, "root user does not have root role");
  EXPECT_FALSE(machine_->rights()->enabled);
}

TEST_F(RightsTest, WhoIsUnknownDoesNothing) {
  write("", {PutOperation{"a/1", "v"}});
  enable();
  EXPECT_EQ(write("", {PutOperation{"a/1", "other"}}).code, Code::kUnauthenticated);
  EXPECT_EQ(apply(OpenSession{SessionId(9)}).code, Code::kUnauthenticated);
  EXPECT_EQ(read("", RangeOperation{{"a/1", ""}}), Code::kUnauthenticated);
  EXPECT_EQ(read("nobody", RangeOperation{{"a/1", ""}}), Code::kUnauthenticated);
  EXPECT_EQ(read("root", RangeOperation{{"a/1", ""}}), Code::kOk);
}

/// What alice may do, case by case. The ranges of her role touch each other, and are one for her.
TEST_F(RightsTest, EachOperationNeedsItsRight) {
  enable();
  const std::string all(kToTheEnd);
  write("root", {GrantOperation{LeaseId(7), 5000}, PutOperation{"z", "", false, LeaseId(7)}});
  const std::vector<std::pair<Operation, bool>> reads = {
      {RangeOperation{{"a/1", ""}}, true},
      {RangeOperation{{"a/", "b0"}}, true},
      {RangeOperation{{"a/", "b1"}}, false},
      {RangeOperation{{"c", ""}}, false},
      {RangeOperation{{"", all}}, false},
      {RangeOperation{{"a/", all}}, false},
      {HistoryOperation{"a/1"}, true},
      {HistoryOperation{"c"}, false},
      {LeasesOperation{}, true},
      {LeasesOperation{.keys = true}, false},
      {LeasesOperation{LeaseId(7), {}, 0, true}, false}};
  for (const auto& [operation, allowed] : reads) {
    EXPECT_EQ(read("alice", operation), allowed ? Code::kOk : Code::kPermissionDenied)
        << operation.index() << " " << (allowed ? "is allowed" : "is not allowed");
    EXPECT_EQ(read("root", operation), Code::kOk);
  }
  const std::vector<std::pair<Operation, bool>> writes = {
      {PutOperation{"a/w", ""}, true},
      {PutOperation{"a/1", ""}, false},
      {PutOperation{"a/w", "", true}, true},
      {PutOperation{"a/w", "", false, LeaseId(7)}, false},  // root could not be sure of its end
      {DeleteOperation{{"a/w", "a0"}}, true},
      {DeleteOperation{{"a/w", all}}, false},
      {GrantOperation{{}, 5000}, true},
      {RevokeOperation{LeaseId(7)}, false},
      {CompactOperation{Revision(2)}, false},
      {RetainOperation{}, false},
      {RightsOperation{.kind = Kind::kDisable}, false}};
  for (const auto& [operation, allowed] : writes) {
    EXPECT_EQ(write("alice", {operation}).code, allowed ? Code::kOk : Code::kPermissionDenied)
        << operation.index() << " " << (allowed ? "is allowed" : "is not allowed");
  }
  EXPECT_EQ(write("carol", {PutOperation{"a/w", ""}}).code, Code::kPermissionDenied);
  EXPECT_EQ(write("carol", {RetainOperation{}}).code, Code::kOk);
}

/// Otherwise whoever may write could find out any value, by comparing or by replacing it.
TEST_F(RightsTest, ComparesAndPreviousValuesAreReads) {
  enable();
  const Operation put = PutOperation{"a/w", "1"};
  EXPECT_EQ(write("alice", {put}, {{"a/1"}}).code, Code::kOk);
  EXPECT_EQ(write("alice", {put}, {{"c"}}).code, Code::kPermissionDenied);
  write("root", {permission(Kind::kRevokePermission, "a", {"a/", "a0"}, false, false)});
  EXPECT_EQ(write("alice", {put}).code, Code::kOk);
  EXPECT_EQ(write("alice", {PutOperation{"a/w", "1", true}}).code, Code::kPermissionDenied);
  EXPECT_EQ(write("alice", {DeleteOperation{{"a/w", ""}, true}}).code, Code::kPermissionDenied);
  const Transaction inner{.compares = {{"a/1"}}, .then = {put}};
  EXPECT_EQ(write("alice", {inner}).code, Code::kPermissionDenied);
}

/// Otherwise anybody could end the lease of a program that has not put its keys yet, or put a key
/// with it that its owner may not delete.
TEST_F(RightsTest, AnEmptyLeaseBelongsToWhoHasGrantedIt) {
  enable();
  write("root", {RightsOperation{.kind = Kind::kGrantRole, .user = "carol", .role = "a"}});
  ASSERT_EQ(write("alice", {GrantOperation{LeaseId(7), 5000}}).code, Code::kOk);
  for (int restarts = 0; restarts < 2; ++restarts) {
    EXPECT_EQ(write("carol", {RevokeOperation{LeaseId(7)}}).code, Code::kPermissionDenied);
    EXPECT_EQ(write("carol", {PutOperation{"a/w", "", false, LeaseId(7)}}).code,
              Code::kPermissionDenied);
    open();
  }
  EXPECT_EQ(write("alice", {PutOperation{"a/w", "", false, LeaseId(7)}}).code, Code::kOk);
  EXPECT_EQ(write("carol", {PutOperation{"a/x", "", false, LeaseId(7)}}).code,
            Code::kPermissionDenied)
      << "carol may write all of its keys, but alice would delete a/x unawares";
  ASSERT_EQ(write("root", {PutOperation{"z", "", false, LeaseId(7)}}).code, Code::kOk);
  EXPECT_EQ(write("alice", {PutOperation{"a/x", "", false, LeaseId(7)}}).code, Code::kOk)
      << "it is still the lease of alice";
  write("root", {DeleteOperation{{"z", ""}}});
  EXPECT_EQ(write("carol", {RevokeOperation{LeaseId(8)}}).code, Code::kLeaseNotFound);
  EXPECT_EQ(write("alice", {GrantOperation{LeaseId(8), 5000}, RevokeOperation{LeaseId(7)}}).code,
            Code::kOk);
  EXPECT_EQ(write("root", {RevokeOperation{LeaseId(8)}}).code, Code::kOk);
}

/// Each user finds as many leases free as anybody else has. Only `root` may take the last ones.
TEST_F(RightsTest, NobodyGetsAllLeases) {
  limits_.leases = 8;
  open();
  enable();
  const auto grants = [&](const std::string& user) {
    int granted = 0;
    while (granted < 100 && write(user, {GrantOperation{{}, 5000}}).code == Code::kOk) ++granted;
    return granted;
  };
  EXPECT_EQ(grants("alice"), 4);
  open();
  const Reply refused = write("alice", {GrantOperation{{}, 5000}});
  EXPECT_EQ(refused.code, Code::kTooLarge) << "after a restart";
  EXPECT_NE(refused.detail.find("'alice' has 4 leases"), std::string::npos) << refused.detail;
  EXPECT_EQ(grants("carol"), 2);
  EXPECT_EQ(grants("root"), 2);
}

/// Each key of this lease lies in a permission of its own, so each has to be looked at. The lease
/// belongs to nobody, since it was granted before rights were checked.
TEST_F(RightsTest, KeysOfALeaseAreCheckedWithinABound) {
  constexpr int kKeys = 1200;
  write("", {GrantOperation{LeaseId(7), 5000}});
  enable();
  for (int i = 0; i < kKeys; i += 60) {
    const std::string role = "r" + std::to_string(i / 600);
    if (i % 600 == 0) {
      write("root", {RightsOperation{.kind = Kind::kAddRole, .role = role},
                     RightsOperation{.kind = Kind::kGrantRole, .user = "alice", .role = role}});
    }
    std::vector<Operation> some;
    for (int j = i; j < i + 60; ++j) {
      const std::string key = "k" + std::to_string(j);
      some.emplace_back(permission(Kind::kGrantPermission, role, {key, ""}, false, true));
      some.emplace_back(PutOperation{key, "", false, LeaseId(7)});
    }
    ASSERT_EQ(write("root", some).code, Code::kOk);
  }
  EXPECT_EQ(write("alice", {RevokeOperation{LeaseId(7)}}).code, Code::kTooLarge);
  write("root", {DeleteOperation{{"k10", "k4"}}});
  std::vector<Operation> puts;  // they need one check
  for (int i = 0; i < 100; ++i)
    puts.emplace_back(PutOperation{"k1" + std::to_string(100 + i), "", false, LeaseId(7)});
  EXPECT_EQ(write("alice", puts).code, Code::kOk);
}

TEST_F(RightsTest, ASessionBelongsToItsUser) {
  enable();
  ASSERT_EQ(write("alice", {PutOperation{"a/w", "1"}}).code, Code::kOk);
  Write seal{sessions_["alice"], sequence_, 0, {}, true};
  seal.transaction.by.user = "root";
  EXPECT_EQ(apply(seal).code, Code::kUnknownSession);
  EXPECT_EQ(apply(CloseSession{sessions_["alice"], {.user = "root"}}).code, Code::kUnknownSession);
  open();
  EXPECT_EQ(apply(seal).code, Code::kUnknownSession) << "after a restart";
  seal.transaction.by.user = "alice";
  const Reply again = apply(seal);
  EXPECT_TRUE(again.code == Code::kOk && again.repeated);
}

/// A write that was allowed when it was sent may be refused when it is applied, and an outcome that
/// was allowed is told again afterwards.
TEST_F(RightsTest, TheStateAtTheEntryDecides) {
  enable();
  ASSERT_EQ(write("alice", {PutOperation{"a/w", "1"}}).code, Code::kOk);
  Write again{sessions_["alice"], sequence_, 0, {}};
  again.transaction = {.then = {PutOperation{"a/w", "1"}}, .by = {.user = "alice"}};
  write("root", {RightsOperation{.kind = Kind::kRevokeRole, .user = "alice", .role = "a"}});
  EXPECT_TRUE(apply(again).repeated);
  EXPECT_EQ(write("alice", {PutOperation{"a/w", "2"}}).code, Code::kPermissionDenied);
  write("root", {RightsOperation{.kind = Kind::kDeleteUser, .user = "alice"}});
  EXPECT_EQ(write("alice", {PutOperation{"a/w", "2"}}).code, Code::kUnauthenticated);
}

TEST_F(RightsTest, AnotherPasswordEndsWhatRestsOnTheOldOne) {
  enable();
  const Index first = machine_->rights()->users.at("alice").password_set;
  ASSERT_EQ(apply(LogIn{"alice", first, "hash"}).code, Code::kOk);
  const HybridTime now = machine_->position().time;
  const std::optional<Author> alice = find_login(*machine_->rights(), "hash", now);
  ASSERT_TRUE(alice.has_value());
  EXPECT_TRUE(check(*machine_->rights(), *alice).is_ok());
  const HybridTime later(now.value + ((kLoginLastsMs + 1) << 16));
  EXPECT_EQ(find_login(*machine_->rights(), "hash", later), std::nullopt);
  write("root",
        {RightsOperation{.kind = Kind::kSetPassword, .user = "alice", .password = "$scrypt$x"}});
  EXPECT_EQ(find_login(*machine_->rights(), "hash", now), std::nullopt);
  EXPECT_EQ(check(*machine_->rights(), *alice).code(), Code::kUnauthenticated);
  EXPECT_EQ(apply(LogIn{"alice", first, "hash"}).code, Code::kUnauthenticated);
}

TEST_F(RightsTest, TheLogHoldsNoPassword) {
  const Reply refused =
      write("", {RightsOperation{.kind = Kind::kAddUser, .user = "u", .password = "secret"}});
  EXPECT_EQ(refused.code, Code::kInvalidArgument);
  EXPECT_EQ(refused.detail.find("secret"), std::string::npos);
}

TEST_F(RightsTest, RootCannotLockItselfOut) {
  enable();
  for (const RightsOperation& each :
       {RightsOperation{.kind = Kind::kDeleteUser, .user = "root"},
        RightsOperation{.kind = Kind::kRevokeRole, .user = "root", .role = "root"}}) {
    EXPECT_EQ(write("root", {each}).detail, "invalid auth management");
  }
}

TEST_F(RightsTest, TheyAreStoredAndARefusalChangesNothing) {
  enable();
  apply(LogIn{"alice", machine_->rights()->users.at("alice").password_set, "hash"});
  write("root", {RightsOperation{.kind = Kind::kAddRole, .role = "gone"}});
  write("root", {RightsOperation{.kind = Kind::kDeleteRole, .role = "gone"}});
  const Rights before = *machine_->rights();
  EXPECT_EQ(write("root", {RightsOperation{.kind = Kind::kAddUser, .user = "dave"},
                           RightsOperation{.kind = Kind::kAddUser, .user = "alice"}})
                .detail,
            "user name already exists: alice");
  EXPECT_EQ(*machine_->rights(), before);
  open();
  EXPECT_EQ(*machine_->rights(), before);
}

TEST_F(RightsTest, ALoginCopiesOnlyItsUser) {
  enable();
  const std::shared_ptr<const Rights> before = machine_->rights();
  apply(LogIn{"alice", before->users.at("alice").password_set, "hash"});
  const Rights& after = *machine_->rights();
  EXPECT_EQ(after.users.at("alice").logins.size(), 1u);
  EXPECT_TRUE(before->users.at("alice").logins.empty()) << "other threads still read it";
  EXPECT_EQ(&after.users.at("carol"), &before->users.at("carol"));
  EXPECT_EQ(&after.roles.at("a"), &before->roles.at("a"));
}

TEST_F(RightsTest, APageShowsNoMoreThanTheWholeList) {
  using Listed = UsersOperation::Listed;
  enable();
  const auto page = [&](const UsersOperation& asked) {
    return list_users(*machine_->rights(), {.user = "alice"}, asked);
  };
  EXPECT_TRUE(page({Listed::kUsers, "carol"}).users.empty());
  EXPECT_TRUE(page({Listed::kRoles, "admin"}).roles.empty());
  EXPECT_EQ(page({Listed::kRoles}).roles, page({}).roles);
}

TEST_F(RightsTest, AUserSeesItselfAndAnAdministratorAll) {
  enable();
  const UsersResult own = list_users(*machine_->rights(), {.user = "alice"});
  ASSERT_EQ(own.users.size(), 1u);
  EXPECT_EQ(own.users[0].roles, std::vector<std::string>{"a"});
  EXPECT_EQ(own.roles.size(), 1u);
  EXPECT_EQ(list_users(*machine_->rights(), {.user = "carol"}).users.size(), 3u);
}

}  // namespace
}  // namespace kv

// Lists that are longer than one reply: the state machine cuts them, and pages.h joins them.
#include "kv/pages.h"

#include <functional>
#include <string>

#include "kv/size.h"
#include "tests/kv/machine_fixture.h"

namespace kv {
namespace {

using base::Code;

class PagesTest : public MachineFixture {
 protected:
  using Kind = RightsOperation::Kind;
  using Listed = UsersOperation::Listed;
  static constexpr std::size_t kPageBytes = 1000;
  static constexpr LeaseId kLease{7};

  PagesTest() {
    open({.range_bytes = kPageBytes});
    write({GrantOperation{kLease, 9000}});
    for (int i = 10; i < 40; ++i) {
      const std::string name = std::to_string(i);
      write({RightsOperation{.kind = Kind::kAddUser, .user = name},
             RightsOperation{.kind = Kind::kAddRole, .role = name},
             RightsOperation{.kind = Kind::kGrantRole, .user = "10", .role = name},
             RightsOperation{.kind = Kind::kGrantPermission,
                             .role = i < 12 ? "10" : "12",
                             .permission = {{name, ""}, true, false}},
             PutOperation{.key = name, .lease = kLease}, PutOperation{name + "/other", ""}});
    }
  }
  /// `between_` runs after each page.
  template <class Result, class Pages>
  Result all(Pages pages) {
    for (pages_ = 1;; ++pages_) {
      const Transaction asked = pages.next();
      TransactionResult result = machine_->read(asked).value();
      EXPECT_TRUE(size_bytes(result) < 2 * kPageBytes);
      status_ = {};
      if (pages.take(status_, result))
        return status_.is_ok() ? std::get<Result>(result.results.at(0)) : Result();
      between_();
    }
  }
  UsersResult users(const UsersOperation& asked) { return all<UsersResult>(UsersPages(asked)); }
  UsersResult whole() const { return list_users(*machine_->rights(), {}); }
  void add_role() {
    write({RightsOperation{.kind = Kind::kAddRole, .role = "0" + std::to_string(pages_)}});
  }

  std::function<void()> between_ = [] {};
  int pages_ = 0;
  base::Status status_;
};

TEST_F(PagesTest, TogetherTheyAreTheWholeList) {
  EXPECT_EQ(users({Listed::kUsers}).users, whole().users);
  EXPECT_GT(pages_, 4);
  EXPECT_EQ(users({Listed::kRoles}).roles, whole().roles);
  EXPECT_EQ(users({Listed::kUsers, "10"}).users, std::vector{whole().users.at(0)});
  EXPECT_EQ(users({Listed::kRoles, "12"}).roles, std::vector{whole().roles.at(2)});
  EXPECT_GT(pages_, 2) << "one role is longer than a page";
  const UsersResult names = users({Listed::kRoles, "", true});
  EXPECT_EQ(names.roles.size(), 30u);
  EXPECT_TRUE(names.roles.at(2).permissions.empty() && names.users.empty());
  EXPECT_EQ(users({Listed::kNothing}), (UsersResult{.all = true, .changed = whole().changed}));
}

TEST_F(PagesTest, AListOfRolesBeginsAgainAfterAChangeButNotForEver) {
  between_ = [&] {
    if (pages_ == 2) add_role();
  };
  const UsersResult listed = users({Listed::kRoles});
  EXPECT_EQ(listed.roles, whole().roles);
  between_ = [&] { add_role(); };
  users({Listed::kRoles});
  EXPECT_EQ(status_.code(), Code::kUnavailable);
}

TEST_F(PagesTest, OneTransactionHasOneListOfUsers) {
  const Transaction two{.then = {UsersOperation{Listed::kUsers}, UsersOperation{Listed::kRoles}}};
  EXPECT_EQ(machine_->read(two).status().code(), Code::kInvalidArgument);
}

TEST_F(PagesTest, AllKeysOfALease) {
  Lease expected{kLease, 9000, 30};
  for (int i = 10; i < 40; ++i) expected.keys.push_back(std::to_string(i));
  EXPECT_EQ(all<LeasesResult>(LeaseKeyPages(kLease)), LeasesResult{{expected}});
  EXPECT_EQ(pages_, 4);
}

TEST_F(PagesTest, ALeaseThatEndsMeanwhileIsNotListedInPart) {
  between_ = [&] { write({RevokeOperation{kLease}}); };
  EXPECT_EQ(all<LeasesResult>(LeaseKeyPages(kLease)), LeasesResult());
  EXPECT_TRUE(status_.is_ok());
}

}  // namespace
}  // namespace kv

// When a repeated login gets the same token again, or the same verdict.
#include "tests/server/managed_call.h"

namespace server {
namespace {

class ManagedLogin : public ManagedCall {
 protected:
  /// Logs in at the leader. Its rights have the login before the answer comes, its position not.
  ManagedLogin() {
    member_.leads = kSelf;
    member_.users->users["ada"].password = "#secret";
    const Asked first = log_in();
    serve(member_.take());  // for fresh rights
    member_.run_work();
    member_.users->users["ada"].logins.push_back({"#" + first.call->token, {}});
    RequestOutcome applied;
    applied.index = base::Index(13);
    member_.answer(member_.take(), std::move(applied));
    token_ = first.answers->at(0).secret;
  }
  Asked log_in() { return begin(LogInRequest{"ada", "secret"}); }

  std::string token_;
};

TEST_F(ManagedLogin, GetsTheSameTokenAgainBeforeThePositionIsPublished) {
  ASSERT_TRUE(token_.ends_with(".13")) << token_;
  const Asked again = log_in();
  ASSERT_EQ(again.code(), Code::kOk);
  EXPECT_EQ(again.answers->front().secret, token_);
  EXPECT_TRUE(member_.attempts.empty());
}

/// A password that was right before is known again quickly. Whoever guesses gets no such quick
/// answers: after some wrong passwords it is forgotten.
TEST_F(ManagedLogin, WrongPasswordsMakeTheRightOneForgotten) {
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(log_in().code(), Code::kOk);
    const Asked guess = begin(LogInRequest{"ada", std::to_string(i)});
    serve(member_.take());
    member_.run_work();
    EXPECT_EQ(guess.code(), Code::kUnauthenticated);
  }
  EXPECT_TRUE(log_in().waits());
}

TEST_F(ManagedLogin, DoesNotGetATokenAgainThatWasRevoked) {
  member_.users->users["ada"].logins.clear();
  EXPECT_TRUE(log_in().waits());
}

TEST_F(ManagedLogin, DoesNotGetATokenAgainThatHasExpired) {
  member_.state.time = base::HybridTime(kv::kLoginLastsMs + 1, 0);
  EXPECT_TRUE(log_in().waits());
}

TEST_F(ManagedLogin, AnswersThoseThatWaitWithTheSameNameAndPassword) {
  member_.users->users["ada"].logins.clear();
  const Asked first = log_in();
  serve(member_.take());
  member_.run_work();
  const Attempt entry = member_.take();
  std::vector<Asked> same(30);
  for (Asked& each : same) each = log_in();
  const Asked wrong = begin(LogInRequest{"ada", "guess"}),
              other = begin(LogInRequest{"bob", "secret"});
  EXPECT_TRUE(same[0].waits()) << "the token is not committed yet";
  member_.answer(entry, RequestOutcome());
  for (const Asked& each : same) {
    ASSERT_EQ(each.code(), Code::kOk);
    EXPECT_EQ(each.answers->front().secret, first.answers->at(0).secret);
  }
  EXPECT_TRUE(wrong.waits());
  EXPECT_TRUE(other.waits());
}

/// On a busy machine a login can time out during its hash, and so would each retry.
TEST_F(ManagedLogin, ARetryGetsTheVerdictOfALoginThatHasTimedOut) {
  member_.users->users["bob"].password = "#right";
  const std::tuple<std::string, std::string, Code> logins[] = {
      {"bob", "wrong", Code::kUnauthenticated},
      {"nobody", "right", Code::kUnauthenticated},
      {"bob", "right", Code::kOk}};
  for (const auto& [user, password, code] : logins) {
    SCOPED_TRACE(user + " " + password);
    const Asked first = begin(LogInRequest{user, password});
    serve(member_.take());
    ASSERT_EQ(member_.work.size(), 1u) << "another name or password needs its own hash";
    member_.pass(kTimeoutMs + 10);
    ASSERT_EQ(first.code(), Code::kTimeoutBeforeSend);
    const Asked retry = begin(LogInRequest{user, password});
    member_.run_work();
    serve(member_.take());
    ASSERT_TRUE(member_.work.empty()) << "it needs no second hash";
    if (code == Code::kOk) member_.answer(member_.take(), RequestOutcome());
    EXPECT_EQ(retry.code(), code);
  }
}

/// Whether a login needs a hash shows in its time, so that must not depend on who exists.
TEST_F(ManagedLogin, AVerdictIsOnlyForItsOwnNameAndPasswordAndExpires) {
  const auto needs_hash = [&](const std::string& user, const std::string& password) {
    const Asked asked = begin(LogInRequest{user, password});
    serve(member_.take());
    const bool hashes = !member_.work.empty();
    member_.run_work();
    EXPECT_EQ(asked.code(), Code::kUnauthenticated);
    return hashes;
  };
  const std::string zero(1, '\0');
  for (const std::string name : {"ada", "nobody"}) {
    EXPECT_TRUE(needs_hash(name + zero + "x", "y"));
    EXPECT_TRUE(needs_hash(name, "x" + zero + "y")) << name;
    EXPECT_TRUE(needs_hash(name + "x", zero + "y")) << name;
    EXPECT_FALSE(needs_hash(name, "x" + zero + "y")) << name;
    member_.pass(61'000);
    EXPECT_TRUE(needs_hash(name, "x" + zero + "y")) << name;
  }
}

TEST_F(ManagedLogin, NoVerdictOutlastsAChangeOfThePassword) {
  const auto try_password = [&](const char* password) {
    const Asked asked = begin(LogInRequest{"ada", password});
    serve(member_.take());
    member_.run_work();
    if (asked.waits()) member_.answer(member_.take(), RequestOutcome());
    return asked.code();
  };
  EXPECT_EQ(try_password("next"), Code::kUnauthenticated);
  member_.users->users["ada"] = {.password = "#next"};
  EXPECT_EQ(try_password("secret"), Code::kUnauthenticated);
  EXPECT_EQ(try_password("next"), Code::kOk);
}

}  // namespace
}  // namespace server

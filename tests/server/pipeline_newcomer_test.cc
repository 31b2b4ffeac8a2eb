// A member that is new or behind does not take its own rights for the cluster's.
#include <gtest/gtest.h>

#include "tests/server/hand_ports.h"

namespace server {
namespace {

class Newcomer : public ::testing::Test, public HandPorts {
 protected:
  void read(bool serializable) {
    told_.reset();
    pipeline->begin(std::make_shared<Call>(Call{
        .body = ReadRequest{.transaction = {}, .serializable = serializable},
        .caller = std::make_shared<server::Caller>(server::Caller{.certificate = {.serial = "1F"}}),
        .done = [this](server::Answer&& answer) { told_ = answer.status.code(); },
        .timeout_ms = 5000}));
    settle();
  }
  void answer_read(base::Code code = base::Code::kOk) {
    RequestOutcome outcome;
    outcome.status = code == base::Code::kOk ? base::Status() : base::Status(code, "");
    outcome.is_read = true;
    answer(take(), std::move(outcome));
  }

  std::optional<base::Code> told_;
};

TEST_F(Newcomer, ServesNoReadFromItsOwnStateBeforeItHasCaughtUp) {
  options.began_empty = true;
  leads = {};
  start();
  read(true);
  EXPECT_EQ(told_, base::Code::kNoLeader);
  EXPECT_TRUE(pipeline->rights_may_be_lost({}));
  leads = server::kOther;
  read(true);
  EXPECT_FALSE(attempts.front().serializable);
  answer_read();
  EXPECT_EQ(told_, base::Code::kOk);
  EXPECT_FALSE(pipeline->rights_may_be_lost({}));
}

TEST_F(Newcomer, CatchesUpWithoutAClientSoThatItServesInALaterOutage) {
  options.began_empty = true;
  start();
  pass(500);
  ASSERT_EQ(attempts.size(), 1u);
  answer_read(base::Code::kUnavailable);
  pass(500);
  answer_read();
  pass(500);
  EXPECT_TRUE(attempts.empty());
  leads = {};
  read(true);
  EXPECT_TRUE(take().serializable);
}

TEST_F(Newcomer, WithholdsAReadWhoseWaitHasBroughtTheRevocation) {
  start();
  read(false);
  revoked_serial = "1F";
  answer_read();
  EXPECT_EQ(told_, base::Code::kUnauthenticated);
  read(false);
  EXPECT_EQ(told_, base::Code::kUnauthenticated);
  EXPECT_TRUE(attempts.empty());
}

}  // namespace
}  // namespace server

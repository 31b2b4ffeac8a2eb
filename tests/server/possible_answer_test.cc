#include "server/door/possible_answer.h"

#include <gtest/gtest.h>

namespace server {
namespace {

Answer with_results(bool succeeded, std::vector<kv::OperationResult> results) {
  Answer answer;
  answer.result = {succeeded, base::Revision(7), std::move(results)};
  return answer;
}

const kv::Write kPutOfKey{.transaction = {.then = {kv::PutOperation{"key", "value"}}}};

TEST(PossibleAnswer, HasOneResultOfTheRightKindForEachOperation) {
  EXPECT_TRUE(is_possible_answer(kPutOfKey, with_results(true, {kv::PutResult()})));
  EXPECT_TRUE(is_possible_answer(kPutOfKey, with_results(true, {}))) << "they may be too large";
  EXPECT_FALSE(is_possible_answer(kPutOfKey, with_results(false, {})));
  EXPECT_FALSE(is_possible_answer(kPutOfKey, with_results(false, {kv::PutResult()})));
  EXPECT_FALSE(is_possible_answer(kPutOfKey, with_results(true, {kv::RangeResult()})));
  EXPECT_FALSE(
      is_possible_answer(kPutOfKey, with_results(true, {kv::PutResult(), kv::PutResult()})));
}

TEST(PossibleAnswer, FollowsTheBranchesOfNestedTransactions) {
  const kv::Transaction inner{.compares = {kv::Compare()}, .otherwise = {kv::RangeOperation()}};
  ReadRequest read;
  read.transaction.then = {inner};
  const auto answer = [](bool succeeded, std::vector<kv::OperationResult> results) {
    return with_results(true, {with_results(succeeded, std::move(results)).result});
  };
  EXPECT_TRUE(is_possible_answer(read, answer(true, {})));
  EXPECT_TRUE(is_possible_answer(read, answer(false, {kv::RangeResult()})));
  EXPECT_FALSE(is_possible_answer(read, answer(false, {})));
  EXPECT_FALSE(is_possible_answer(read, answer(true, {kv::RangeResult()})));
  EXPECT_FALSE(is_possible_answer(read, with_results(true, {})));
}

TEST(PossibleAnswer, NeverCallsARecordedWriteOneToSendAgain) {
  for (const base::Code code : {base::Code::kNoLeader, base::Code::kUnknownSession}) {
    Answer answer;
    answer.status = {code, ""};
    EXPECT_TRUE(is_possible_answer(kPutOfKey, answer));
    answer.recorded = true;
    EXPECT_FALSE(is_possible_answer(kPutOfKey, answer));
    answer.status = {base::Code::kFenced, ""};
    EXPECT_TRUE(is_possible_answer(kPutOfKey, answer));
  }
}

TEST(PossibleAnswer, NamesTheSessionThatItOpened) {
  Answer answer;
  EXPECT_FALSE(is_possible_answer(kv::OpenSession(), answer));
  answer.session = base::SessionId(9);
  EXPECT_TRUE(is_possible_answer(kv::OpenSession(), answer));
}

}  // namespace
}  // namespace server

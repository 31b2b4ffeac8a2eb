#include "cli/command/report.h"

#include <gtest/gtest.h>

#include <nlohmann/json.hpp>

namespace client::ctl {
namespace {

using nlohmann::json;

Outcome ended_with(base::Code code, const std::string& detail) {
  Outcome outcome;
  outcome.status = {code, detail};
  return outcome;
}

TEST(Report, AFailureSaysWhatToWhatAndWhatToDo) {
  Outcome unknown = ended_with(base::Code::kTimeout, "n1:7400");
  const std::string text = failure("put", unknown, Format::kSimple);
  EXPECT_NE(text.find("put"), std::string::npos);
  EXPECT_NE(text.find("n1:7400"), std::string::npos);
  EXPECT_NE(text.find("may or may not"), std::string::npos);
  const std::string move = failure("move-leader", unknown, Format::kSimple);
  EXPECT_EQ(move.find("may or may not"), std::string::npos) << move;
  EXPECT_NE(move.find("shows who leads now"), std::string::npos) << move;
  const json parsed = json::parse(failure("put", unknown, Format::kJson));
  EXPECT_EQ(parsed["error"]["code"], "timeout");
  EXPECT_EQ(parsed["error"]["applied"], "unknown");
  EXPECT_EQ(parsed["error"]["exit_code"], 5);
  EXPECT_FALSE(parsed["error"].contains("session")) << "it never had a session";
  const Outcome bytes = ended_with(base::Code::kInvalidArgument, "\xff\xfe");
  EXPECT_FALSE(json::parse(failure("put", bytes, Format::kJson), nullptr, false).is_discarded());

  unknown.session = base::SessionId(482);
  unknown.sequence = 1;
  const json named = json::parse(failure("put", unknown, Format::kJson));
  EXPECT_EQ(named["error"]["session"], 482) << "`holdfast resolve` needs it";
  EXPECT_EQ(named["error"]["sequence"], 1);
}

TEST(Report, OutputThatCannotBeWrittenDoesNotHideASuccess) {
  std::FILE* full = std::fopen("/dev/full", "w");
  ASSERT_NE(full, nullptr);
  testing::internal::CaptureStderr();
  EXPECT_EQ(print(full, "OK\n", kExitOk), kExitFailure);
  EXPECT_EQ(testing::internal::GetCapturedStderr(),
            "holdfast: the output cannot be written; the command itself succeeded\n");
  testing::internal::CaptureStderr();
  EXPECT_EQ(print(full, "FAILURE\n", kExitNotFound), kExitNotFound);
  EXPECT_EQ(testing::internal::GetCapturedStderr(), "holdfast: the output cannot be written\n");
  std::fclose(full);
}

TEST(Report, NamesTheCauseOnce) {
  using enum base::Code;
  const auto cause = [](base::Code code, const char* detail) {
    const std::string text = failure("put", ended_with(code, detail), Format::kSimple);
    return text.substr(0, text.find('\n')).substr(sizeof "holdfast: put:");
  };
  for (const auto& [code, detail] : {std::pair{kDiskFull, "a:1: the disk is nearly full"},
                                     {kTimeout, "it was not renewed in time"},
                                     {kNoLeader, "a:1: no leader is known"},
                                     {kNoLeader, "no quorum: only 1 of 3"},
                                     {kTimeoutBeforeSend, "not done within 5 ms"}})
    EXPECT_EQ(cause(code, detail), detail);
  EXPECT_EQ(cause(kNoLeader, "a:1: follower"), "no leader is known: a:1: follower");
  EXPECT_EQ(cause(kDiskFull, "a:1: "), "a:1: the disk is full");
}

}  // namespace
}  // namespace client::ctl

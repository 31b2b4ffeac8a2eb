// What every command line has in common: usage errors, help, global flags, and words after `--`.
#include "cli/command_line.h"

#include <gtest/gtest.h>

#include <cstdlib>

#include "cli/backup/server_program.h"
#include "tests/cli/parse.h"

namespace client::ctl {
namespace {

using Line = std::vector<const char*>;
using Lines = std::vector<Line>;
using Words = std::vector<std::string>;

class CommandLineTest : public testing::Test {
 protected:
  void SetUp() override { TearDown(); }
  void TearDown() override {
    for (const char* name : {"HOLDFAST_ENDPOINTS", "HOLDFAST_TIMEOUT", "HOLDFAST_WRITE_OUT",
                             "HOLDFAST_LOCK_TOKEN", "HOLDFAST_TIME_SCALE"})
      unsetenv(name);
  }
};

TEST_F(CommandLineTest, UsageErrorsExitWith2) {
  const Lines wrong = {{},
                       {"frobnicate"},
                       {"put"},
                       {"put", "a", "b", "c"},
                       {"get", "a", "--bogus"},
                       {"get", "a", "--consistency", "x"},
                       {"get", "a", "b", "--prefix"},
                       {"get", "a", "--timeout", "soon"},
                       {"get", "a", "-w", "xml"},
                       {"get", "a", "--endpoints", "nonsense"},
                       {"get", "a", "--limit", "many"},
                       {"get", "a", "--at-time", "then"},
                       {"get", "a", "--print-value-only", "--keys-only"},
                       {"get", "a", "--at-time", "-5m", "--rev", "3"},
                       {"get", "a", "--max-staleness", "1s"},
                       {"get", ""},
                       {"put", "", "v"},
                       {"put", "k", "v", "--lease", "nonsense"},
                       {"put", "k", "v", "--lease", "12345678901234567"},
                       {"del", ""},
                       {"history", ""},
                       {"compact"},
                       {"watch", "k", "z", "--prefix"},
                       {"watch", "k", "--filter", "x"},
                       {"lease", "revoke"},
                       {"lease", "revoke", "0"},
                       {"elect", "k"},
                       {"elect", "k", "--", "run"},
                       {"elect", "k", "-l", "--", "run"},
                       {"lock", "k", "-l", "--", "run"},
                       {"fence", "k", "--", "run"},
                       {"fence", "k", "--device", "d", "--pause", "0"},
                       {"fence", "k", "--device", "d", "--machine", ""},
                       {"del", "k", "--prefix", "--in-parts", "--prev-kv"},
                       {"completion", "fish"},
                       {"--bogus"},
                       {"put", "--hex", "\\x0", "v"},
                       {"member"},
                       {"member", "add", "n4"},
                       {"member", "remove"},
                       {"member", "remove", "n1", "--wait"},
                       {"member", "rename", "n1"},
                       {"move-leader"},
                       {"fault", "clear", "a", "b"},
                       {"fault", "hang-log-sync", "on"},
                       {"snapshot"},
                       {"snapshot", "save"},
                       {"bench", "scan"},
                       {"bench", "put", "--clients", "0"}};
  for (const Line& words : wrong) {
    const Parsed parsed = parse(words);
    std::string line;
    for (const char* word : words) line += std::string(word) + " ";
    EXPECT_EQ(parsed.verb, nullptr) << line;
    EXPECT_EQ(parsed.exit_code, kExitUsage) << line;
    EXPECT_TRUE(parsed.text.starts_with("holdfast: ")) << parsed.text;
  }
}

/// CLI11 takes -1 for the largest number that there is. As a token, that would shut everybody out.
TEST_F(CommandLineTest, ANumberIsNotNegative) {
  for (const Line& words : Lines{{"watch", "k", "--rev", "-1"},
                                 {"guard", "run", "--mark", "m", "--token", "-1", "--", "run"},
                                 {"compact", "--keep-revisions=-1"},
                                 {"get", "a", "--limit", "-1"}}) {
    const Parsed parsed = parse(words);
    EXPECT_EQ(parsed.exit_code, kExitUsage) << words[0];
    EXPECT_NE(parsed.text.find("-1 is negative"), std::string::npos) << words[0] << parsed.text;
  }
  setenv("HOLDFAST_LOCK_TOKEN", "-1", 1);
  EXPECT_EQ(parse({"guard", "write", "--mark", "m", "file"}).exit_code, kExitUsage);
}

/// A login takes a leader. With HOLDFAST_USER set, these commands failed when they were needed.
TEST_F(CommandLineTest, WhoAsksWhatIsWrongNeedNotLogIn) {
  const auto needs_user = [](const Line& words) {
    const Parsed parsed = parse(words);
    EXPECT_NE(parsed.verb, nullptr) << parsed.text;
    return parsed.verb != nullptr && parsed.verb->needs_user();
  };
  for (const Line& words : Lines{{"status"},
                                 {"health"},
                                 {"matrix"},
                                 {"why"},
                                 {"auth", "status"},
                                 {"completion", "bash"},
                                 {"guard", "show", "--mark", "m"},
                                 {"cert", "ca", "--cluster-token", "t"},
                                 {"cert", "client", "me"},
                                 {"snapshot", "status", "f"},
                                 {"recover", "--data-dir", "d"}})
    EXPECT_FALSE(needs_user(words)) << words[0];
  for (const Line& words : Lines{{"get", "k"}, {"trace"}, {"fault"}, {"cert", "revoke", "me"}})
    EXPECT_TRUE(needs_user(words)) << words[0];
}

TEST_F(CommandLineTest, HelpAndVersionExitWith0) {
  for (const Line& words : Lines{{"--help"},
                                 {"put", "--help"},
                                 {"member", "add", "--help"},
                                 {"--version"},
                                 {"version"},
                                 {"help"},
                                 {"help", "put"},
                                 {"help", "member", "add"},
                                 {"-w", "json", "help"}}) {
    const Parsed parsed = parse(words);
    EXPECT_EQ(parsed.verb, nullptr);
    EXPECT_EQ(parsed.exit_code, kExitOk);
    EXPECT_FALSE(parsed.text.empty());
  }
}

TEST_F(CommandLineTest, HelpAndVersionAreCommandsToo) {
  EXPECT_EQ(parse({"version"}).text, parse({"--version"}).text);
  EXPECT_EQ(parse({"help", "put"}).text, parse({"put", "--help"}).text);
  EXPECT_NE(parse({"help", "put"}).text, parse({"--help"}).text);
}

TEST_F(CommandLineTest, AMistypedCommandIsNamed) {
  const auto said = [](const Line& words) {
    const std::string text = parse(words).text;
    return text.substr(0, text.find('\n'));
  };
  EXPECT_EQ(said({"gte", "a"}), "holdfast: \"gte\" is no command; did you mean `get`?");
  EXPECT_EQ(said({"-w", "simple", "frobnicate"}), "holdfast: \"frobnicate\" is no command");
  EXPECT_EQ(said({"member", "remvoe", "n1"}),
            "holdfast: \"remvoe\" is no command of `member`; did you mean `remove`?");
  EXPECT_EQ(said({}), "holdfast: a command is missing");
  EXPECT_EQ(said({"member"}), "holdfast: a command of `member` is missing");
}

TEST_F(CommandLineTest, GlobalFlagsStandBeforeOrAfterTheVerb) {
  for (const Line& words : Lines{{"-w", "json", "--timeout", "2s", "get", "a"},
                                 {"get", "a", "-w", "json", "--timeout", "2s"},
                                 {"lease", "list", "-w", "json", "--timeout", "2s"}}) {
    const Parsed parsed = parse(words);
    ASSERT_NE(parsed.verb, nullptr) << parsed.text;
    EXPECT_EQ(parsed.global.format, Format::kJson);
    EXPECT_EQ(parsed.global.client.timeout_ms, 2000u);
  }
}

TEST_F(CommandLineTest, FlagOverEnvironmentOverDefault) {
  EXPECT_EQ(parse({"status"}).global.client.endpoints, Words{"127.0.0.1:7400"});
  setenv("HOLDFAST_ENDPOINTS", "a:1,b:2", 1);
  setenv("HOLDFAST_TIMEOUT", "7s", 1);
  EXPECT_EQ(parse({"status"}).global.client.endpoints, (Words{"a:1", "b:2"}));
  EXPECT_EQ(parse({"status"}).global.client.timeout_ms, 7000u);
  EXPECT_EQ(parse({"status", "--endpoints", "c:3,d:4"}).global.client.endpoints,
            (Words{"c:3", "d:4"}));
  setenv("HOLDFAST_TIMEOUT", "soon", 1);
  EXPECT_EQ(parse({"status"}).exit_code, kExitUsage);
}

TEST_F(CommandLineTest, AVariableOutOfRangeIsAnErrorUnlessAFlagWins) {
  setenv("HOLDFAST_TIME_SCALE", "0", 1);
  EXPECT_EQ(parse({"status"}).exit_code, kExitUsage);
  EXPECT_NE(parse({"status", "--time-scale", "2"}).verb, nullptr);
}

/// Before this rule, `--timeout 5` meant milliseconds and `lease grant 60` meant seconds.
TEST_F(CommandLineTest, ANumberWithoutAUnitIsInSecondsEverywhere) {
  const Parsed parsed = parse({"get", "a", "--timeout", "5", "--dial-timeout", "2"});
  EXPECT_EQ(parsed.global.client.timeout_ms, 5000u);
  EXPECT_EQ(parsed.global.client.dial_timeout_ms, 2000u);
  EXPECT_NE(parse({"--help"}).text.find("without a unit is in seconds"), std::string::npos);
  // All other durations go through the same two functions. Their errors name the units.
  const auto refused = [](const Line& words) {
    const std::string text = parse(words).text;
    return text.find("\"soon\" is not a duration such as 500ms, 5s") != std::string::npos ||
           text.find("\"soon\" is not an age such as 30s, 2h") != std::string::npos;
  };
  for (const Line& words : Lines{{"lock", "a", "--ttl", "soon"},
                                 {"lease", "grant", "soon"},
                                 {"compact", "--keep-age", "soon"},
                                 {"fault", "hang-log-sync", "--for", "soon"},
                                 {"bench", "put", "--duration", "soon"},
                                 {"get", "a", "--consistency", "s", "--max-staleness", "soon"}})
    EXPECT_TRUE(refused(words)) << parse(words).text;
}

TEST_F(CommandLineTest, WhatStandsBehindTheDashesIsTheProgram) {
  const auto program = [](const Line& words) {
    const Parsed parsed = parse(words);
    return parsed.verb == nullptr ? Words{parsed.text} : *parsed.verb->program();
  };
  EXPECT_EQ(program({"lock", "a", "--ttl", "2s", "--", "sh", "-c", "echo --ttl", "--"}),
            (Words{"sh", "-c", "echo --ttl", "--"}));
  EXPECT_EQ(program({"elect", "a", "me", "--", "run"}), Words{"run"});
  EXPECT_EQ(program({"fence", "a", "--device", "d off", "--", "run"}), Words{"run"});
  EXPECT_EQ(program({"watch", "k", "--prefix", "--", "run"}), Words{"run"});
  EXPECT_EQ(program({"guard", "run", "--mark", "m", "--token", "3", "--", "run", "--x"}),
            (Words{"run", "--x"}));
  const Parsed put = parse({"put", "--", "-k", "lock"});
  ASSERT_NE(put.verb, nullptr) << put.text;
  EXPECT_EQ(put.verb->program(), nullptr) << "for `put`, `--` only means that no flags follow";
}

TEST_F(CommandLineTest, WorkOnFilesIsLeftToHoldfastd) {
  const auto words = [](const Line& line) {
    const Parsed parsed = parse(line);
    const auto* verb = dynamic_cast<const ServerProgramVerb*>(parsed.verb.get());
    return verb == nullptr ? Words{parsed.text} : verb->words();
  };
  EXPECT_EQ(words({"snapshot", "restore", "f", "--name", "n1", "--help", "-w", "json"}),
            (Words{"snapshot", "restore", "f", "--name", "n1", "--help", "-w", "json"}));
  EXPECT_EQ(words({"recover", "--data-dir", "d"}), (Words{"recover", "--data-dir", "d"}));
  EXPECT_EQ(words({"-w", "json", "snapshot", "status", "f"}), (Words{"snapshot", "status", "f"}));
  EXPECT_EQ(parse({"-w", "json", "snapshot", "status", "f"}).global.format, Format::kJson);
}

TEST_F(CommandLineTest, AListLeavesTheWordsOfTheCommand) {
  for (const Line& words :
       Lines{{"get", "--endpoints", "a:1,b:2", "k"},
             {"get", "--endpoints", "a:1", "--endpoints", "b:2", "user:7"},
             {"put", "--endpoints", "a:1,b:2", "--fence", "l:5", "k", "v"},
             {"put", "k", "--endpoints=a:1,b:2", "db:5432"},
             {"put", "--endpoints", "a:1,b:2", "--", "-k", "v"},
             {"lease", "--endpoints", "a:1,b:2", "list"},
             {"lock", "--endpoints", "a:1,b:2", "l", "--", "run"},
             {"--endpoints", "a:1,b:2", "cert", "member", "--host", "h", "n1", "--dir", "d"},
             {"del", "k", "--endpoints", "a:1", "b:2"},
             {"--endpoints", "a:1", "b:2", "status"}}) {
    const Parsed parsed = parse(words);
    ASSERT_NE(parsed.verb, nullptr) << words[0] << ": " << parsed.text;
    EXPECT_EQ(parsed.global.client.endpoints, (Words{"a:1", "b:2"})) << words[0];
  }
}

TEST_F(CommandLineTest, EndpointsAreTheSameHoweverTheyAreTyped) {
  for (const char* list : {"a:1, b:2", "a:1 b:2", "a:1,b:2,\r", "http://a:1/,HTTP://b:2"}) {
    setenv("HOLDFAST_ENDPOINTS", list, 1);
    EXPECT_EQ(parse({"status"}).global.client.endpoints, (Words{"a:1", "b:2"})) << list;
  }
  for (const auto& [list, why] : {std::pair{"https://a:1", "--certs"}, std::pair{"a:1/v3", "path"},
                                  std::pair{"a:1;b:2", "commas"}, std::pair{",", "no HOST:PORT"}})
    EXPECT_NE(parse({"status", "--endpoints", list}).text.find(why), std::string::npos) << list;
  EXPECT_NE(parse({"status", "--endpoints", "https://a:1", "--certs", "c"}).verb, nullptr);
}

TEST_F(CommandLineTest, ValuesAreReadAsPeopleTypeThem) {
  EXPECT_EQ(parse({"status", "-w=json"}).global.format, Format::kJson);
  EXPECT_EQ(parse({"status", "--time-scale", "010"}).global.client.silence_ms,
            10 * Options().silence_ms);
  EXPECT_NE(parse({"bench", "put", "--value-size", "4KiB"}).verb, nullptr);
  EXPECT_EQ(parse({"bench", "put", "--value-size", "2MiB"}).exit_code, kExitUsage);
  EXPECT_EQ(parse({"get", "k", "--rev", "99999999999999999999"}).exit_code, kExitUsage);
  EXPECT_EQ(parse({"\x1b[2J"}).text.find('\x1b'), std::string::npos);
}

TEST_F(CommandLineTest, TheVersionIsJsonOnlyByTheFlag) {
  EXPECT_TRUE(parse({"version", "-w", "json"}).text.starts_with("{\"version\":\""));
  EXPECT_EQ(parse({"-w=json", "--version"}).text, parse({"version", "-w", "json"}).text);
  setenv("HOLDFAST_WRITE_OUT", "json", 1);
  EXPECT_TRUE(parse({"version"}).text.starts_with("holdfast "));
}

/// Read as a key, the second endpoint would begin a range, and `del` would delete all of it.
TEST(CommandLine, ASecondEndpointNeverBecomesAKey) {
  for (const std::vector<const char*>& line : std::vector<std::vector<const char*>>{
           {"del", "--endpoints", "10.0.0.1:7400", "10.0.0.2:7400", "k"},
           {"put", "--endpoints", "a:1", "a:2", "k"},
           {"get", "--endpoints", "a:1", "b:1", "k"}}) {
    EXPECT_NE(parse(line).text.find("may be an endpoint or a key"), std::string::npos) << line[3];
  }
  EXPECT_EQ(parse({"del", "--endpoints", "a:1", "b:2", "k"}).verb, nullptr);
  EXPECT_EQ(parse({"del", "--endpoints", "a:1,", "b:2", "k"}).verb, nullptr);
  EXPECT_EQ(parse({"put", "k", "--endpoints", "a:1", "b:1"}).global.client.endpoints.size(), 2u);
  EXPECT_NE(parse({"del", "--endpoints=a:1", "b:1", "k", "--range"}).verb, nullptr);
  EXPECT_NE(parse({"del", "--endpoints", "a:1", "user:7"}).verb, nullptr);
}

TEST_F(CommandLineTest, HelpGroupsTheCommandsAndNamesTheValues) {
  const Line line = {"holdfast", "--help"};
  const std::string text = parse(2, line.data(), {}).text;
  EXPECT_LT(text.find("\n Diagnose\n  status "), text.find("Options:")) << text;
  for (const char* shown : {"--timeout DURATION", "--time-scale N", "1 to 100", "--hex  "})
    EXPECT_NE(text.find(shown), std::string::npos) << shown;
  for (const char* type : {"TEXT", "UINT"}) EXPECT_EQ(text.find(type), std::string::npos);
}

}  // namespace
}  // namespace client::ctl

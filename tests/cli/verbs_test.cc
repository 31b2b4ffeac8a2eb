// What commands ask the cluster for. Each test runs a whole command against a fake member, which
// keeps the text of every call that arrives.
#include "cli/verbs.h"

#include <gtest/gtest.h>

#include <future>
#include <thread>

#include "tests/cli/parse.h"
#include "tests/client/fake_cluster.h"

namespace client::ctl {
namespace {

/// A leader that answers everything, on a thread of its own.
class Leader {
 public:
  Leader() : thread_([this] { serve(); }) { address_ = told_.get_future().get(); }
  ~Leader() { end(); }
  Leader(const Leader&) = delete;
  Leader& operator=(const Leader&) = delete;

  const std::string& address() const { return address_; }
  /// Ends the member and returns its calls, one a line.
  std::string end() {
    if (thread_.joinable()) {
      loop_->stop();
      thread_.join();
    }
    return calls_;
  }

 private:
  void serve() {
    net::Loop loop;
    loop_ = &loop;
    FakeState state;
    FakeMember member(loop, state, 1);
    member.leads = true;
    told_.set_value(member.address());
    loop.run();
    for (const std::string& call : member.calls) calls_ += call + "\n";
  }

  std::promise<std::string> told_;
  std::string address_;
  net::Loop* loop_ = nullptr;
  std::string calls_;
  std::thread thread_;  // the last member, since it uses the others
};

/// Runs the command and returns the calls that the cluster got.
std::string calls_of(std::vector<const char*> words) {
  Leader leader;
  words.insert(words.begin(), {"--endpoints", leader.address().c_str()});
  const Parsed parsed = parse(words);
  if (parsed.verb == nullptr) return parsed.text;
  testing::internal::CaptureStdout();
  testing::internal::CaptureStderr();
  (void)parsed.verb->run(parsed.global);
  const std::string said =
      testing::internal::GetCapturedStdout() + testing::internal::GetCapturedStderr();
  return leader.end() + said;
}

void expect_call(const std::vector<const char*>& words, const std::vector<const char*>& parts) {
  const std::string calls = calls_of(words);
  for (const char* part : parts)
    EXPECT_NE(calls.find(part), std::string::npos) << part << " is missing in " << calls;
}

TEST(Verbs, PutSendsItsKeyValueLeaseAndFences) {
  expect_call({"put", "k", "v"}, {"put = (key = \"k\", value = \"v\""});
  expect_call({"put", "k", ""}, {"put = (key = \"k\"", "OK"});
  expect_call({"put", "k", "v", "--lease", "3ff"}, {"lease = 1023"});
  expect_call({"put", "k", "v", "--fence", "a:b:12", "--fence", "c:9"},
              {"name = \"a:b\", token = 12", "name = \"c\", token = 9"});
  expect_call({"put", "--", "-a", "--b"}, {"key = \"-a\", value = \"--b\""});
}

TEST(Verbs, WordsThatAParserMayKnowArriveAsTyped) {
  for (const std::string word : {"++", "[[11]]", "[[]]", "[a,b]", "[]", "{}", "%%", "=", "=a", "-1",
                                 " a ", "a,b", "get", "lease.list", "@file", "`a`", "true"}) {
    const char* typed = word.c_str();
    const std::string both = std::string("key = \"") + typed + "\", value = \"" + typed + "\"";
    expect_call({"put", typed, typed}, {both.c_str()});
    expect_call({"put", "--", typed, typed}, {both.c_str()});
    expect_call({"put", typed, "--fence", "a:1", typed}, {both.c_str()});
    const Parsed surplus = parse({"put", "k", "v", typed});
    EXPECT_EQ(surplus.exit_code, kExitUsage) << word;
    EXPECT_EQ(surplus.text.find("x00"), std::string::npos) << surplus.text;
    EXPECT_EQ(parse({"get", "k", ("--certs=" + word).c_str()}).global.certs, word);
  }
}

TEST(Verbs, AnEmptyValueDoesNotTakeTheNextFlag) {
  EXPECT_TRUE(parse({"undo", "--to", "3", "--prefix=", "--yes"})
                  .text.starts_with("holdfast: --prefix= has no value"));
  EXPECT_EQ(parse({"undo", "--to", "3", "--prefix=", "-y"}).exit_code, kExitUsage);
  EXPECT_EQ(parse({"undo", "--to", "3", "--prefix=a=", "--yes"}).exit_code, kExitOk);
  EXPECT_EQ(parse({"get", "k", "--endpoints=[a:1,b:2]"}).global.client.endpoints.size(), 2u);
}

TEST(Verbs, AFenceIsANameAndAToken) {
  for (const char* wrong : {"a", "a:", ":12", "a:0", "a:-1", "a:1x", "a:99999999999999999999"})
    EXPECT_EQ(parse({"put", "k", "v", "--fence", wrong}).exit_code, kExitUsage) << wrong;
}

TEST(Verbs, HexArgumentsAreBytes) {
  expect_call({"--hex", "put", "\\x01a", "\\xff"}, {R"(key = "\001a", value = "\377")"});
  expect_call({"put", "\\x01a", "v"}, {R"(key = "\\x01a")"});
  expect_call({"--hex", "put", "k", "\\x2d"}, {"value = \"-\""});
}

TEST(Verbs, GetAsksForARange) {
  expect_call({"get", "a", "--prefix", "--limit", "5"},
              {"begin = \"a\", end = \"b\"", "limit = 5", "serializable = false"});
  expect_call({"get", "", "--prefix", "--keys-only"},
              {R"(begin = "\000", end = "\000")", "keysOnly = true"});
  expect_call({"get", "a", "--rev", "7", "--consistency=s"},
              {"revision = 7", "serializable = true"});
  expect_call({"get", "a", "--consistency", "s", "--max-staleness", "5"}, {"5000"});
}

TEST(Verbs, DelTakesARangeAndFences) {
  expect_call({"del", "a", "c", "--range", "--fence", "x:3"},
              {"begin = \"a\", end = \"c\"", "name = \"x\", token = 3"});
  expect_call({"del", "a", "--prefix", "--in-parts"}, {"limit = 10000", "begin = \"a\""});
}

TEST(Verbs, DurationsWithoutAUnitAreInSeconds) {
  expect_call({"lease", "grant", "5"}, {"ttlMs = 5000"});
  expect_call({"lease", "grant", "1500ms"}, {"ttlMs = 1500"});
}

}  // namespace
}  // namespace client::ctl

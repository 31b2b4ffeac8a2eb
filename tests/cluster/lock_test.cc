// Locks on real processes. A holder that was paused and has lost its lock must be refused by the
// store, and by a guard outside of it. Many clients that want the same lock must get it one after
// the other, although the leader dies.
#include <gtest/gtest.h>
#include <signal.h>

#include <algorithm>
#include <fstream>
#include <memory>
#include <sstream>
#include <vector>

#include "cli/command/child.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

using client::ctl::Child;

class LockTest : public testing::Test {
 protected:
  LockTest() : nodes_(3) {}

  std::string file(const std::string& name) const { return scratch_.path() + "/" + name; }
  std::string text(const std::string& name) const {
    std::ifstream in(file(name));
    return {std::istreambuf_iterator<char>(in), {}};
  }
  std::vector<std::string> lock(const std::string& script) const {
    return {holdfast_path(),
            "lock",
            "backup",
            "--ttl",
            std::to_string(3 * time_scale()) + "s",
            "--time-scale",
            std::to_string(time_scale()),
            "--",
            "/bin/sh",
            "-c",
            script};
  }
  void start(Child& child, const std::string& script) const {
    const base::Status started =
        child.start(lock(script), {{"HOLDFAST_ENDPOINTS", nodes_.environment().substr(19)},
                                   {"HOLDFAST", holdfast_path()},
                                   {"DIR", scratch_.path()}});
    ASSERT_TRUE(started.is_ok()) << started.to_string();
  }

  Nodes nodes_;
  Scratch scratch_;
};

TEST_F(LockTest, WhoWasPausedIsRefusedInTheStoreAndOutside) {
  ASSERT_TRUE(nodes_.wait_ready());
  Child first;
  start(first,
        "echo first | $HOLDFAST guard write --mark $DIR/mark $DIR/file && "
        "$HOLDFAST put owner first --fence backup:$HOLDFAST_LOCK_TOKEN && "
        "echo $HOLDFAST_LOCK_TOKEN > $DIR/first; exec sleep 60");
  ASSERT_TRUE(wait_until([&] { return text("first").ends_with("\n"); }));
  const std::string token = text("first").substr(0, text("first").size() - 1);
  first.signal(SIGSTOP);
  Child second;
  start(second,
        "echo second | $HOLDFAST guard write --mark $DIR/mark $DIR/file && "
        "$HOLDFAST put owner second --fence backup:$HOLDFAST_LOCK_TOKEN && "
        "echo $HOLDFAST_LOCK_TOKEN > $DIR/second; "
        "while [ ! -e $DIR/enough ]; do sleep 0.05; done");
  ASSERT_TRUE(wait_until([&] { return text("second").ends_with("\n"); }));
  EXPECT_GT(std::stoull(text("second")), std::stoull(token))
      << "a later holder should have a higher token";
  first.signal(SIGCONT);
  // The first holder has lost the lock. These are writes that it might still make if it had not
  // noticed that.
  const Ended put = nodes_.holdfast({"put", "owner", "first", "--fence", "backup:" + token});
  EXPECT_EQ(put.exit_code, 3) << put.err;
  EXPECT_NE(put.err.find("it is held with"), std::string::npos) << put.err;
  const Ended written = run(
      {holdfast_path(), "guard", "write", "--mark", file("mark"), "--token", token, file("file")},
      {}, 10'000, "first\n");
  EXPECT_EQ(written.exit_code, 3) << written.err;
  EXPECT_EQ(text("file"), "second\n");
  EXPECT_EQ(nodes_.holdfast({"get", "owner"}).out, "second\n");
  std::ofstream(file("enough")) << "the second holder may release the lock";
  EXPECT_EQ(first.wait(), 1) << "the first holder should report that it lost the lock";
  EXPECT_EQ(second.wait(), 0);
}

TEST_F(LockTest, ManyTakeItInTurnThoughTheLeaderDies) {
  ASSERT_TRUE(nodes_.wait_ready());
  constexpr int kMany = 8;
  std::vector<std::unique_ptr<Child>> children;
  for (int i = 0; i < kMany; ++i) {
    children.push_back(std::make_unique<Child>());
    start(*children.back(),
          "echo begin $HOLDFAST_LOCK_TOKEN >> $DIR/log; sleep 0.4; "
          "echo end $HOLDFAST_LOCK_TOKEN >> $DIR/log");
  }
  ASSERT_TRUE(wait_until([&] { return text("log").find("end") != std::string::npos; }));
  const auto leader = nodes_.leader();
  ASSERT_TRUE(leader.has_value());
  nodes_.kill(*leader);
  int done = 0;
  for (auto& child : children) done += child->wait() == 0 ? 1 : 0;
  std::istringstream log(text("log"));
  std::string word;
  std::uint64_t token = 0, last = 0;
  int begun = 0;
  for (bool begins = true; log >> word >> token; begins = !begins) {
    // A holder that lost the lock, because no member answered for too long, may be ended between
    // "begin" and "end".
    if (word == "begin") {
      ++begun;
      EXPECT_GT(token, last) << "a later holder should have a higher token";
      last = token;
    } else {
      EXPECT_EQ(token, last) << "two clients held the lock at once";
    }
  }
  EXPECT_EQ(begun, kMany);
  EXPECT_GE(done, kMany - 1);
  EXPECT_EQ(nodes_.holdfast({"lease", "list"}).out, "found 0 leases\n")
      << "every client should have revoked its lease";
}

}  // namespace
}  // namespace cluster

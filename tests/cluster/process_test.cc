// Members whose process is limited or disturbed by the system: few open files, and signals that
// daemons usually survive.
#include <fcntl.h>
#include <gtest/gtest.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <memory>
#include <string>
#include <vector>

#include "tests/cluster/nodes.h"
#include "tests/cluster/socket.h"
#include "tests/cluster/writers.h"

namespace cluster {
namespace {

/// Idle connections once used up the file descriptors that the databases needed, and the members
/// ended.
TEST(Process, IdleConnectionsLeaveTheDiskItsFiles) {
  // With small logs, RocksDB makes and removes files all the time, and so needs descriptors.
  Nodes nodes(3, {"--log-bytes-max", "65536"});
  ASSERT_TRUE(nodes.wait_ready());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const rlimit few{400, 400};
    ASSERT_EQ(prlimit(nodes.pid(i), RLIMIT_NOFILE, &few, nullptr), 0);
  }
  Writers writers({.endpoints = nodes.endpoints(), .value_bytes = 20'000});
  const auto writes_go_on = [&] {
    const std::uint64_t before = writers.acknowledged();
    return wait_until([&] { return writers.acknowledged() > before + 500; });
  };
  ASSERT_TRUE(writes_go_on());
  std::vector<std::unique_ptr<Socket>> idle;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    for (int n = 0; n < 420; ++n) idle.push_back(std::make_unique<Socket>(nodes.client_port(i)));
  }
  EXPECT_TRUE(writes_go_on()) << "clients that were connected before should still be served";
  EXPECT_TRUE(writes_go_on());
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    EXPECT_TRUE(nodes.runs(i)) << nodes.name(i) << " ended with " << nodes.exit_code(i);
    EXPECT_TRUE(nodes.wait_logged(i, "connections refused"))
        << nodes.name(i) << " should log that it refuses connections";
  }
  writers.stop();
  idle.clear();
  EXPECT_TRUE(wait_until([&] {
    return nodes.holdfast({"put", "after", "1"}, 5000).exit_code == 0;
  })) << "the member should accept new clients again";
}

TEST(Process, WithHardlyAnyOpenFilesAMemberSaysWhatItNeeds) {
  const Scratch scratch;
  const Ended ended =
      run({"/bin/sh", "-c",
           "ulimit -n 100; exec " + holdfastd_path() + " --name n1 --data-dir " + scratch.path() +
               "/n1 --cluster-token t --initial-cluster n1=127.0.0.1:7401"});
  EXPECT_EQ(ended.exit_code, 1);
  EXPECT_NE(ended.err.find("raise the limit (ulimit -n"), std::string::npos) << ended.err;
}

TEST(Process, AHangUpEndsNoMember) {
  Nodes nodes(3);
  ASSERT_TRUE(nodes.wait_ready());
  for (std::size_t i = 0; i < nodes.size(); ++i) nodes.signal(i, SIGHUP);
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    EXPECT_TRUE(nodes.wait_logged(i, "SIGHUP ignored")) << nodes.log(i);
    EXPECT_TRUE(nodes.runs(i));
  }
  EXPECT_EQ(nodes.holdfast({"put", "key", "value"}).exit_code, 0);
  EXPECT_EQ(nodes.terminate(0, 10'000 * time_scale()), 0) << "SIGTERM should still end the member";
}

/// The line that says so once came too late: the process had ended before it was written.
TEST(Process, AMemberWhoseDiskHangsSaysThatItCouldNotEndCleanly) {
  Nodes nodes(1);
  ASSERT_TRUE(nodes.wait_ready());
  ASSERT_EQ(nodes.holdfast({"put", "key", "value"}).exit_code, 0);
  for (const char* fault : {"hang-state-sync", "hang-log-sync"}) {
    const Ended set = nodes.holdfast({"fault", fault});
    ASSERT_EQ(set.exit_code, 0) << set.err;
  }
  EXPECT_EQ(nodes.terminate(0, 20'000 * time_scale()), 0);
  EXPECT_NE(nodes.log(0).find("stopped clean=false"), std::string::npos) << nodes.last_words();
}

/// Opening may take minutes, when a large state has to be read. SIGTERM used to wait for its end.
TEST(Process, AMemberCanBeStoppedWhileItOpensItsData) {
  Nodes nodes(1);
  ASSERT_TRUE(nodes.wait_ready());
  ASSERT_EQ(nodes.terminate(0, 20'000 * time_scale()), 0);
  // A pipe in place of a file: whoever reads it waits for a writer that never writes.
  const std::string pipe = nodes.data_dir(0) + "/member/IDENTITY";
  ASSERT_EQ(::unlink(pipe.c_str()), 0);
  ASSERT_EQ(::mkfifo(pipe.c_str(), 0600), 0);
  nodes.start(0);
  int writer = -1;
  ASSERT_TRUE(wait_until([&] {
    writer = ::open(pipe.c_str(), O_WRONLY | O_NONBLOCK | O_CLOEXEC);
    return writer >= 0;  // now the member reads it
  }));
  EXPECT_EQ(nodes.terminate(0, 5000 * time_scale()), 0);
  ::close(writer);
}

}  // namespace
}  // namespace cluster

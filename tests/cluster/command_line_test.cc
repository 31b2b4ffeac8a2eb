// The command line against a real cluster. A mistake gets a plain message and the right exit code,
// and values come back unchanged.
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <future>
#include <nlohmann/json.hpp>
#include <thread>

#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

class CommandLine : public testing::Test {
 protected:
  static void SetUpTestSuite() {
    nodes_ = std::make_unique<Nodes>(3);
    ASSERT_TRUE(nodes_->wait_ready());
  }
  static void TearDownTestSuite() { nodes_.reset(); }

  static void expect_refusal(const Ended& ended, const std::string& word) {
    EXPECT_TRUE(ended.exit_code == 1 || ended.exit_code == 2) << ended.exit_code << ended.err;
    EXPECT_EQ(ended.out, "");
    EXPECT_NE(ended.err.find(word), std::string::npos) << ended.err;
  }
  static std::unique_ptr<Nodes> nodes_;
};
std::unique_ptr<Nodes> CommandLine::nodes_;

TEST_F(CommandLine, WhatIsWrongIsRefusedAndNamed) {
  expect_refusal(nodes_->holdfast({"put", "", "1"}), "key");
  expect_refusal(nodes_->holdfast({"get", std::string(5000, 'k')}), "key");
  expect_refusal(nodes_->holdfast({"put", std::string(5000, 'k'), "1"}), "key");
  expect_refusal(nodes_->holdfast({"put", "big"}, 30000, std::string((1536 << 10) + 1, 'v')),
                 "value");
  const Ended flag = nodes_->holdfast({"put", "a", "1", "--no-such-flag"});
  EXPECT_EQ(flag.exit_code, 2);
  expect_refusal(flag, "--no-such-flag");
  EXPECT_EQ(nodes_->holdfast({"frobnicate"}).exit_code, 2);
  EXPECT_EQ(nodes_->holdfast({}).exit_code, 2);
  EXPECT_EQ(run({holdfastd_path(), "--no-such-flag"}).exit_code, 2);
  EXPECT_EQ(run({holdfastd_path()}).exit_code, 2);
}

TEST_F(CommandLine, ValuesComeBackAsTheyWent) {
  std::string bytes;
  for (int i = 0; i < 256 * 6 * 1024; ++i) bytes.push_back(static_cast<char>(i * 7 + i / 256));
  ASSERT_EQ(bytes.size(), 1536u << 10) << "the value should be as large as the limit allows";
  const Ended put = nodes_->holdfast({"put", "bytes"}, 30000, bytes);
  ASSERT_EQ(put.exit_code, 0) << put.err;
  const Ended got = nodes_->holdfast({"get", "bytes"});
  EXPECT_EQ(got.exit_code, 0) << got.err;
  EXPECT_TRUE(got.out == bytes + "\n") << got.out.size();

  EXPECT_EQ(nodes_->holdfast({"--hex", "put", "\\x00\\xff", "\\x01"}).exit_code, 0);
  EXPECT_EQ(nodes_->holdfast({"--hex", "get", "\\x00\\xff"}).out, "\\x01\n");
  ASSERT_EQ(nodes_->holdfast({"txn"}, 30000, "\nput two/1 one\nput two/2 'the other'\n").exit_code,
            0);
  EXPECT_EQ(nodes_->holdfast({"get", "two/", "--prefix", "--print-value-only"}).out,
            "one\nthe other\n");
  const Ended missing = nodes_->holdfast({"get", "missing"});
  EXPECT_EQ(missing.exit_code, 3);
  EXPECT_EQ(missing.out, "");
  EXPECT_EQ(nodes_->holdfast({"del", "missing"}).exit_code, 3);
}

TEST_F(CommandLine, TransactionsHoldOrDoNot) {
  ASSERT_EQ(nodes_->holdfast({"put", "t", "1"}).exit_code, 0);
  const std::string transaction = "value(\"t\") = \"1\"\n\nput t 2\n\nget t\n";
  EXPECT_EQ(nodes_->holdfast({"txn"}, 30000, transaction).exit_code, 0);
  EXPECT_EQ(nodes_->holdfast({"get", "t"}).out, "2\n");
  EXPECT_EQ(nodes_->holdfast({"txn"}, 30000, transaction).exit_code, 3)
      << "the same transaction again: its compare should fail now";
}

std::size_t lines_of(const std::string& text) {
  return static_cast<std::size_t>(std::count(text.begin(), text.end(), '\n'));
}

/// One answer holds at most 1 MiB of items. The command line reads the rest of a longer listing
/// with more calls, at the same revision.
TEST_F(CommandLine, ALongListingIsPrintedWhole) {
  constexpr int kKeys = 1800, kAtOnce = 100;  // a transaction may have 128 operations
  for (int from = 0; from < kKeys; from += kAtOnce) {
    std::string transaction = "\n";
    for (int i = from; i < from + kAtOnce; ++i)
      transaction += "put long/" + std::to_string(10000 + i) + " " + std::string(1000, 'v') + "\n";
    const Ended put = nodes_->holdfast({"txn"}, 30000, transaction + "\n");
    ASSERT_EQ(put.exit_code, 0) << put.err;
  }
  const Ended all = nodes_->holdfast({"get", "long/", "--prefix"});
  EXPECT_EQ(all.exit_code, 0) << all.err;
  EXPECT_EQ(lines_of(all.out), 2u * kKeys) << "each key and each value should have a line";
  EXPECT_EQ(all.err, "");
  EXPECT_NE(all.out.find("long/11799\n"), std::string::npos);
  EXPECT_EQ(lines_of(nodes_->holdfast({"get", "long/", "--prefix", "--limit", "1500"}).out), 3000u);
  const auto listed =
      nlohmann::json::parse(nodes_->holdfast({"get", "long/", "--prefix", "-w", "json"}).out);
  EXPECT_EQ(listed["kvs"].size(), std::size_t{kKeys});
  EXPECT_EQ(listed["more"], false);

  for (int i = 0; i < 4; ++i)
    ASSERT_EQ(nodes_->holdfast({"put", "versions"}, 30000, std::string(600'000, 'v')).exit_code, 0);
  const Ended history = nodes_->holdfast({"history", "versions"});
  EXPECT_EQ(lines_of(history.out), 4u) << history.err;
  EXPECT_EQ(lines_of(nodes_->holdfast({"history", "versions", "--limit", "3"}).out), 3u);
}

TEST_F(CommandLine, EveryKeyOfALeaseIsPrinted) {
  const Ended lease = nodes_->holdfast({"lease", "grant", "600", "-w", "json"});
  ASSERT_EQ(lease.exit_code, 0) << lease.err;
  const std::string id = nlohmann::json::parse(lease.out)["id"];
  for (int from = 100; from < 400; from += 100) {  // together 1.2 MB of key names
    std::string transaction = "\n";
    for (int i = from; i < from + 100; ++i)
      transaction +=
          "put " + std::string(4000, 'k') + std::to_string(i) + " v --lease=" + id + "\n";
    const Ended put = nodes_->holdfast({"txn"}, 30000, transaction + "\n");
    ASSERT_EQ(put.exit_code, 0) << put.err;
  }
  const Ended told = nodes_->holdfast({"lease", "timetolive", id, "--keys", "-w", "json"});
  ASSERT_EQ(told.exit_code, 0) << told.err;
  EXPECT_EQ(nlohmann::json::parse(told.out)["keys"].size(), 300u);
  EXPECT_EQ(nodes_->holdfast({"lease", "revoke", id}).exit_code, 0);
}

TEST_F(CommandLine, AMemberThatThereIsNotIsRefusedWithTheNamesOfThoseThatThereAre) {
  const std::vector<std::vector<std::string>> calls = {
      {"member", "remove", "n9"},  {"member", "promote", "n9"},
      {"member", "replace", "n9"}, {"member", "update", "n9", "--client-address", "127.0.0.1:1"},
      {"move-leader", "n9"},       {"health", "n9"}};
  for (const auto& call : calls) {
    const Ended ended = nodes_->holdfast(call);
    EXPECT_EQ(ended.exit_code, 1) << call[0] << " " << call[1];
    EXPECT_EQ(ended.out, "") << call[0] << " " << call[1];
    EXPECT_NE(ended.err.find("\"n9\"; the members are n1, n2, n3"), std::string::npos) << ended.err;
  }
  EXPECT_EQ(lines_of(nodes_->holdfast({"member", "list"}).out), 4u);
}

/// If somebody forgets the value, and stdin is empty, the stored value must stay.
TEST_F(CommandLine, AnEmptyStandardInputStoresNothing) {
  ASSERT_EQ(nodes_->holdfast({"put", "password", "secret"}).exit_code, 0);
  const Ended put = nodes_->holdfast({"put", "password"});
  EXPECT_EQ(put.exit_code, 2);
  EXPECT_EQ(put.out, "");
  EXPECT_NE(put.err.find("put KEY ''"), std::string::npos) << put.err;
  EXPECT_EQ(nodes_->holdfast({"get", "password"}).out, "secret\n");
  const Ended txn = nodes_->holdfast({"txn"});
  EXPECT_EQ(txn.exit_code, 2);
  EXPECT_EQ(txn.out, "") << "nothing was done, so there should be no SUCCESS";
  const Ended asked_for = nodes_->holdfast({"put", "password", "", "--prev-kv"});
  EXPECT_EQ(asked_for.exit_code, 0) << asked_for.err;
  EXPECT_EQ(asked_for.out, "OK\npassword\nsecret\n");
  EXPECT_EQ(nodes_->holdfast({"get", "password"}).out, "\n");

  const Scratch scratch;
  const std::string file = scratch.path() + "/file", mark = scratch.path() + "/mark";
  const auto guard = [&](const std::string& input, std::vector<std::string> more) {
    more.insert(more.begin(), {"guard", "write", "--mark", mark, "--token", "1", file});
    return nodes_->holdfast(more, 30000, input).exit_code;
  };
  EXPECT_EQ(guard("data", {}), 0);
  EXPECT_EQ(guard("", {}), 2);
  EXPECT_EQ(read_file(file), "data");
  EXPECT_EQ(guard("", {"--empty"}), 0);
  EXPECT_EQ(read_file(file), "");
}

TEST_F(CommandLine, ATraceThatNobodyHasMayBeWithThoseWhoDidNotAnswer) {
  const Ended trace =
      run({holdfast_path(), "--endpoints", nodes_->client_address(0) + ",127.0.0.1:1", "trace",
           "ffffffffffffffff"});
  EXPECT_EQ(trace.exit_code, 3) << trace.err;
  EXPECT_NE(trace.err.find("not asked: 127.0.0.1:1: "), std::string::npos) << trace.err;
}

TEST_F(CommandLine, NobodyThereIsUnavailable) {
  const Ended got = run({holdfast_path(), "--endpoints", "127.0.0.1:1", "put", "a", "1"});
  EXPECT_EQ(got.exit_code, 4) << got.err;
  EXPECT_EQ(got.out, "");
}

TEST_F(CommandLine, BenchMeasures) {
  const Ended bench = nodes_->holdfast(
      {"bench", "put", "--clients", "16", "--duration", "1s", "--value-size", "256", "-w", "json"});
  ASSERT_EQ(bench.exit_code, 0) << bench.err;
  const auto told = nlohmann::json::parse(bench.out);
  EXPECT_GT(told["throughput_per_second"].get<double>(), 10.0);
  const double p50 = told["p50_ms"].get<double>(), p99 = told["p99_ms"].get<double>();
  EXPECT_GT(p50, 0.0);
  EXPECT_LE(p50, p99);
  EXPECT_LE(told["p99_9_ms"].get<double>(), told["max_ms"].get<double>());
  EXPECT_TRUE(told["errors"].empty()) << bench.out;
  // At least one batch was written, and each of the three members synced it.
  EXPECT_GE(told["log_syncs"].get<int>(), 3);
  EXPECT_GT(told["syncs_per_operation"].get<double>(), 0.0);
}

TEST(Bench, SaysWhenItsLongestPauseBegan) {
  const std::chrono::seconds unit(time_scale());
  Nodes nodes(1);
  ASSERT_TRUE(nodes.wait_ready());
  auto running = std::async([&] {
    return nodes.holdfast({"bench", "put", "--clients", "1", "--duration",
                           std::to_string(8 * unit.count()) + "s", "-w", "json"});
  });
  ASSERT_TRUE(wait_until([&] { return !nodes.holdfast({"get", "", "--prefix"}).out.empty(); }));
  std::this_thread::sleep_for(unit);
  nodes.signal(0, SIGSTOP);
  std::this_thread::sleep_for(5 * unit);
  nodes.signal(0, SIGCONT);
  const Ended bench = running.get();
  const auto told = nlohmann::json::parse(bench.out);
  const double began_s = told["longest_gap_began_seconds"];
  const double lasted_s = told["longest_gap_ms"].get<double>() / 1000;
  EXPECT_GT(began_s, 0.2) << bench.out;
  EXPECT_GE(lasted_s, 4.0) << bench.out;
  // If bench named the end of the pause, this sum would exceed the run: the pause is most of it.
  EXPECT_LE(began_s + lasted_s, told["duration_seconds"].get<double>() + 0.1) << bench.out;
}

TEST_F(CommandLine, BenchAtARateCallsSoOften) {
  const Ended bench =
      nodes_->holdfast({"bench", "put", "--rate", "200", "--duration", "2s", "-w", "json"});
  ASSERT_EQ(bench.exit_code, 0) << bench.err;
  const auto told = nlohmann::json::parse(bench.out);
  EXPECT_EQ(told["operations"].get<int>(), 400)
      << "every call that was due should be counted, also a late one, and no other";
  EXPECT_GE(told["duration_seconds"].get<double>(), 1.9);
}

TEST_F(CommandLine, ASecondServerOnTheSameDataIsRefused) {
  const Ended second =
      run({holdfastd_path(), "--name", "n1", "--data-dir", nodes_->data_dir(0), "--cluster-token",
           "x", "--initial-cluster", "n1=127.0.0.1:1", "--listen-client", "127.0.0.1:0",
           "--listen-peer", "127.0.0.1:0", "--listen-http", "127.0.0.1:0"});
  EXPECT_EQ(second.exit_code, 1);
  EXPECT_NE(second.err.find("LOCK"), std::string::npos) << second.err;
  EXPECT_EQ(nodes_->holdfast({"put", "still", "here"}).exit_code, 0);
}

/// The HTTP port has a default value. A second member on the same machine cannot use it.
TEST_F(CommandLine, AMemberWhosePortIsTakenSaysWhichFlagHelps) {
  const Scratch scratch;
  const Ended second =
      run({holdfastd_path(), "--name", "n1", "--data-dir", scratch.path() + "/n1",
           "--cluster-token", "x", "--initial-cluster", "n1=127.0.0.1:0@127.0.0.1:0",
           "--listen-http", "127.0.0.1:" + std::to_string(nodes_->http_port(0))});
  EXPECT_EQ(second.exit_code, 1);
  EXPECT_NE(second.err.find("--listen-http HOST:PORT"), std::string::npos) << second.err;
}

}  // namespace
}  // namespace cluster

// One entry that deletes many keys may take seconds. It costs no leadership, and delays no renewal
// of another lease. By default the deletes are just above the limits of cluster version 2.
// HOLDFAST_LIMITS=all makes them as large as they may be, which takes minutes.
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "client/leases.h"
#include "kv/pages.h"
#include "tests/cluster/caller.h"
#include "tests/cluster/lateness.h"
#include "tests/cluster/socket.h"

namespace cluster {
namespace {

constexpr base::LeaseId kLargeLease{1}, kSmallLease{2};

/// One keep-alive at the etcd port. Returns whether it was confirmed in time.
bool is_renewed(std::uint16_t port, base::LeaseId lease, std::uint64_t timeout_ms) {
  const std::string body = "{\"ID\":" + std::to_string(lease.value) + "}";
  Socket socket(port);
  socket.send(
      "POST /v3/lease/keepalive HTTP/1.1\r\nHost: x\r\nConnection: close\r\nContent-Length: " +
      std::to_string(body.size()) + "\r\n\r\n" + body);
  return socket.receive_until_closed(timeout_ms).find("\"TTL\"") != std::string::npos;
}

/// The bytes of a gRPC connection with one stream, which has a keep-alive for each lease.
std::string keep_alive_stream(const std::vector<base::LeaseId>& leases) {
  const auto frame = [](char type, char flags, char stream, const std::string& payload) {
    return std::string{0, 0, static_cast<char>(payload.size()), type, flags, 0, 0, 0, stream} +
           payload;
  };
  std::string headers, messages;
  const auto header = [&](const std::string& name, const std::string& value) {
    headers += std::string{0, static_cast<char>(name.size())} + name +
               static_cast<char>(value.size()) + value;
  };
  header(":method", "POST");
  header(":scheme", "http");
  header(":authority", "x");
  header(":path", "/etcdserverpb.Lease/LeaseKeepAlive");
  header("content-type", "application/grpc");
  for (const base::LeaseId each : leases)
    messages += std::string{0, 0, 0, 0, 2, 8, static_cast<char>(each.value)};
  return "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + frame(4, 0, 0, "") + frame(1, 4, 1, headers) +
         frame(0, 0, 1, messages);
}

/// Renews kSmallLease on a thread of its own.
class LeaseRenewer {
 public:
  explicit LeaseRenewer(std::uint16_t port) : thread_([this, port] { renew(port); }) {}
  ~LeaseRenewer() {
    stops_ = true;
    thread_.join();
  }
  std::atomic<std::uint64_t> longest_ms{0}, failed{0};

 private:
  void renew(std::uint16_t port) {
    while (!stops_) {
      const std::uint64_t began_ms = now_ms();
      if (!is_renewed(port, kSmallLease, 20'000)) ++failed;
      longest_ms = std::max<std::uint64_t>(longest_ms, now_ms() - began_ms);
      std::this_thread::sleep_for(std::chrono::milliseconds(100));
    }
  }
  std::atomic<bool> stops_{false};
  std::thread thread_;
};

struct DeleteCase {
  const char* name;
  enum { kRange, kRevoke, kExpiry } how;
  std::uint64_t keys;  // in the long run
  std::size_t max_value_bytes;
};

class LargeDelete : public testing::TestWithParam<DeleteCase> {
 protected:
  /// The keys are about as long as those of Kubernetes.
  void fill(Caller& caller, base::LeaseId lease) const {
    base::Random random(1);
    std::string noise(1 << 20, 0);
    for (char& each : noise) each = static_cast<char>(random.next());
    const std::size_t max_bytes = long_run_ ? GetParam().max_value_bytes : 100;
    for (std::uint64_t next = 0; next < keys_;) {
      std::vector<kj::Promise<client::Outcome>> puts;
      while (next < keys_ && puts.size() < 8) {
        kv::Transaction batch;
        for (; next < keys_ && batch.then.size() < 125; ++next) {
          batch.then.emplace_back(kv::PutOperation{
              .key = all_.begin + "events/a-namespace/a-name-" + std::to_string(10'000'000 + next),
              .value = noise.substr(random.below(noise.size() - max_bytes),
                                    random.between(max_bytes / 4, max_bytes)),
              .lease = lease});
        }
        puts.push_back(caller.client().write(std::move(batch)));
      }
      for (auto& each : puts) ASSERT_EQ(caller.wait(kj::mv(each)).status.to_string(), "ok");
    }
  }
  /// Returns how long the caller has waited.
  std::uint64_t delete_all(Caller& caller) const {
    kv::Transaction transaction{.then = {kv::RevokeOperation{kLargeLease}}};
    if (GetParam().how == DeleteCase::kRange) {
      transaction = {{{.key = all_.begin, .result = kv::CompareResult::kGreater, .end = all_.end}},
                     {kv::DeleteOperation{all_}}};
    }
    const kv::Transaction first{
        .then = {kv::RangeOperation{.range = all_, .limit = 1, .uncounted = true}}};
    std::uint64_t began_ms = now_ms();
    if (GetParam().how != DeleteCase::kExpiry) {
      const client::Outcome outcome = caller.wait(caller.client().write(transaction));
      EXPECT_TRUE(outcome.result.succeeded) << outcome.status.to_string();
    }
    EXPECT_TRUE(wait_until([&] {
      const client::Outcome read = caller.wait(caller.client().read(first));
      if (!read.status.is_ok()) return false;
      if (std::get<kv::RangeResult>(read.result.results.at(0)).items.empty()) return true;
      began_ms = now_ms();
      return false;
    }));
    return now_ms() - began_ms;
  }
  static void expect_all_keys(Caller& caller, std::uint64_t keys) {
    kv::LeaseKeyPages pages(kLargeLease);
    client::Outcome page;
    do {
      page = caller.wait(caller.client().read(pages.next()));
    } while (!pages.take(page.status, page.result));
    EXPECT_EQ(std::get<kv::LeasesResult>(page.result.results.at(0)).leases.at(0).keys.size(), keys);
  }
  static std::uint64_t peak_bytes(pid_t pid) {
    const std::string status = read_file("/proc/" + std::to_string(pid) + "/status");
    return std::stoull(status.substr(status.find("VmHWM:") + 6)) << 10;
  }

  const bool long_run_ = std::getenv("HOLDFAST_LIMITS") != nullptr;
  const std::uint64_t keys_ = long_run_ ? GetParam().keys : 21'000;
  const kv::KeyRange all_{"/registry/", "/registry0"};
  Nodes nodes_{3, {}, [this](Nodes& made) {
                 made.members().options().etcd = true;
                 if (!long_run_) made.make_patient();  // CI's machine is busy with other things
               }};
};

TEST_P(LargeDelete, CostsNoLeadershipAndDelaysNoRenewal) {
  ASSERT_TRUE(nodes_.wait_ready());
  const std::uint16_t port = nodes_.members().node((nodes_.leader().value() + 1) % 3).etcd_port;
  Caller caller(nodes_);
  const auto grant = [&](base::LeaseId lease, std::uint64_t ttl_ms) {
    return caller.wait(caller.client().write({.then = {kv::GrantOperation{lease, ttl_ms}}}));
  };
  const bool expires = GetParam().how == DeleteCase::kExpiry;
  const std::uint64_t ttl_ms = (long_run_ ? 1000 : 4000) * time_scale();
  ASSERT_TRUE(grant(kLargeLease, expires ? 4000 * time_scale() : 3'600'000).status.is_ok());
  {
    client::LeaseKeeper keeper(caller.loop(), caller.options(), [](auto, const auto&) {});
    if (expires) keeper.keep(kLargeLease, 4000 * time_scale(), base::boot_ms());
    ASSERT_NO_FATAL_FAILURE(
        fill(caller, GetParam().how == DeleteCase::kRange ? base::LeaseId() : kLargeLease));
    if (GetParam().how != DeleteCase::kRange) expect_all_keys(caller, keys_);
    if (long_run_) (void)caller.loop().wait(kj::NEVER_DONE, 5000);  // for RocksDB's compactions
  }
  const base::Term term = grant(kSmallLease, ttl_ms).header.term;
  const LeaseRenewer renewer(port);
  std::ofstream("/proc/" + std::to_string(nodes_.pid(0)) + "/clear_refs") << "5";  // the peak
  const std::uint64_t resident = resident_bytes(nodes_.pid(0));
  const std::uint64_t took_ms = delete_all(caller);
  (void)caller.loop().wait(kj::NEVER_DONE, long_run_ ? 5000 : 200);  // a transfer takes a second
  std::printf("[ limit    ] %llu keys in %llu ms and %llu MiB more; a renewal took %llu ms\n",
              static_cast<unsigned long long>(keys_), static_cast<unsigned long long>(took_ms),
              static_cast<unsigned long long>((peak_bytes(nodes_.pid(0)) - resident) >> 20),
              static_cast<unsigned long long>(renewer.longest_ms));
  EXPECT_EQ(renewer.failed, 0u) << kLate;
  EXPECT_LT(renewer.longest_ms, ttl_ms / 2) << kLate;
  EXPECT_EQ(caller.wait(caller.client().read({})).header.term, term)
      << kLate << nodes_.last_words();
}

INSTANTIATE_TEST_SUITE_P(Limits, LargeDelete,
                         testing::Values(DeleteCase{"Range", DeleteCase::kRange, 200'000, 4096},
                                         DeleteCase{"Revoke", DeleteCase::kRevoke, 200'000, 4096},
                                         DeleteCase{"Expiry", DeleteCase::kExpiry, 500'000, 100}),
                         [](const auto& each) { return each.param.name; });

/// Go's client renews all its leases on one stream, also one that it is revoking.
TEST(KeepAlives, ALeaseThatIsBeingRevokedHoldsUpNoOtherOnItsStream) {
  Nodes nodes(1, {"--election-ms", "3000"},
              [](Nodes& made) { made.members().options().etcd = true; });
  ASSERT_TRUE(nodes.wait_ready());
  Caller caller(nodes);
  const kv::Transaction grants{
      .then = {kv::GrantOperation{kLargeLease, 600'000}, kv::GrantOperation{kSmallLease, 700'000}}};
  ASSERT_TRUE(caller.wait(caller.client().write(grants)).status.is_ok());
  ASSERT_EQ(nodes.holdfast({"fault", "stall-apply"}).exit_code, 0);
  auto revoked = caller.client().revoke(kLargeLease).eagerlyEvaluate(nullptr);
  const std::uint16_t port = nodes.members().node(0).etcd_port;
  ASSERT_TRUE(wait_until([&] {
    (void)caller.loop().wait(kj::NEVER_DONE, 50);
    return !is_renewed(port, kLargeLease, 300);
  }));
  Socket stream(port);
  stream.send(keep_alive_stream({kLargeLease, kLargeLease, kSmallLease}));
  std::string told;
  const auto comes = [&](const std::string& bytes) {
    told.clear();
    return wait_until(4000, [&] {
      return (told += stream.receive_until_closed(20)).find(bytes) != std::string::npos;
    });
  };
  EXPECT_TRUE(comes("\x10\x02\x18\xbc\x05")) << kLate << "ID 2, TTL 700";
  ASSERT_EQ(nodes.holdfast({"fault", "clear"}).exit_code, 0);
  EXPECT_TRUE(comes("\x10\x01")) << kLate << "ID 1";
  EXPECT_EQ(told.find("\x10\x01\x18"), std::string::npos) << kLate << "it has no TTL any more";
}

}  // namespace
}  // namespace cluster

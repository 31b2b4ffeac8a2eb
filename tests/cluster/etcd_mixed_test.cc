// Large and small calls at the etcd ports of a healthy cluster, by clients that never retry.
// HOLDFAST_MIXED_S=600 lets it run for ten minutes.
#include <gtest/gtest.h>

#include <atomic>
#include <cstdlib>
#include <iostream>
#include <string>
#include <thread>
#include <vector>

#include "base/clock.h"
#include "base/random.h"
#include "etcd/rpc.pb.h"
#include "etcd/source/grpc_client.h"
#include "tests/cluster/nodes.h"

namespace cluster {
namespace {

class MixedClient {
 public:
  MixedClient(std::uint16_t port, std::uint64_t seed)
      : client_({"127.0.0.1", port, false, "", "", ""}, 60'000), random_(seed) {}

  void small_call() {
    const std::string key = "small/" + std::to_string(random_.below(5000));
    etcd::rpc::TxnRequest txn;
    switch (random_.below(5)) {
      case 0:
        return call("KV/Put", put(key, 100));
      case 1:
        return call("KV/Range", range(key, "small0", 50));
      case 2:
        *txn.add_success()->mutable_request_put() = put(key, 2000);
        *txn.add_success()->mutable_request_range() = range(key, "", 0);
        return call("KV/Txn", txn);
      case 3: {
        etcd::rpc::LeaseGrantRequest grant;
        grant.set_ttl(5);
        return call("Lease/LeaseGrant", grant);
      }
      default:
        call("KV/Range", range(key, "", 0));
    }
  }

  void large_call() {
    const std::string key = "large/" + std::to_string(random_.below(40));
    etcd::rpc::TxnRequest txn;
    switch (random_.below(4)) {
      case 0:
        return call("KV/Put", put(key, 1'400'000));
      case 1:
        return call("KV/Range", range("large/", "large0", 0));
      case 2:
        *txn.add_success()->mutable_request_put() = put(key, 1'000'000);
        *txn.add_success()->mutable_request_range() = range("large/", "large0", 8);
        return call("KV/Txn", txn);
      default:
        etcd::rpc::DeleteRangeRequest remove;
        remove.set_key(key);
        remove.set_prev_kv(true);
        call("KV/DeleteRange", remove);
    }
  }

 private:
  etcd::rpc::PutRequest put(const std::string& key, std::size_t size) {
    etcd::rpc::PutRequest made;
    made.set_key(key);
    made.set_prev_kv(true);
    std::string& value = *made.mutable_value();
    while (value.size() < size) value += std::to_string(random_.next());
    return made;
  }
  static etcd::rpc::RangeRequest range(const std::string& key, const std::string& end, int limit) {
    etcd::rpc::RangeRequest made;
    made.set_key(key);
    made.set_range_end(end);
    made.set_limit(limit);
    return made;
  }
  void call(const std::string& method, const google::protobuf::Message& request) {
    const auto reply = client_.call("/etcdserverpb." + method, request.SerializeAsString(), "");
    ASSERT_TRUE(reply.is_ok()) << method << ": " << reply.status().to_string();
    ASSERT_EQ(reply->code, 0) << method << ": " << reply->text;
  }

  etcd::source::GrpcClient client_;
  base::Random random_;
};

TEST(EtcdMixed, EveryCallSucceeds) {
  const char* const seconds = std::getenv("HOLDFAST_MIXED_S");
  Nodes nodes(3, {}, [](Nodes& made) { made.members().options().etcd = true; });
  ASSERT_TRUE(nodes.wait_ready());
  const std::uint64_t end_ms = base::boot_ms() + 1000 * std::stoull(seconds ? seconds : "4");
  std::atomic<int> small = 0, large = 0;
  std::vector<std::thread> clients;
  for (std::size_t i = 0; i < 18; ++i) {
    clients.emplace_back([&, i, port = nodes.members().node(i % 3).etcd_port] {
      MixedClient client(port, i + 1);
      const bool is_large = i < 6;
      for (; base::boot_ms() < end_ms && !HasFailure(); ++(is_large ? large : small))
        is_large ? client.large_call() : client.small_call();
    });
  }
  for (std::thread& each : clients) each.join();
  std::cout << small << " small and " << large << " large calls\n";
  EXPECT_GT(large, 0);
}

}  // namespace
}  // namespace cluster

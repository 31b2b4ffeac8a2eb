// Many requests at each limit of docs/limits.md, sent by one client at once. They may take as
// long as they need. But another client, which writes one key after the other, must not wait for
// them. By default the two worst limits meet 50 requests. HOLDFAST_LIMITS=all lets each limit meet
// 1,000, which takes a minute.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "kv/types.h"
#include "tests/cluster/caller.h"
#include "tests/cluster/lateness.h"
#include "tests/cluster/writers.h"

namespace cluster {
namespace {

constexpr int kKeys = 99'000;  // a transaction that writes may visit 100,000
constexpr std::uint64_t kLongestWaitMs = 1000;
constexpr std::uint32_t kTimeoutMs = 5000;
constexpr double kRepeatedS = 10;  // of its earlier work a member may repeat when it starts again

bool all() {
  return std::getenv("HOLDFAST_LIMITS") != nullptr;
}

std::string key_of(int number) {
  char key[16];
  std::snprintf(key, sizeof key, "k/%06d", number);
  return key;
}

/// Puts kKeys keys, in transactions of the largest size.
void fill(Caller& caller) {
  const int each = static_cast<int>(kv::Limits().operations);
  auto puts = kj::heapArrayBuilder<kj::Promise<void>>((kKeys + each - 1) / each);
  for (int next = 0; next < kKeys; next += each) {
    kv::Transaction transaction;
    for (int i = next; i < std::min(next + each, kKeys); ++i)
      transaction.then.push_back(kv::PutOperation{key_of(i), "v"});
    puts.add(caller.client().write(std::move(transaction)).then([](client::Outcome&& outcome) {
      EXPECT_TRUE(outcome.status.is_ok()) << outcome.status.to_string();
    }));
  }
  ASSERT_TRUE(caller.loop().wait(kj::joinPromises(puts.finish()), 60'000 * time_scale()));
}

kv::Transaction count_and_put(int) {
  kv::RangeOperation count{{"k/", "k0"}};
  count.count_only = true;
  return {.then = {count, kv::PutOperation{"counted", "v"}}};
}
kv::Transaction put_the_largest_value(int i) {
  return {.then = {kv::PutOperation{"value/" + std::to_string(i % 4),
                                    std::string(kv::Limits().value_bytes, 'v')}}};
}
/// As many puts as may stand in a transaction and those within it.
kv::Transaction put_many_keys(int) {
  const kv::Limits limits;
  kv::Transaction outer;
  int next = 0;
  for (std::size_t left = limits.all_operations; left > 1;) {
    kv::Transaction inner;
    --left;  // the inner transaction is an operation, too
    for (; inner.then.size() < limits.operations && left > 0; --left)
      inner.then.push_back(kv::PutOperation{"many/" + std::to_string(next++), "v"});
    outer.then.push_back(std::move(inner));
  }
  return outer;
}
/// The first five of these find 19,800 keys each, and the others none.
kv::Transaction delete_many_keys(int i) {
  constexpr int kEach = kKeys / 5;
  const int from = i % 5 * kEach;
  return {.then = {kv::DeleteOperation{{key_of(from), key_of(from + kEach)}}}};
}
kv::Transaction read_the_largest_answer(int) {
  return {.then = {kv::RangeOperation{{"value/", "value0"}}}};
}
kv::Transaction read_all_keys(int) {
  kv::RangeOperation count{{"k/", "k0"}};
  count.count_only = true;
  return {.then = {count}};
}
kv::Transaction grant(int i) {
  const auto lease = base::LeaseId(1000 + static_cast<std::uint64_t>(i));
  return {.then = {kv::GrantOperation{.lease = lease, .ttl_ms = 60'000}}};
}

struct Limit {
  const char* name;
  bool writes;
  bool always;  // also in the short run
  kv::Transaction (*request)(int number);
};
constexpr Limit kLimits[] = {
    // in this order, because the deletes remove what others need
    {"keys that a writing transaction reads", true, false, count_and_put},
    {"keys that a read counts", false, false, read_all_keys},
    {"a value", true, false, put_the_largest_value},
    {"an answer", false, false, read_the_largest_answer},
    {"operations of a transaction", true, true, put_many_keys},
    {"leases", true, false, grant},
    {"keys that a transaction deletes", true, true, delete_many_keys},
};

TEST(Limits, RequestsAtALimitHoldUpNobody) {
  Nodes nodes(3);
  ASSERT_TRUE(nodes.wait_ready());
  Caller caller(nodes);
  ASSERT_NO_FATAL_FAILURE(fill(caller));
  const int requests = all() ? 1000 : 50;
  for (const Limit& limit : kLimits) {
    if (!all() && !limit.always) continue;
    Writers innocent({.endpoints = nodes.endpoints(), .clients = 1, .in_flight = 1});
    (void)caller.loop().wait(kj::NEVER_DONE, 300);
    const std::uint64_t began_ms = lab::Cluster::now_ms();
    int done = 0, ended = 0;
    std::map<base::Code, int> failed;
    client::Options options = caller.options();
    options.timeout_ms = kTimeoutMs;  // so that nothing is left for the next limit
    const auto client = client::Client::make(caller.loop(), options).value();
    std::vector<kj::Promise<void>> calls;
    for (int i = 0; i < requests; ++i) {
      kv::Transaction transaction = limit.request(i);
      auto outcome = limit.writes ? client->write(std::move(transaction))
                                  : client->read(std::move(transaction));
      calls.push_back(outcome
                          .then([&](client::Outcome&& told) {
                            ++ended;
                            told.status.is_ok() ? ++done : ++failed[told.status.code()];
                          })
                          .eagerlyEvaluate(nullptr));
    }
    while (ended < requests) (void)caller.loop().wait(kj::NEVER_DONE, 50);
    const std::uint64_t ended_ms = lab::Cluster::now_ms();
    innocent.stop();
    const std::uint64_t wait_ms = innocent.longest_gap_ms(began_ms, ended_ms);
    std::printf("[ limit    ] %-40s %4d of %d done in %llu ms; a write waited %llu ms\n",
                limit.name, done, requests, static_cast<unsigned long long>(ended_ms - began_ms),
                static_cast<unsigned long long>(wait_ms));
    for (const auto& [code, count] : failed)
      std::printf("[ limit    ] %-40s %4d: %s\n", "", count, base::traits(code).name.data());
    std::fflush(stdout);
    // The short run is for machines that are busy with other things, too.
    EXPECT_LE(wait_ms, kLongestWaitMs * (all() ? 1 : 4) * time_scale()) << kLate << limit.name;
    EXPECT_EQ(innocent.refused() + innocent.unknown(), 0u) << limit.name;
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      const auto again_s =
          metric(nodes.http_port(i), "holdfast_server_unflushed_work_seconds").value_or(kRepeatedS);
      EXPECT_LT(again_s, kRepeatedS) << "a restart of " << nodes.name(i) << " would take so long";
    }
  }
}

}  // namespace
}  // namespace cluster

#include "jepsen/contents.h"

#include "base/hash.h"
#include "client/client.h"

namespace jepsen {
namespace {

constexpr std::uint32_t kReadMs = 10'000;

void add_item(const kv::KeyValue& item, base::Hasher& to) {
  to.add(item.key).add(item.value).add(item.version);
  to.add(item.create_revision.value).add(item.modify_revision.value).add(item.lease.value);
}

/// Reads with a client that asks only this member, and that accepts what this member has.
base::Result<std::uint64_t> hash_of(lab::Cluster& cluster, std::size_t member, base::Revision at) {
  constexpr std::uint64_t kKeysAPart = 1000;
  client::Options options;
  options.endpoints = {cluster.node(member).endpoint()};
  options.pinned = true;
  options.timeout_ms = kReadMs * cluster.time_scale();
  options.silence_ms *= cluster.time_scale();
  const auto client = client::Client::make(cluster.loop(), options).value();
  base::Hasher hasher;
  kv::RangeOperation part{{std::string(1, '\x01'), std::string(kv::kToTheEnd)}, kKeysAPart};
  part.revision = at;
  for (bool more = true; more;) {
    kv::Transaction transaction;
    transaction.then.push_back(part);
    const client::Outcome outcome = cluster.loop().wait_for(
        client->read(std::move(transaction), client::Consistency::kSerializable),
        2 * std::uint64_t{options.timeout_ms},
        client::failed_outcome({base::Code::kTimeout, "no answer"}));
    if (!outcome.status.is_ok()) return outcome.status;
    const auto& found = std::get<kv::RangeResult>(outcome.result.results.front());
    for (const kv::KeyValue& item : found.items) add_item(item, hasher);
    more = found.more && !found.items.empty();
    if (!more) continue;
    part.range.begin = found.items.back().key + '\0';
    part.uncounted = true;
  }
  return hasher.value();
}

}  // namespace

base::Result<Value> contents_of(lab::Cluster& cluster, base::Revision at) {
  Value contents = Value::map();
  for (const std::size_t i : cluster.all()) {
    constexpr int kTries = 100;
    constexpr std::uint64_t kBetweenMs = 100;
    auto hash = hash_of(cluster, i, at);
    // A follower learns a little later than the leader that an entry is committed.
    for (int tries = 1; tries < kTries && hash.status().code() == base::Code::kFutureRevision;
         ++tries) {
      cluster.sleep_ms(kBetweenMs);
      hash = hash_of(cluster, i, at);
    }
    if (!hash.is_ok())
      return base::Status(hash.status().code(), cluster.name(i) + ": " + hash.status().detail());
    contents.set(cluster.name(i), Value::text_of(base::to_hex(hash.value()) + " at revision " +
                                                 std::to_string(at.value)));
  }
  return contents;
}

}  // namespace jepsen

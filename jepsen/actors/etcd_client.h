// What the holders of locks and the keepers of leases at etcd's API have in common. Each of them is
// a thread that makes one blocking call after the other.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/random.h"
#include "jepsen/apis/etcd.h"
#include "jepsen/apis/etcd_messages.h"
#include "jepsen/harness.h"

namespace jepsen {

/// It stays with one member until a call fails, and then goes to the next.
class EtcdClient {
 public:
  EtcdClient(Harness& harness, const EtcdMembers& members, std::string name, std::size_t number);

  /// Each of these returns nothing if the outcome is not known.
  std::optional<std::int64_t> grant(std::uint64_t ttl_s);
  /// The time to live in seconds. Zero: the lease has ended.
  std::optional<std::int64_t> renew(std::int64_t lease);
  std::optional<client::Outcome> perform(const kv::Transaction& transaction);
  /// Returns true if the lease is surely gone.
  bool revoke(std::int64_t lease);
  /// A new connection to the present member.
  std::unique_ptr<etcd::source::GrpcClient> connect() const;

  /// Notes of all threads are written in the order of these calls.
  void note(const char* f, Value value, std::uint64_t revision = 0) const;
  void meet(const char* hard_case) const;
  std::uint64_t draw_ms(std::uint64_t least, std::uint64_t most);
  void sleep(std::uint64_t least_ms, std::uint64_t most_ms);

  Harness& harness;
  const EtcdMembers& members;
  const std::string name;
  base::Random random;

 private:
  std::optional<etcd::source::GrpcReply> call(const EtcdCall& call);
  void move_on();

  std::size_t member_;
  std::unique_ptr<etcd::source::GrpcClient> grpc_ = connect();
};

}  // namespace jepsen

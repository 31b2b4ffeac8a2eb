#include "cli/keys/ttl_lease.h"

#include "base/hash.h"
#include "base/system_random.h"
#include "cli/command/print.h"

namespace client::ctl {
namespace {

/// The id that has the same lower bits as `number`. etcd's ids have a sign, and those that the
/// cluster chooses are low.
base::LeaseId tagged(std::uint64_t number, std::uint64_t ttl_ms) {
  constexpr int kRandomBits = 40;
  const std::uint64_t random = number & ((std::uint64_t{1} << kRandomBits) - 1);
  const std::uint64_t hash = base::Hasher().add(random).add(ttl_ms).value() >> (kRandomBits + 2);
  return base::LeaseId(std::uint64_t{1} << 62 | hash << kRandomBits | random);
}

bool has_one_key(BlockingClient& client, base::LeaseId lease) {
  const Outcome outcome =
      client.read({.then = {kv::LeasesOperation{lease}}}, Consistency::kLinearizable);
  const auto* found = only<kv::LeasesResult>(outcome);
  return found != nullptr && !found->leases.empty() && found->leases[0].attached == 1;
}

}  // namespace

base::Result<base::LeaseId> draw_ttl_lease(std::uint64_t ttl_ms) {
  const auto drawn = base::system_random();
  if (!drawn) return drawn.status();
  return tagged(drawn.value(), ttl_ms);
}

base::Result<base::LeaseId> draw_private_lease() {
  const auto drawn = base::system_random();
  if (!drawn) return drawn.status();
  return base::LeaseId(drawn.value() >> 2 | 1);  // below every tag
}

bool outlasts_a_write(std::uint64_t ttl_ms, std::uint64_t timeout_ms) {
  constexpr std::uint64_t kCalls = 4;  // a renewal, the session, the write, and a renewal again
  return ttl_ms >= kCalls * timeout_ms;
}

base::Result<base::LeaseId> renew_ttl_lease(BlockingClient& client, const std::string& key,
                                            std::uint64_t ttl_ms, const kv::Transaction& put) {
  const Outcome outcome =
      client.read({.compares = put.compares,
                   .then = {kv::RangeOperation{.range = {key, ""}, .keys_only = true}},
                   .fences = put.fences},
                  Consistency::kLinearizable);
  // Other errors are left to the put: a user may write a key without the permission to read it.
  if (outcome.status.retryable()) return outcome.status;
  const auto* found = only<kv::RangeResult>(outcome);
  if (found == nullptr || found->items.empty()) return base::LeaseId();
  const base::LeaseId lease = found->items[0].lease;
  if (lease != tagged(lease.value, ttl_ms) || !has_one_key(client, lease)) return base::LeaseId();
  const auto renewed = client.lease_times({lease}, true);
  return renewed && renewed->at(0).ttl_ms == ttl_ms ? lease : base::LeaseId();
}

}  // namespace client::ctl

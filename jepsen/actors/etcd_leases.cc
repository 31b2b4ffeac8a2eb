// Actors that keep leases at etcd's API, look whether the leases still exist, and then let them
// end.
#include <algorithm>

#include "base/text.h"
#include "jepsen/actors.h"
#include "jepsen/actors/etcd_client.h"
#include "jepsen/workloads/keys.h"

namespace jepsen {
namespace {

/// Keeps one lease after another. Each lease has a key of its own.
class EtcdKeeper {
 public:
  EtcdKeeper(Harness& harness, const EtcdMembers& members, std::size_t number)
      : client_(harness, members, "lease-" + std::to_string(number), number),
        folder_("lease/" + std::to_string(number) + "/"),
        ttl_s_(std::uint64_t{3} * harness.how.time_scale) {}

  void run(const std::stop_token& stop, const std::atomic<bool>& has_recovered) {
    while (!stop.stop_requested()) keep_one(stop);
    if (has_recovered) await_their_ends();
  }

 private:
  std::uint64_t now_ns() const { return client_.harness.recorder.now_ns(); }
  std::string key_of(std::int64_t lease) const { return folder_ + std::to_string(lease); }
  static Value about(std::int64_t lease) {
    return Value::map().set("lease",
                            Value::text_of(base::to_hex(static_cast<std::uint64_t>(lease))));
  }

  void keep_one(const std::stop_token& stop) {
    std::uint64_t asked_ns = now_ns();
    const auto lease = client_.grant(ttl_s_);
    if (!lease) return;
    all_.push_back(*lease);
    // Only a lease whose key surely exists counts as kept, since the checker looks for the key.
    const base::LeaseId id(static_cast<std::uint64_t>(*lease));
    if (!client_.perform({.then = {kv::PutOperation{key_of(*lease), "kept", false, id}}})) return;
    kept("granted", *lease, asked_ns);
    for (std::uint64_t left = client_.random.between(40, 150); left > 0; --left) {
      if (stop.stop_requested()) return;
      client_.sleep(100, 100);
      if (left % 5 != 0) {
        if (look(*lease) == false) return;
        continue;
      }
      asked_ns = now_ns();
      const auto ttl = client_.renew(*lease);
      if (ttl && *ttl <= 0) return looked(*lease, false, asked_ns);
      if (ttl) kept("renewed", *lease, asked_ns);
    }
  }

  void kept(const char* f, std::int64_t lease, std::uint64_t asked_ns) {
    client_.note(f, about(lease)
                        .set("ttl_ms", Value::of_count(ttl_s_ * 1000))
                        .set("asked_ns", Value::of_count(asked_ns)));
  }
  void looked(std::int64_t lease, bool is_there, std::uint64_t begun_ns) {
    client_.note("looked", about(lease)
                               .set("there", Value::of(is_there ? 1 : 0))
                               .set("begun_ns", Value::of_count(begun_ns)));
  }

  /// Whether the key of the lease exists; nothing if there was no answer.
  std::optional<bool> look(std::int64_t lease) {
    const std::uint64_t begun_ns = now_ns();
    const auto outcome = client_.perform({.then = {range_of(key_of(lease))}});
    if (!outcome) return std::nullopt;
    const bool is_there = item_of(*outcome, 0) != nullptr;
    looked(lease, is_there, begun_ns);
    return is_there;
  }

  /// etcd's API promises no time for an expiry, and a new leader extends each lease. So the bound
  /// is generous.
  void await_their_ends() {
    const std::uint64_t within_ms = 3 * ttl_s_ * 1000;
    for (const std::int64_t lease : all_)
      client_.note("dropped", about(lease).set("gone_within_ms", Value::of_count(within_ms)));
    const std::uint64_t end_ns = now_ns() + (within_ms + client_.members.timeout_ms) * kNsPerMs;
    for (const std::int64_t lease : all_) {
      while (look(lease) != false && now_ns() < end_ns) client_.sleep(200, 200);
    }
  }

  EtcdClient client_;
  const std::string folder_;
  const std::uint64_t ttl_s_;
  std::vector<std::int64_t> all_;
};

class EtcdLeases final : public Actor {
 public:
  EtcdLeases(Harness& harness, const EtcdMembers& members) : harness_(harness), members_(members) {}

  void begin() override {
    constexpr std::size_t kKeepers = 8;
    for (std::size_t number = 1; number <= kKeepers; ++number) {
      threads_.start([this, number](const std::stop_token& stop) {
        EtcdKeeper(harness_, members_, number).run(stop, has_recovered_);
      });
    }
  }
  void end() override {
    has_recovered_ = true;
    threads_.request_stop();
    (void)harness_.wait_until([this] { return threads_.have_ended(); }, kPatienceMs);
  }

 private:
  Harness& harness_;
  const EtcdMembers& members_;
  std::atomic<bool> has_recovered_ = false;
  Threads threads_;
};

}  // namespace

std::unique_ptr<Actor> make_etcd_leases(Harness& harness, const EtcdMembers& members) {
  return std::make_unique<EtcdLeases>(harness, members);
}

}  // namespace jepsen

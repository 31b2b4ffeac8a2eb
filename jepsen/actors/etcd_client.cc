#include "jepsen/actors/etcd_client.h"

#include <chrono>
#include <thread>

#include "etcd/grpc_status.h"

namespace jepsen {

EtcdClient::EtcdClient(Harness& its_harness, const EtcdMembers& its_members, std::string its_name,
                       std::size_t number)
    : harness(its_harness),
      members(its_members),
      name(std::move(its_name)),
      random(harness.how.seed * 47 + number),
      member_(number % members.endpoints.size()) {}

std::unique_ptr<etcd::source::GrpcClient> EtcdClient::connect() const {
  return std::make_unique<etcd::source::GrpcClient>(members.endpoints[member_], members.timeout_ms);
}

void EtcdClient::move_on() {
  member_ = (member_ + 1) % members.endpoints.size();
  grpc_ = connect();
  sleep(20, 60);
}

std::optional<etcd::source::GrpcReply> EtcdClient::call(const EtcdCall& call) {
  auto reply = grpc_->call(call.path, call.request, "");
  if (reply && (reply->code == etcd::kOk || reply->code == etcd::kNotFound))
    return std::move(reply).value();
  move_on();
  return std::nullopt;
}

std::optional<std::int64_t> EtcdClient::grant(std::uint64_t ttl_s) {
  const auto reply = call(etcd_grant_call(ttl_s));
  return reply ? etcd_lease_of(reply->message) : std::nullopt;
}

bool EtcdClient::revoke(std::int64_t lease) {
  return call(etcd_revoke_call(lease)).has_value();
}

std::optional<std::int64_t> EtcdClient::renew(std::int64_t lease) {
  const EtcdCall renewal = etcd_renew_call(lease);
  const auto stream = connect();
  if (stream->begin(renewal.path).is_ok() && stream->send(renewal.request).is_ok()) {
    const auto answer = stream->receive(members.timeout_ms / 2);
    if (answer && answer.value()) return etcd_ttl_of(*answer.value());
  }
  move_on();
  return std::nullopt;
}

std::optional<client::Outcome> EtcdClient::perform(const kv::Transaction& transaction) {
  const EtcdCall asked =
      etcd_call_of(transaction, client::Consistency::kLinearizable, members.prefix);
  const auto reply = call(asked);
  if (!reply) return std::nullopt;
  client::Outcome outcome = etcd_outcome_of(asked.path, *reply, members.prefix);
  return outcome.status.is_ok() ? std::optional(std::move(outcome)) : std::nullopt;
}

void EtcdClient::note(const char* f, Value value, std::uint64_t revision) const {
  Event event;
  event.actor = name;
  event.f = f;
  event.value = std::move(value);
  event.revision = revision;
  harness.loop.post([&recorder = harness.recorder, event] { recorder.record(event); });
}

void EtcdClient::meet(const char* hard_case) const {
  harness.loop.post([&cases = harness.cases, hard_case] { cases.meet(hard_case); });
}

std::uint64_t EtcdClient::draw_ms(std::uint64_t least, std::uint64_t most) {
  return random.between(least, most) * harness.how.time_scale;
}

void EtcdClient::sleep(std::uint64_t least_ms, std::uint64_t most_ms) {
  std::this_thread::sleep_for(std::chrono::milliseconds(draw_ms(least_ms, most_ms)));
}

}  // namespace jepsen

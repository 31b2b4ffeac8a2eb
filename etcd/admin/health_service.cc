// The service Health of gRPC itself, which balancers and probes of Kubernetes ask. As in etcd, its
// answer says only that this port serves. Whether there is a leader is on the page /health.
#include "etcd/backend/backend.h"

namespace etcd {
namespace {

using Asked = rpc::HealthCheckRequest;
using Health = rpc::HealthCheckResponse;

kj::Promise<Answer> check_health(Backend&, std::unique_ptr<Asked> request) {
  if (!request->service().empty()) return refuse({kNotFound, "unknown service"});
  auto health = std::make_unique<Health>();
  health->set_status(Health::SERVING);
  return Answer{{}, std::move(health)};
}

/// Tells the health once, since it does not change until the port ends, and the call with it.
class HealthWatch final : public Call {
 public:
  explicit HealthWatch(Reply& reply) : reply_(reply) {}
  void take(std::unique_ptr<Message> message) override {
    const bool known = static_cast<Asked&>(*message).service().empty();
    Health health;
    health.set_status(known ? Health::SERVING : Health::SERVICE_UNKNOWN);
    reply_.send(health);
  }
  void ended() override {}

 private:
  Reply& reply_;
};

}  // namespace

std::vector<Method> health_methods() {
  Method watch{.grpc_path = "/grpc.health.v1.Health/Watch", .json_path = "", .streams = true};
  watch.request = [] { return std::make_unique<Asked>(); };
  watch.begin = [](Backend&, Reply& reply) { return std::make_unique<HealthWatch>(reply); };
  return {method<Asked>("/grpc.health.v1.Health/Check", "", check_health), std::move(watch)};
}

}  // namespace etcd

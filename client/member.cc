// Questions to one member over a connection of its own: status(), health(), traces(), fault() and
// ask_to_found() of client/client.h.
#include <kj/timer.h>

#include "base/clock.h"
#include "client/channel.h"
#include "client/client.h"
#include "client/member_api.h"
#include "client/wire.h"
#include "schema/members_codec.h"
#include "schema/status_codec.h"

namespace client {
namespace {

struct Connection {
  std::unique_ptr<net::RpcClient> rpc;
  schema::Holdfast::Client member;
};

base::Status unavailable(const std::string& endpoint, const std::string& why) {
  return base::Status(base::Code::kUnavailable, endpoint + ": " + why);
}

/// The member does not accept the certificate of this client, or its lack of one.
base::Status refused(const std::string& endpoint, const std::string& why) {
  return base::Status(base::Code::kUnauthenticated, endpoint + ": " + why);
}

/// Connects, asks with `question`, and returns the answer. A failure or a time-out becomes
/// kUnavailable, and a refusal of this client kUnauthenticated. The dial has `timeout_ms`, and so
/// has the question, with twice the time of the dial on top: that is the distance.
template <class T, class Question>
kj::Promise<base::Result<T>> ask(net::Loop& loop, const std::string& endpoint,
                                 std::uint32_t timeout_ms, Question question,
                                 IdentityPtr identity = nullptr) {
  auto address = net::parse_address(endpoint);
  if (!address.is_ok()) return base::Result<T>(address.status());
  const auto late = [endpoint, timeout_ms]() -> base::Result<T> {
    return unavailable(endpoint, "no answer within " + std::to_string(timeout_ms) + " ms");
  };
  const std::uint64_t began_ms = base::boot_ms();
  return net::dial(loop, address.value(), timeout_ms)
      .then([=, &loop](std::shared_ptr<net::Socket> socket) mutable {
        auto rpc = net::RpcClient::make(loop, std::move(socket), net::ConnectionLimits{});
        auto member = rpc->bootstrap().castAs<schema::Holdfast>();
        auto connection = kj::heap<Connection>(Connection{std::move(rpc), kj::mv(member)});
        const net::RpcClient& rpc_client = *connection->rpc;
        auto promise = introduce(loop, connection->member, identity)
                           .then([question](schema::Holdfast::Client&& known) mutable {
                             return question(known);
                           })
                           .catch_([&rpc_client, endpoint](kj::Exception&& e) -> base::Result<T> {
                             if (!rpc_client.refusal().empty())
                               return refused(endpoint, rpc_client.refusal());
                             return unavailable(endpoint, describe(e, endpoint));
                           });
        const std::uint64_t wait_ms =
            timeout_ms + 2 * std::min(base::boot_ms() - began_ms, kMaxRoundTripMs);
        return promise.attach(kj::mv(connection))
            .exclusiveJoin(loop.timer().afterDelay(wait_ms * kj::MILLISECONDS).then(kj::cp(late)));
      })
      .catch_([=](kj::Exception&& e) -> base::Result<T> {
        if (base::boot_ms() >= began_ms + timeout_ms) return late();
        const std::string why = describe(e, endpoint);
        return e.getType() == kj::Exception::Type::FAILED ? refused(endpoint, why)
                                                          : unavailable(endpoint, why);
      });
}

}  // namespace

kj::Promise<base::Result<MemberStatus>> status(net::Loop& loop, std::string endpoint,
                                               std::uint32_t timeout_ms) {
  return ask<MemberStatus>(loop, endpoint, timeout_ms, [](schema::Holdfast::Client& member) {
    return member.statusRequest().send().then(
        [](capnp::Response<schema::Holdfast::StatusResults>&& reply) -> base::Result<MemberStatus> {
          return schema::read(reply.getStatus());
        });
  });
}

kj::Promise<base::Result<std::string>> health(net::Loop& loop, std::string endpoint,
                                              std::uint32_t timeout_ms) {
  return ask<std::string>(loop, endpoint, timeout_ms, [](schema::Holdfast::Client& member) {
    return member.healthRequest().send().then(
        [](capnp::Response<schema::Holdfast::HealthResults>&& reply) -> base::Result<std::string> {
          return std::string(reply.getJson().cStr());
        });
  });
}

kj::Promise<base::Result<std::string>> traces(net::Loop& loop, std::string endpoint,
                                              std::uint32_t timeout_ms,
                                              std::shared_ptr<Identity> identity) {
  return ask<std::string>(
      loop, endpoint, timeout_ms,
      [endpoint](schema::Holdfast::Client& member) {
        return member.tracesRequest().send().then(
            [endpoint](capnp::Response<schema::Holdfast::TracesResults>&& reply)
                -> base::Result<std::string> {
              if (const base::Status told = schema::read_status(reply); !told.is_ok())
                return base::Status(told.code(), endpoint + ": " + told.detail());
              return std::string(reply.getJson().cStr());
            });
      },
      std::move(identity));
}

kj::Promise<base::Result<std::vector<Fault>>> fault(net::Loop& loop, std::string endpoint,
                                                    FaultChange change, std::uint32_t timeout_ms,
                                                    std::shared_ptr<Identity> identity) {
  using Faults = std::vector<Fault>;
  return ask<Faults>(
      loop, endpoint, timeout_ms,
      [endpoint, change](schema::Holdfast::Client& member) {
        auto request = member.faultRequest();
        request.setName(change.name);
        request.setOn(change.kind == FaultChange::Kind::kSet);
        request.setClear(change.kind == FaultChange::Kind::kClear);
        request.setForMs(change.for_ms);
        auto parameters = request.initParameters(static_cast<unsigned>(change.parameters.size()));
        for (unsigned i = 0; i < parameters.size(); ++i) {
          parameters[i].setName(change.parameters[i].first);
          parameters[i].setValue(change.parameters[i].second);
        }
        return request.send().then(
            [endpoint](
                capnp::Response<schema::Holdfast::FaultResults>&& reply) -> base::Result<Faults> {
              if (const base::Status told = schema::read_status(reply); !told.is_ok())
                return base::Status(told.code(), endpoint + ": " + told.detail());
              return schema::read(reply.getFaults());
            });
      },
      std::move(identity));
}

kj::Promise<base::Status> ask_to_found(net::Loop& loop, std::string endpoint, std::string members,
                                       std::uint32_t timeout_ms) {
  MemberChange change;
  change.kind = MemberChange::Kind::kFound;
  change.name = std::move(members);
  const auto is_open = std::make_shared<bool>(false);
  const auto question = [=](schema::Holdfast::Client& member) {
    auto request = member.submitRequest();
    request.setDeadlineMs(timeout_ms);
    schema::write(change, request.initCalls(1)[0].initMembers());
    *is_open = true;
    return request.send().then(
        [is_open](capnp::Response<schema::Holdfast::SubmitResults>&& reply) -> base::Result<bool> {
          const auto outcome = reply.getOutcomes()[0];
          *is_open = false;
          const base::Status status = read_outcome(outcome).status;
          if (!status.is_ok()) return status;
          return true;
        });
  };
  return ask<bool>(loop, endpoint, timeout_ms, question).then([is_open](base::Result<bool>&& told) {
    return *is_open ? base::Status(base::Code::kTimeout, told.status().detail()) : told.status();
  });
}

}  // namespace client

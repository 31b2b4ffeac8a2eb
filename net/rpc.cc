// Cap'n Proto RPC between two processes over net::MessageStream. Cap'n Proto's own TwoPartyServer
// does not let us set these limits. So its three parts (stream, network and RPC system) are put
// together here.
#include <utility>

#include "net/connection.h"
#include "net/message_stream.h"

namespace net {
namespace {

using Side = capnp::rpc::twoparty::Side;

capnp::ReaderOptions reader_options(const ConnectionLimits& limits) {
  capnp::ReaderOptions options;
  // Cap'n Proto refuses to send a larger message. Readers may go over a message several times,
  // which MessageStream allows for.
  options.traversalLimitInWords = limits.message_bytes / sizeof(capnp::word);
  return options;
}

/// With so much unanswered, Cap'n Proto stops reading the whole connection. So this is only a last
/// resort behind the limits of the servers themselves.
std::size_t flow_limit_words(const ConnectionLimits& limits) {
  return 2 * limits.message_bytes / sizeof(capnp::word);
}

struct Served {
  Served(Loop& loop, std::shared_ptr<Socket> socket, capnp::Capability::Client bootstrap,
         const ConnectionLimits& limits)
      : stream(loop, std::move(socket), limits, true),
        network(stream, Side::SERVER, reader_options(limits)),
        system(capnp::makeRpcServer(network, kj::mv(bootstrap))) {
    system.setFlowLimit(flow_limit_words(limits));
  }
  MessageStream stream;
  capnp::TwoPartyVatNetwork network;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> system;
};

class TwoPartyClient final : public RpcClient {
 public:
  TwoPartyClient(Loop& loop, std::shared_ptr<Socket> socket, const ConnectionLimits& limits)
      : socket_(socket),
        stream_(loop, std::move(socket), limits, false),
        network_(stream_, Side::CLIENT, reader_options(limits)),
        system_(capnp::makeRpcClient(network_)) {}

  capnp::Capability::Client bootstrap() override {
    capnp::MallocMessageBuilder message(4);
    auto vat = message.getRoot<capnp::rpc::twoparty::VatId>();
    vat.setSide(Side::SERVER);
    return system_.bootstrap(vat);
  }
  void pack() override { stream_.pack(); }
  void send_differences(SecretFinder find_secret) override {
    stream_.send_differences(find_secret);
  }
  kj::Promise<void> on_disconnect() override {
    return network_.onDisconnect().exclusiveJoin(socket_->on_close());
  }
  const std::string& refusal() const override { return socket_->refusal(); }
  std::size_t queued_bytes() const override { return socket_->queued_bytes(); }
  bool moved() override {
    const std::size_t arrived = std::exchange(arrived_, socket_->available());
    const std::size_t left = std::exchange(left_, socket_->unacknowledged_bytes());
    // The kernel of a stopped process acknowledges small messages, too, but leaves no rest of them.
    return arrived_ > arrived || (left_ > 0 && left_ < left);
  }

 private:
  const std::shared_ptr<Socket> socket_;
  MessageStream stream_;
  capnp::TwoPartyVatNetwork network_;
  capnp::RpcSystem<capnp::rpc::twoparty::VatId> system_;
  // At the last moved(), in bytes: of an incomplete message, and of what was sent.
  std::size_t arrived_ = 0;
  std::size_t left_ = 0;
};

}  // namespace

kj::Promise<void> serve_rpc(Loop& loop, std::shared_ptr<Socket> socket,
                            capnp::Capability::Client bootstrap, const ConnectionLimits& limits) {
  auto served = kj::heap<Served>(loop, std::move(socket), kj::mv(bootstrap), limits);
  auto gone = served->network.onDisconnect();
  return gone.attach(kj::mv(served));
}

std::unique_ptr<RpcClient> RpcClient::make(Loop& loop, std::shared_ptr<Socket> socket,
                                           const ConnectionLimits& limits) {
  return std::make_unique<TwoPartyClient>(loop, std::move(socket), limits);
}

}  // namespace net

// A link asks the other end for an object, and then sends its calls to that object. Here a flipped
// bit altered the answer, so that it named no object. Every call then failed at once. The bug: no
// call was under way, so nothing seemed to be silent, and the link was kept for ever.
//
// Found by the scenario corrupt-frames.
#include <gtest/gtest.h>

#include <kj/exception.h>

#include "net/connection.h"
#include "net/peer/identify.h"
#include "net/peer/links.h"
#include "schema/peer.capnp.h"

namespace net::peer {
namespace {

class Peer final : public schema::Peer::Server {
 public:
  Peer(bool broken, std::uint64_t& delivered) : broken_(broken), delivered_(delivered) {}
  kj::Promise<void> identify(IdentifyContext context) override {
    context.getResults().setCluster(1);
    context.getResults().setMember(2);
    context.getResults().setProtocol(kProtocol);
    return kj::READY_NOW;
  }
  kj::Promise<void> receiving(ReceivingContext) override { return kj::READY_NOW; }
  kj::Promise<void> deliver(DeliverContext) override {
    if (broken_) return KJ_EXCEPTION(FAILED, "as of a capability that is none");
    ++delivered_;
    return kj::READY_NOW;
  }

 private:
  const bool broken_;
  std::uint64_t& delivered_;
};

TEST(LinkToNothing, IsDialledAgain) {
  Loop loop;
  constexpr std::uint64_t kBroken = 4;  // the first two connections of each of the two links
  std::uint64_t connections = 0, delivered = 0;
  kj::Vector<kj::Promise<void>> served;
  auto listener =
      Listener::listen(loop, {"127.0.0.1", 0}, 100, [&](std::shared_ptr<Socket> socket) {
        const bool broken = ++connections <= kBroken;
        capnp::Capability::Client bootstrap = kj::heap<Peer>(broken, delivered);
        served.add(serve_rpc(loop, std::move(socket), bootstrap, {.reads_packed = true})
                       .eagerlyEvaluate([](kj::Exception&&) {}));
      });
  ASSERT_TRUE(listener.is_ok());
  LinksOptions options;
  options.cluster = base::ClusterId(1);
  options.self = base::MemberId(1);
  options.listen = {"127.0.0.1", 0};
  options.peers = {{base::MemberId(2), {"127.0.0.1", listener.value()->port()}}};
  auto links = Links::start(loop, options,
                            {.message = [](raft::Message) {},
                             .rows = {},
                             .link_up = [](base::MemberId) {},
                             .link_down = [](base::MemberId) {}});
  ASSERT_TRUE(links.is_ok());
  for (int i = 0; i < 500 && delivered == 0; ++i) {
    raft::Message message;
    message.from = base::MemberId(1);
    message.to = base::MemberId(2);
    message.body = raft::Heartbeat{};
    links.value()->send(std::move(message));
    loop.wait(kj::NEVER_DONE, 10);
  }
  EXPECT_GT(delivered, 0u);
  EXPECT_GT(connections, kBroken);
}

}  // namespace
}  // namespace net::peer

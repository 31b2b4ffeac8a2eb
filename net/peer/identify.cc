#include "net/peer/identify.h"

#include <string_view>
#include <utility>

#include "base/excerpt.h"
#include "base/hash.h"
#include "base/text.h"
#include "base/wire_names.h"
#include "net/socket.h"

namespace net::peer {
namespace {

Identified read_answer(schema::Peer::IdentifyResults::Reader answer, const LinksOptions& own,
                       base::MemberId peer) {
  if (answer.getCluster() != own.cluster.value) {
    return {
        .wrong = "it belongs to another cluster, which has another token: compare --cluster-token",
        .cluster = base::ClusterId(answer.getClusterId())};
  }
  if (answer.getMember() != peer.value) {
    return {"another member answers there (id " + base::to_hex(answer.getMember()) +
            "): compare --name and --initial-cluster"};
  }
  if (says_copy(answer.getCallee())) return {kCopyAnswers};
  Identified found{"", read_process(answer.getCallee()), answer.getQuarantined()};
  found.protocol = answer.getProtocol();
  found.cluster = base::ClusterId(answer.getClusterId());
  constexpr std::size_t kAddressBytes = 300;
  if (own.process.nonce != 0 && answer.getRefuses() == own.process.nonce)
    found.original = base::printable(base::excerpt(answer.getOriginal().cStr(), kAddressBytes));
  if (answer.getGenerationChecksum() == generation_checksum(peer, answer.getGeneration()))
    found.generation = answer.getGeneration();
  if (const std::string_view address = answer.getEtcdAddress().cStr();
      address.size() <= kAddressBytes && answer.getEtcdChecksum() == address_checksum(address))
    found.etcd_address = base::printable(address);
  return found;
}

}  // namespace

std::uint64_t generation_checksum(base::MemberId member, std::uint64_t generation) {
  return base::Hasher().add(member.value).add(generation).value() | 1;
}

std::uint64_t address_checksum(std::string_view address) {
  return base::Hasher().add(address).value() | 1;
}

kj::Promise<Identified> identify(schema::Peer::Client& callee, const LinksOptions& own,
                                 base::MemberId peer, bool is_copy) {
  auto request = callee.presentRequest();
  request.setCluster(own.cluster.value);
  request.setFrom(own.self.value);
  request.setAddress(own.reached_at.to_string());
  request.setPort(own.listen.port);
  write_process(own.process, is_copy, request.initCaller());
  // Both leave at once. If the first fails, the second says why.
  auto presented = request.send().ignoreResult().catch_([](kj::Exception&&) {});
  auto asked = callee.identifyRequest().send().then(
      [&own, peer](auto&& answer) -> kj::Promise<Identified> {
        return read_answer(answer, own, peer);
      },
      [](kj::Exception&& exception) -> kj::Promise<Identified> {
        if (exception.getType() != kj::Exception::Type::UNIMPLEMENTED) return kj::mv(exception);
        // The oldest members lack the method, and a client port the whole interface.
        const std::string_view text = exception.getDescription().cStr();
        const bool is_peer = text.find("interface not implemented") == std::string_view::npos;
        return Identified{is_peer ? "" : "that is a client port, and not its peer port"};
      });
  return asked.attach(kj::mv(presented));
}

kj::Promise<Identified> identify_at(Loop& loop, const LinksOptions& own, const PeerAddress& peer) {
  return dial(loop, peer.address, own.silent_ms)
      .then([&loop, &own, id = peer.id](std::shared_ptr<Socket> socket) {
        auto rpc = RpcClient::make(loop, std::move(socket), own.limits);
        auto callee = rpc->bootstrap().castAs<schema::Peer>();
        auto answer = identify(callee, own, id, false);
        return loop.timer()
            .timeoutAfter(own.silent_ms * kj::MILLISECONDS, kj::mv(answer))
            .attach(kj::mv(rpc));
      })
      .catch_([](kj::Exception&& exception) { return Identified{why_dial_failed(exception)}; });
}

std::string why_dial_failed(const kj::Exception& exception) {
  // KJ writes "what; expression = value; …". The last value is the reason.
  const std::string all = exception.getDescription().cStr();
  if (all.starts_with(base::tag::kCannotConnectInTime)) return kNoConnection;
  const auto equals = all.rfind(" = ");
  return equals == std::string::npos ? all : all.substr(equals + 3);
}

void write_process(const raft::ProcessId& process, bool is_copy, schema::PeerProcess::Builder to) {
  to.setIncarnation(process.incarnation.value);
  to.setNonce(process.nonce);
  if (is_copy) to.setCopy(process.nonce);
}

raft::ProcessId read_process(schema::PeerProcess::Reader from) {
  return {base::Incarnation(from.getIncarnation()), from.getNonce()};
}

bool says_copy(schema::PeerProcess::Reader process) {
  return process.getCopy() != 0 && process.getCopy() == process.getNonce();
}

}  // namespace net::peer

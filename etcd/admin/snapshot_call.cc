// etcd's method Maintenance.Snapshot. It sends the file of `holdfast snapshot save`, and ends it as
// etcdctl expects: with zeros up to a multiple of 512 bytes, and the SHA-256 of all before.
#include <openssl/evp.h>

#include <array>
#include <optional>
#include <utility>

#include "base/hash.h"
#include "client/member_api.h"
#include "etcd/backend/backend.h"
#include "schema/status_codec.h"

namespace etcd {
namespace {

constexpr int kCatchUpAttempts = 3;
constexpr std::size_t kSectorBytes = 512;
constexpr std::size_t kDigestBytes = 32;
constexpr std::size_t kBlobBytes = 256 << 10;  // far below what clients take in one message

/// The next part is read from the member once the client has taken the one before.
class SnapshotCall final : public Call {
 public:
  SnapshotCall(Backend& backend, Reply& reply) : backend_(backend), reply_(reply) {}

  void take(std::unique_ptr<Message>) override {
    if (std::exchange(taken_, true)) return;
    if (const std::string fenced = backend_.state.member().fenced; !fenced.empty())
      return reply_.finish({kFailedPrecondition, "holdfast: " + fenced});
    task_ = backend_.store->client_api()
                .then([this](client::MemberApi api) {
                  schema::Holdfast::Client member = kj::mv(api.calls);
                  return catch_up(member, kCatchUpAttempts)
                      .then([this, member](GrpcStatus&& why) mutable -> kj::Promise<GrpcStatus> {
                        if (!why.is_ok()) return std::move(why);
                        return open(member).attach(kj::cp(member));
                      });
                })
                .then([this](GrpcStatus&& end) { reply_.finish(end); },
                      [this](kj::Exception&& exception) {
                        reply_.finish({kUnavailable, exception.getDescription().cStr()});
                      })
                .eagerlyEvaluate(nullptr);
  }
  void ended() override {
    if (!taken_) reply_.finish({kInvalidArgument, "the call ended without a request"});
  }

 private:
  /// After UNAVAILABLE etcdctl would try again without a word.
  static GrpcStatus lags() {
    return {kFailedPrecondition,
            "holdfast: this member lags behind the cluster, so its snapshot would "
            "lack acknowledged writes: save it at another member"};
  }

  /// Without a majority a member saves what a serializable read would show, as in etcd.
  kj::Promise<GrpcStatus> check_own_state() {
    return backend_.newest(Source::kThisMember).then([](Read&& read) -> GrpcStatus {
      if (read.status.is_ok() || read.status.code() == base::Code::kUnauthenticated) return {};
      return {kFailedPrecondition,
              "holdfast: the snapshot could lack acknowledged writes: " + read.status.detail() +
                  ". Start the other members; if the majority is lost for good, run `holdfast "
                  "recover`"};
    });
  }

  /// After a linearizable read, this member has every write that was acknowledged.
  kj::Promise<GrpcStatus> catch_up(schema::Holdfast::Client member, int attempts) {
    if (backend_.state.member().leaderless)
      return nobody_leads().then([this](bool alone) { return alone ? check_own_state() : lags(); });
    if (attempts == 0) return lags();
    auto request = member.submitRequest();
    request.initCalls(1)[0].initRead().initTransaction();
    return request.send().then(
        [this, member, attempts](auto&& reply) mutable -> kj::Promise<GrpcStatus> {
          using base::Code;
          const auto code = static_cast<Code>(reply.getOutcomes()[0].getCode());
          // open() checks rights.
          if (code == Code::kOk || code == Code::kUnauthenticated) return GrpcStatus();
          const int left = attempts - (backend_.state.member().has_leader ? 1 : 0);
          return backend_.state.timer.afterDelay(500 * kj::MILLISECONDS)
              .then([this, member, left]() mutable { return catch_up(member, left); });
        });
  }

  /// The client ports of the others may answer, although this member is cut off from its peers.
  kj::Promise<bool> nobody_leads() {
    kj::Vector<kj::Promise<bool>> asked;
    for (const client::PeerStatus& peer : backend_.port.host.status().peers) {
      if (peer.client_address.empty()) continue;
      asked.add(client::status(backend_.port.loop, peer.client_address,
                               Backend::kPeerStatusMs * backend_.port.options.time_scale)
                    .then([](base::Result<client::MemberStatus>&& told) {
                      return told && told->leader;
                    }));
    }
    return kj::joinPromises(asked.releaseAsArray()).then([](kj::Array<bool>&& has_leader) {
      return std::ranges::count(has_leader, true) == 0;
    });
  }

  kj::Promise<GrpcStatus> open(schema::Holdfast::Client& member) {
    return member.snapshotRequest().send().then([this](auto&& reply) -> kj::Promise<GrpcStatus> {
      if (reply.getCode() != 0) return refusal(reply);
      snapshot_ = reply.getSnapshot();
      revision_ = base::Revision(reply.getHeader().getRevision());
      hashes_ = digest_ != nullptr && EVP_DigestInit(digest_.get(), EVP_sha256()) == 1;
      return snapshot_->measureRequest().send().then([this](auto&&) { return read(); });
    });
  }

  kj::Promise<GrpcStatus> read() {
    return snapshot_->readRequest().send().then([this](auto&& reply) -> kj::Promise<GrpcStatus> {
      if (reply.getCode() != 0) return refusal(reply);
      const auto bytes = reply.getData().asChars();
      const std::string_view part(bytes.begin(), bytes.size());
      if (base::hash64(part) != reply.getChecksum())
        return GrpcStatus{kInternal, "holdfast: a part of the snapshot fails its checksum"};
      padded_bytes_ = (reply.getFileBytes() + kSectorBytes - 1) / kSectorBytes * kSectorBytes;
      add(part);
      if (!reply.getDone()) return reply_.drained().then([this] { return read(); });
      add(std::string((kSectorBytes - size_bytes_ % kSectorBytes) % kSectorBytes, '\0'));
      std::array<unsigned char, kDigestBytes> sum{};
      if (!hashes_ || EVP_DigestFinal(digest_.get(), sum.data(), nullptr) != 1)
        return GrpcStatus{kInternal, "holdfast: OpenSSL has failed to compute SHA-256"};
      send({reinterpret_cast<const char*>(sum.data()), sum.size()}, 0);
      return GrpcStatus();
    });
  }

  /// `remaining_bytes` includes the digest.
  void add(std::string_view bytes) {
    hashes_ = hashes_ && EVP_DigestUpdate(digest_.get(), bytes.data(), bytes.size()) == 1;
    size_bytes_ += bytes.size();
    while (!bytes.empty()) {
      const std::string_view blob = bytes.substr(0, kBlobBytes);
      bytes.remove_prefix(blob.size());
      send(blob, padded_bytes_ - size_bytes_ + bytes.size() + kDigestBytes);
    }
  }

  void send(std::string_view blob, std::size_t remaining_bytes) {
    rpc::SnapshotResponse response;
    backend_.write_header(revision_, response.mutable_header());
    response.set_remaining_bytes(remaining_bytes);
    response.set_blob(blob.data(), blob.size());
    response.set_version(kEtcdVersion);
    reply_.send(response);
  }

  template <class Results>
  GrpcStatus refusal(Results& reply) const {
    const base::Status why = schema::read_status(reply);
    // After "invalid auth token" etcdctl tries again for ever. That cannot help a certificate that
    // names no user.
    const bool by_certificate = !backend_.login.is_nobody() && backend_.login.token.empty();
    if (by_certificate && why.code() == base::Code::kUnauthenticated)
      return grpc_status_of({base::Code::kPermissionDenied, ""});
    GrpcStatus status = backend_.say(why);
    if (status.code == kUnavailable) status.text = "holdfast: " + why.to_string();
    return status;
  }

  Backend& backend_;
  Reply& reply_;
  bool taken_ = false;
  std::optional<schema::Snapshot::Client> snapshot_;
  base::Revision revision_;
  std::uint64_t size_bytes_ = 0;    // sent so far
  std::uint64_t padded_bytes_ = 0;  // of all before the digest
  const std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)> digest_{EVP_MD_CTX_new(),
                                                                        EVP_MD_CTX_free};
  bool hashes_ = false;  // no call of OpenSSL has failed
  kj::Promise<void> task_ = nullptr;
};

}  // namespace

std::vector<Method> snapshot_methods() {
  Method made{.grpc_path = kSnapshotPath, .json_path = "/v3/maintenance/snapshot", .streams = true};
  made.request = [] { return std::make_unique<rpc::SnapshotRequest>(); };
  made.begin = [](Backend& backend, Reply& reply) {
    return std::make_unique<SnapshotCall>(backend, reply);
  };
  return {std::move(made)};
}

}  // namespace etcd

// Fetches a snapshot file from one member, part by part: snapshot() of client/client.h.
#include <kj/timer.h>

#include <utility>

#include "base/hash.h"
#include "client/channel.h"
#include "client/client.h"
#include "client/member_api.h"
#include "schema/members_codec.h"
#include "schema/status_codec.h"

namespace client {
namespace {

using base::Code;
using base::Result;
using base::Status;

/// One fetch. Its promises share its ownership, so it lives until they are done.
class Fetch : public std::enable_shared_from_this<Fetch> {
 public:
  Fetch(net::Loop& loop, std::string endpoint, SnapshotRequest request)
      : loop_(loop), endpoint_(std::move(endpoint)), request_(std::move(request)) {}

  kj::Promise<Result<Header>> run() {
    auto address = net::parse_address(endpoint_);
    if (!address.is_ok()) return Result<Header>(address.status());
    return net::dial(loop_, address.value(), request_.timeout_ms)
        .then([self = shared_from_this()](std::shared_ptr<net::Socket> socket) {
          self->rpc_ = net::RpcClient::make(self->loop_, std::move(socket), {});
          auto member = self->rpc_->bootstrap().castAs<schema::Holdfast>();
          return introduce(self->loop_, kj::mv(member), self->request_.identity);
        })
        .then([self = shared_from_this()](schema::Holdfast::Client&& member) {
          self->member_ = kj::mv(member);
          return self->catch_up();
        })
        .catch_([self = shared_from_this()](kj::Exception&& e) -> Result<Header> {
          return self->broken(describe(e, self->endpoint_));
        });
  }

 private:
  /// A linearizable read at this very member. Once it is answered, the member has applied every
  /// write that was acknowledged before, so the snapshot will hold them. It reads nothing,
  /// so it needs no right to any key.
  kj::Promise<Result<Header>> catch_up() {
    if (request_.consistency == Consistency::kSerializable) return open();
    auto request = member_->submitRequest();
    request.setDeadlineMs(request_.timeout_ms);
    request.initCalls(1)[0].initRead().initTransaction();
    return in_time(request.send())
        .then([self = shared_from_this()](auto&& reply) -> kj::Promise<Result<Header>> {
          if (reply.getOutcomes().size() != 1) return self->refused(Code::kProtocol, "no outcome");
          const auto outcome = reply.getOutcomes()[0];
          if (const Status told = schema::read_status(outcome); !told.is_ok())
            return self->refused(told.code(), told.detail());
          return self->open();
        });
  }

  kj::Promise<Result<Header>> open() {
    return in_time(member_->snapshotRequest().send())
        .then([self = shared_from_this()](auto&& reply) -> kj::Promise<Result<Header>> {
          if (const Status told = schema::read_status(reply); !told.is_ok())
            return self->refused(told.code(), told.detail());
          self->header_ = schema::read(reply.getHeader());
          if (const auto& check = self->request_.check) {
            if (const Status status = check(self->header_); !status.is_ok())
              return self->refused(status.code(), status.detail());
          }
          self->snapshot_ = reply.getSnapshot();
          return self->read();
        });
  }

  kj::Promise<Result<Header>> read() {
    return in_time(snapshot_->readRequest().send())
        .then([self = shared_from_this()](auto&& reply) -> kj::Promise<Result<Header>> {
          if (const Status told = schema::read_status(reply); !told.is_ok())
            return self->refused(told.code(), told.detail());
          const auto bytes = reply.getData();
          const std::string_view data(reinterpret_cast<const char*>(bytes.begin()), bytes.size());
          if (base::hash64(data) != reply.getChecksum()) {
            return self->refused(Code::kCorrupt, "what came fails its checksum");
          }
          if (Status status = self->request_.write(data); !status.is_ok()) {
            return Result<Header>(std::move(status));
          }
          self->bytes_ += data.size();
          if (reply.getDone()) return Result<Header>(self->header_);
          return self->read();
        });
  }

  template <class T>
  kj::Promise<T> in_time(kj::Promise<T> answer) {
    auto timeout = loop_.timer()
                       .afterDelay(request_.timeout_ms * kj::MILLISECONDS)
                       .then([self = shared_from_this()]() -> T {
                         kj::throwFatalException(kj::Exception(
                             kj::Exception::Type::OVERLOADED, __FILE__, __LINE__,
                             kj::str("no answer within ", self->request_.timeout_ms, " ms")));
                       });
    return answer.exclusiveJoin(kj::mv(timeout));
  }

  Result<Header> refused(Code code, const std::string& why) const {
    return Status(code, endpoint_ + (why.empty() ? "" : ": " + why));
  }
  /// Nothing that is asked here changes anything, so there is no unknown outcome.
  Result<Header> broken(const std::string& why) const {
    const std::string where = bytes_ == 0 ? "" : "after " + std::to_string(bytes_) + " bytes: ";
    return Status(Code::kUnavailable, endpoint_ + ": " + where + why);
  }

  net::Loop& loop_;
  const std::string endpoint_;
  const SnapshotRequest request_;
  std::unique_ptr<net::RpcClient> rpc_;
  std::optional<schema::Holdfast::Client> member_;
  std::optional<schema::Snapshot::Client> snapshot_;
  Header header_;
  std::uint64_t bytes_ = 0;
};

}  // namespace

kj::Promise<Result<Header>> snapshot(net::Loop& loop, std::string endpoint,
                                     SnapshotRequest request) {
  auto fetch = std::make_shared<Fetch>(loop, std::move(endpoint), std::move(request));
  auto done = fetch->run();
  return done.attach(kj::heap<std::shared_ptr<Fetch>>(std::move(fetch)));
}

}  // namespace client

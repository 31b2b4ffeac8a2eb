// etcd's method KV.RangeStream: a range in parts, each of which is sent as soon as it was read. So
// it may be larger than one answer can be. Kubernetes lists its objects with it.
#include <algorithm>
#include <optional>
#include <utility>

#include "etcd/backend/pager.h"
#include "etcd/backend/translate.h"

namespace etcd {
namespace {

class RangeStreamCall final : public Call {
 public:
  RangeStreamCall(Backend& backend, Reply& reply) : backend_(backend), reply_(reply) {}

  void take(std::unique_ptr<Message> message) override {
    if (std::exchange(taken_, true)) return;
    const auto& request = static_cast<const rpc::RangeRequest&>(*message);
    const GrpcStatus status = prepare(request);
    if (!status.is_ok()) return reply_.finish(status);
    task_ = backend_.await_large_answer()
                .then([this](Slots::Slot&& slot) {
                  slot_ = std::move(slot);
                  return read_first();
                })
                .then([this](GrpcStatus&& end) { reply_.finish(end); },
                      [this](kj::Exception&& exception) {
                        reply_.finish({kInternal, exception.getDescription().cStr()});
                      })
                .eagerlyEvaluate(nullptr);
  }
  void ended() override {
    if (!taken_) reply_.finish({kInvalidArgument, "the call ended without a request"});
  }

 private:
  /// What was sent cannot be sorted later. So etcd, too, takes the order of the keys only.
  GrpcStatus prepare(const rpc::RangeRequest& request) {
    const bool by_key = request.sort_order() == rpc::RangeRequest::ASCEND &&
                        request.sort_target() == rpc::RangeRequest::KEY;
    if (request.sort_order() != rpc::RangeRequest::NONE && !by_key) {
      return {kUnimplemented, "RangeStream does not support custom sort orders"};
    }
    if (request.min_mod_revision() != 0 || request.max_mod_revision() != 0 ||
        request.min_create_revision() != 0 || request.max_create_revision() != 0) {
      return {kUnimplemented, "RangeStream does not support revision filters"};
    }
    if (request.serializable()) consistency_ = Source::kSerializable;
    GrpcStatus status = to_operation(request, range_);
    range_.limit = unsigned_of(request.limit());  // which is another one if the items are sorted
    order_ = request;
    order_.clear_limit();
    return status;
  }

  /// All parts show the revision of the first one. To count the keys once is enough.
  kj::Promise<GrpcStatus> read_first() {
    range_.uncounted = range_.limit == 0 && !range_.count_only;
    return backend_.store->read({.then = {range_}}, consistency_)
        .then([this](Read&& read) -> kj::Promise<GrpcStatus> {
          if (GrpcStatus status = backend_.judge(read); !status.is_ok()) return status;
          newest_ = read.result.revision;
          if (!range_.revision) range_.revision = newest_;
          auto& first = std::get<kv::RangeResult>(read.result.results.at(0));
          count_ = first.count;
          pager_.emplace(backend_, std::vector{range_}, std::move(read.snapshot)).skip(first);
          return send(std::move(first.items));
        });
  }

  kj::Promise<GrpcStatus> send(Pager::Items items) {
    sent_ += items.size();
    const bool last = pager_->is_done() || sent_ == range_.limit;
    rpc::RangeStreamResponse response;
    rpc::RangeResponse& to = *response.mutable_range_response();
    to_response({.items = std::move(items)}, order_, to);
    to.set_more(last && !pager_->is_done());
    to.set_count(last ? static_cast<std::int64_t>(std::max(count_, sent_)) : 0);
    if (last) backend_.write_header(newest_, to.mutable_header());
    reply_.send(response);
    if (last) return GrpcStatus();
    slot_ = nullptr;  // a client may pause one stream, and wait for another
    return reply_.drained()
        .then([this] { return backend_.await_large_answer(); })
        .then([this](Slots::Slot&& slot) {
          slot_ = std::move(slot);
          return pager_->next(range_.limit == 0 ? 0 : range_.limit - sent_);
        })
        .then([this](Pager::Page&& page) {
          return page ? send(std::move(page).value()) : backend_.say(page.status());
        });
  }

  Backend& backend_;
  Reply& reply_;
  bool taken_ = false;
  Source consistency_ = Source::kLinearizable;
  kv::RangeOperation range_;
  Slots::Slot slot_;  // while a page is being read
  std::optional<Pager> pager_;
  std::uint64_t sent_ = 0;  // items
  /// The request. It may name what to sort by, and no order. Then etcd sorts each part by itself.
  rpc::RangeRequest order_;
  base::Revision newest_;    // that of the cluster when the first part was read; 0 before
  std::uint64_t count_ = 0;  // of all keys in the range, also those beyond the limit
  kj::Promise<void> task_ = nullptr;
};

}  // namespace

std::vector<Method> range_stream_methods() {
  Method made{.grpc_path = "/etcdserverpb.KV/RangeStream", .json_path = "", .streams = true};
  made.request = [] { return std::make_unique<rpc::RangeRequest>(); };
  made.begin = [](Backend& backend, Reply& reply) {
    return std::make_unique<RangeStreamCall>(backend, reply);
  };
  return {std::move(made)};
}

}  // namespace etcd

// etcd's service KV: Range, Put, DeleteRange, Txn and Compact.
#include <algorithm>
#include <utility>

#include "etcd/backend/backend.h"
#include "etcd/backend/translate.h"
#include "etcd/kv/txn_call.h"

namespace etcd {
namespace {

using client::Outcome;

/// Turns the answer to a transaction into that to its first operation.
template <class Response>
Answer first_of(Answer answer, Response* (rpc::ResponseOp::*take_out)()) {
  if (!answer.status.is_ok()) return answer;
  auto& all = static_cast<rpc::TxnResponse&>(*answer.message);
  std::unique_ptr<Response> response((all.mutable_responses(0)->*take_out)());
  response->set_allocated_header(all.release_header());
  answer.message = std::move(response);
  return answer;
}

/// Runs a request as a transaction of one operation. `put_in` and `take_out` name its fields there.
template <class Request, class Response>
kj::Promise<Answer> run_alone(Backend& backend, std::unique_ptr<Request> request,
                              void (rpc::RequestOp::*put_in)(Request*),
                              Response* (rpc::ResponseOp::*take_out)()) {
  auto whole = std::make_unique<rpc::TxnRequest>();
  (whole->add_success()->*put_in)(request.release());
  return run_txn(backend, std::move(whole)).then([take_out](Answer&& answer) {
    return first_of(std::move(answer), take_out);
  });
}

kj::Promise<Answer> counted_range(Backend& backend, std::unique_ptr<rpc::RangeRequest> request) {
  return run_alone(backend, std::move(request), &rpc::RequestOp::set_allocated_request_range,
                   &rpc::ResponseOp::release_response_range);
}

/// Counts only the keys between an earlier page and this one.
kj::Promise<Answer> later_page(Backend& backend, std::unique_ptr<rpc::RangeRequest> page,
                               const ListCounts::Known& earlier) {
  auto both = std::make_unique<rpc::TxnRequest>();
  *both->add_success()->mutable_request_range() = *page;
  rpc::RangeRequest& between = *both->add_success()->mutable_request_range() = *page;
  between.set_key(earlier.key);
  between.set_range_end(page->key());
  between.set_count_only(true);
  return run_uncounted(backend, std::move(both))
      .then([&backend, count = earlier.count,
             page = std::move(page)](Answer&& answer) mutable -> kj::Promise<Answer> {
        // The user may have lost the right to read the keys in between.
        if (answer.status.code == kPermissionDenied) return counted_range(backend, std::move(page));
        if (!answer.status.is_ok()) return std::move(answer);
        auto& all = static_cast<rpc::TxnResponse&>(*answer.message);
        all.mutable_responses(0)->mutable_response_range()->set_count(
            count - all.responses(1).response_range().count());
        return first_of(std::move(answer), &rpc::ResponseOp::release_response_range);
      });
}

kj::Promise<Answer> range(Backend& backend, std::unique_ptr<rpc::RangeRequest> request) {
  if (!ListCounts::is_page(*request)) return counted_range(backend, std::move(request));
  ListCounts::Known known{request->key(), request->range_end(), request->revision()};
  const std::optional<ListCounts::Known> earlier = backend.lists.take(*request);
  auto answered = earlier ? later_page(backend, std::move(request), *earlier)
                          : counted_range(backend, std::move(request));
  return answered.then([&backend, known = std::move(known)](Answer&& answer) mutable {
    if (!answer.status.is_ok()) return std::move(answer);
    const auto& page = static_cast<const rpc::RangeResponse&>(*answer.message);
    if (known.revision <= 0) known.revision = page.header().revision();
    known.count = page.count();
    if (page.more()) backend.lists.put(std::move(known));
    return std::move(answer);
  });
}

/// Without a previous value, the answer is only a header. That needs no rpc::TxnRequest.
kj::Promise<Answer> put(Backend& backend, std::unique_ptr<rpc::PutRequest> request) {
  if (request->prev_kv()) {
    return run_alone(backend, std::move(request), &rpc::RequestOp::set_allocated_request_put,
                     &rpc::ResponseOp::release_response_put);
  }
  kv::Transaction transaction;
  auto& operation = std::get<kv::PutOperation>(transaction.then.emplace_back(kv::PutOperation()));
  if (GrpcStatus status = to_operation(*request, operation); !status.is_ok())
    return refuse(std::move(status));
  return backend.store->write(std::move(transaction), backend.deadline_ms)
      .then([&backend](Outcome&& outcome) -> Answer {
        if (GrpcStatus status = backend.judge(outcome); !status.is_ok())
          return {std::move(status), nullptr};
        return answer_at<rpc::PutResponse>(backend, outcome.result.revision).first;
      });
}

kj::Promise<Answer> delete_range(Backend& backend,
                                 std::unique_ptr<rpc::DeleteRangeRequest> request) {
  return run_alone(backend, std::move(request), &rpc::RequestOp::set_allocated_request_delete_range,
                   &rpc::ResponseOp::release_response_delete_range);
}

/// Nothing is older than the first revision. So the cluster calls it compacted from the beginning,
/// and etcd only after a compaction.
kj::Promise<Answer> compact_to_the_first(Backend& backend) {
  if (backend.port.host.status().compacted > kv::kFirstRevision)
    return refuse(backend.say({base::Code::kCompacted, ""}));
  return answer_at<rpc::CompactionResponse>(backend, backend.now()).first;
}

kj::Promise<Answer> compact(Backend& backend, std::unique_ptr<rpc::CompactionRequest> request) {
  const kv::Revision at =
      std::max(kv::Revision(unsigned_of(request->revision())), kv::kFirstRevision);
  kv::Transaction transaction;
  transaction.then.emplace_back(kv::CompactOperation{at});
  return backend.store->write(std::move(transaction))
      .then([&backend, at](Outcome&& outcome) -> kj::Promise<Answer> {
        if (outcome.status.code() == base::Code::kCompacted && at == kv::kFirstRevision)
          return compact_to_the_first(backend);
        GrpcStatus status = backend.judge(outcome);
        if (!status.is_ok()) return refuse(std::move(status));
        return answer_at<rpc::CompactionResponse>(backend, outcome.result.revision).first;
      });
}

}  // namespace

std::vector<Method> kv_methods() {
  return {method_of("KV/Range", "/v3/kv/range", range), method_of("KV/Put", "/v3/kv/put", put),
          method_of("KV/DeleteRange", "/v3/kv/deleterange", delete_range),
          method_of("KV/Txn", "/v3/kv/txn", run_txn),
          method_of("KV/Compact", "/v3/kv/compaction", compact)};
}

}  // namespace etcd

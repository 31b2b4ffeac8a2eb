// etcd's service KV: Range, Put, DeleteRange, Txn and Compact.
#include <algorithm>
#include <utility>

#include "etcd/backend.h"
#include "etcd/translate.h"
#include "etcd/whole_range.h"

namespace etcd {
namespace {

using client::Consistency;
using client::Outcome;

Consistency consistency_of(bool serializable) {
  return serializable ? Consistency::kSerializable : Consistency::kLinearizable;
}

kj::Promise<Answer> range(Backend& backend, std::unique_ptr<rpc::RangeRequest> request) {
  auto whole = std::make_shared<WholeRange>(backend.state);
  GrpcStatus status = to_operation(*request, whole->wanted);
  if (!status.is_ok()) return refuse(std::move(status));
  whole->select = selection_of(*request);
  whole->consistency = consistency_of(request->serializable());
  return read_all(backend, whole)
      .then([&backend, whole, request = std::move(request)](GrpcStatus&& read) {
        if (!read.is_ok()) return Answer{std::move(read), nullptr};
        auto [answer, response] = answer_at<rpc::RangeResponse>(backend, whole->newest);
        to_response(std::move(whole->result), *request, *response);
        return std::move(answer);
      });
}

/// A write was applied, but its results are lost: the members keep none above 64 KiB for a write
/// that is repeated, and those of several calls may not fit into one message. etcd says the same
/// when it cannot tell what became of a write.
GrpcStatus without_results() {
  return grpc_status_of({base::Code::kTimeout, ""});
}

/// Runs a transaction of one operation that writes.
template <class Response, class Result, class Operation>
kj::Promise<Answer> run(Backend& backend, Operation operation) {
  kv::Transaction transaction;
  transaction.then.emplace_back(std::move(operation));
  return backend.client.write(std::move(transaction)).then([&backend](Outcome&& outcome) {
    GrpcStatus status = backend.judge(outcome);
    if (status.is_ok() && outcome.result.results.empty()) status = without_results();
    if (!status.is_ok()) return Answer{std::move(status), nullptr};
    auto [answer, response] = answer_at<Response>(backend, outcome.result.revision);
    to_response(std::get<Result>(outcome.result.results.at(0)), *response);
    return std::move(answer);
  });
}

kj::Promise<Answer> put(Backend& backend, std::unique_ptr<rpc::PutRequest> request) {
  kv::PutOperation operation;
  GrpcStatus status = to_operation(*request, operation);
  if (!status.is_ok()) return refuse(std::move(status));
  return run<rpc::PutResponse, kv::PutResult>(backend, std::move(operation));
}

kj::Promise<Answer> delete_range(Backend& backend,
                                 std::unique_ptr<rpc::DeleteRangeRequest> request) {
  kv::DeleteOperation operation;
  GrpcStatus status = to_operation(*request, operation);
  if (!status.is_ok()) return refuse(std::move(status));
  return run<rpc::DeleteRangeResponse, kv::DeleteResult>(backend, std::move(operation));
}

/// Nothing is older than the first revision. So the cluster calls it compacted from the beginning,
/// and etcd only after a compaction.
kj::Promise<Answer> compact_to_the_first(Backend& backend) {
  return client::status(backend.loop, backend.endpoint, Backend::kStatusMs)
      .then([&backend](base::Result<client::MemberStatus>&& told) {
        if (!told) return Answer{backend.say(told.status()), nullptr};
        if (told->compacted > kv::kFirstRevision)
          return Answer{backend.say({base::Code::kCompacted, ""}), nullptr};
        return answer_at<rpc::CompactionResponse>(backend, backend.now()).first;
      });
}

kj::Promise<Answer> compact(Backend& backend, std::unique_ptr<rpc::CompactionRequest> request) {
  const kv::Revision at =
      std::max(kv::Revision(unsigned_of(request->revision())), kv::kFirstRevision);
  kv::Transaction transaction;
  transaction.then.emplace_back(kv::CompactOperation{at});
  return backend.client.write(std::move(transaction))
      .then([&backend, at](Outcome&& outcome) -> kj::Promise<Answer> {
        if (outcome.status.code() == base::Code::kCompacted && at == kv::kFirstRevision)
          return compact_to_the_first(backend);
        GrpcStatus status = backend.judge(outcome);
        if (!status.is_ok()) return refuse(std::move(status));
        return answer_at<rpc::CompactionResponse>(backend, outcome.result.revision).first;
      });
}

// ---- Transactions ----

/// An operation that has run, and its result.
struct Ran {
  const rpc::RequestOp& asked;
  kv::OperationResult& result;

  bool wrote() const {
    const auto* erased = std::get_if<kv::DeleteResult>(&result);
    return std::holds_alternative<kv::PutResult>(result) ||
           (erased != nullptr && erased->deleted > 0);
  }
};

/// The list of `request` that ran.
const google::protobuf::RepeatedPtrField<rpc::RequestOp>& list_of(
    const rpc::TxnRequest& request, const kv::TransactionResult& result) {
  return result.succeeded ? request.success() : request.failure();
}

/// A transaction that was run. Ranges whose items did not fit into the reply are read on
/// afterwards.
struct Txn {
  Backend& backend;
  std::unique_ptr<rpc::TxnRequest> request;
  kv::TransactionResult result{};
  std::vector<Ran> ran{};  // in order, also those of inner transactions
  /// The places in `ran` of the first and the last write; SIZE_MAX: there is none.
  std::size_t first_write = SIZE_MAX, last_write = SIZE_MAX;
  std::size_t next = 0;                         // the operation to look at next
  std::size_t room_bytes = WholeRange::kBytes;  // for the items of all ranges together

  void take(kv::TransactionResult taken) {
    result = std::move(taken);
    add(*request, result);
    for (std::size_t i = 0; i < ran.size(); ++i) {
      if (!ran[i].wrote()) continue;
      if (first_write == SIZE_MAX) first_write = i;
      last_write = i;
    }
  }
  void add(const rpc::TxnRequest& asked, kv::TransactionResult& answered) {
    for (std::size_t i = 0; i < answered.results.size(); ++i) {
      const rpc::RequestOp& each = list_of(asked, answered)[static_cast<int>(i)];
      auto* inner = std::get_if<kv::TransactionResult>(&answered.results[i]);
      if (inner != nullptr) {
        add(each.request_txn(), *inner);
      } else {
        ran.push_back({each, answered.results[i]});
      }
    }
  }
  bool wrote() const { return first_write != SIZE_MAX; }
  /// The revision of the state right after operation `i`. Before its first write, a transaction
  /// still shows the revision before its own.
  base::Revision revision_after(std::size_t i) const {
    return wrote() && i < first_write ? base::Revision(result.revision.value - 1) : result.revision;
  }
};

/// What the client is told if a range could not be completed. After a write it must not hear "not
/// applied".
GrpcStatus incomplete(const Txn& txn, GrpcStatus why) {
  return txn.wrote() ? grpc_status_of({base::Code::kTimeout, ""}) : std::move(why);
}

/// Completes the ranges, one after the other.
kj::Promise<GrpcStatus> complete(std::shared_ptr<Txn> txn) {
  for (; txn->next < txn->ran.size(); ++txn->next) {
    const Ran& ran = txn->ran[txn->next];
    auto* found = std::get_if<kv::RangeResult>(&ran.result);
    if (found == nullptr || !found->more) continue;
    auto whole = std::make_shared<WholeRange>(txn->backend.state);
    to_operation(ran.asked.request_range(), whole->wanted);
    whole->select = selection_of(ran.asked.request_range());
    whole->room_bytes = txn->room_bytes;
    whole->result = std::move(*found);
    whole->at = whole->wanted.revision ? whole->wanted.revision : txn->revision_after(txn->next);
    // The range was read between two writes of the transaction. No revision shows that state.
    const bool between = txn->first_write < txn->next && txn->next < txn->last_write;
    if (whole->lacks_items() && between && !whole->wanted.revision) return incomplete(*txn, {});
    return read_on(txn->backend, whole)
        .then([txn, whole](GrpcStatus&& read) -> kj::Promise<GrpcStatus> {
          if (!read.is_ok()) return incomplete(*txn, std::move(read));
          txn->room_bytes -= std::min(txn->room_bytes, whole->bytes);
          txn->ran[txn->next++].result = std::move(whole->result);
          return complete(txn);
        });
  }
  return GrpcStatus();
}

/// Fills in the response to one operation. `revision`: that of its header.
void answer_one(Ran& ran, std::int64_t revision, rpc::ResponseOp& to) {
  if (auto* range = std::get_if<kv::RangeResult>(&ran.result)) {
    to_response(std::move(*range), ran.asked.request_range(), *to.mutable_response_range());
    to.mutable_response_range()->mutable_header()->set_revision(revision);
  } else if (const auto* put = std::get_if<kv::PutResult>(&ran.result)) {
    to_response(*put, *to.mutable_response_put());
    to.mutable_response_put()->mutable_header()->set_revision(revision);
  } else if (const auto* erased = std::get_if<kv::DeleteResult>(&ran.result)) {
    to_response(*erased, *to.mutable_response_delete_range());
    to.mutable_response_delete_range()->mutable_header()->set_revision(revision);
  }
}

/// Fills in the responses to the list that ran. `next`: the place in Txn::ran of its first
/// operation.
void answer_list(Txn& txn, const kv::TransactionResult& result, std::size_t& next,
                 rpc::TxnResponse& to) {
  to.set_succeeded(result.succeeded);
  for (const kv::OperationResult& each : result.results) {
    rpc::ResponseOp& response = *to.add_responses();
    if (const auto* inner = std::get_if<kv::TransactionResult>(&each)) {
      response.mutable_response_txn()->mutable_header();  // etcd leaves it empty
      answer_list(txn, *inner, next, *response.mutable_response_txn());
    } else {
      const auto revision = static_cast<std::int64_t>(txn.revision_after(next).value);
      answer_one(txn.ran[next++], revision, response);
    }
  }
}

Answer answer_of(Txn& txn) {
  auto [answer, response] = answer_at<rpc::TxnResponse>(txn.backend, txn.result.revision);
  std::size_t next = 0;
  answer_list(txn, txn.result, next, *response);
  return std::move(answer);
}

/// A transaction that only reads may read an old state if all of its ranges allow that.
bool is_serializable(const rpc::TxnRequest& request) {
  for (const auto* list : {&request.success(), &request.failure()}) {
    for (const rpc::RequestOp& each : *list) {
      if (!each.request_range().serializable()) return false;
    }
  }
  return request.success_size() + request.failure_size() > 0;
}

kj::Promise<Answer> txn(Backend& backend, std::unique_ptr<rpc::TxnRequest> request) {
  kv::Transaction transaction;
  GrpcStatus status = to_transaction(*request, transaction);
  if (!status.is_ok()) return refuse(std::move(status));
  auto run =
      kv::writes(transaction)
          ? backend.client.write(std::move(transaction))
          : backend.client.read(std::move(transaction), consistency_of(is_serializable(*request)));
  auto made = std::make_shared<Txn>(Txn{backend, std::move(request)});
  return run.then([made](Outcome&& outcome) -> kj::Promise<Answer> {
    GrpcStatus judged = made->backend.judge(outcome);
    // to_transaction() has refused every other invalid request. So this code means that a key is
    // written twice.
    if (outcome.status.code() == base::Code::kInvalidArgument) {
      judged.text = "etcdserver: duplicate key given in txn request";
    }
    const kv::TransactionResult& result = outcome.result;
    if (judged.is_ok() && result.results.empty() && !list_of(*made->request, result).empty())
      judged = without_results();
    if (!judged.is_ok()) return refuse(std::move(judged));
    made->take(std::move(outcome.result));
    return complete(made).then([made](GrpcStatus&& completed) {
      return completed.is_ok() ? answer_of(*made) : Answer{std::move(completed), nullptr};
    });
  });
}

}  // namespace

std::vector<Method> kv_methods(Backend& backend) {
  return {method_of(backend, "KV/Range", "/v3/kv/range", range),
          method_of(backend, "KV/Put", "/v3/kv/put", put),
          method_of(backend, "KV/DeleteRange", "/v3/kv/deleterange", delete_range),
          method_of(backend, "KV/Txn", "/v3/kv/txn", txn),
          method_of(backend, "KV/Compact", "/v3/kv/compaction", compact)};
}

}  // namespace etcd

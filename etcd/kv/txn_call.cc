// A reply of the cluster holds about 1 MiB of items. What is missing there is read afterwards, from
// a snapshot or from the history, and goes into a long answer (long_answer.h).
#include "etcd/kv/txn_call.h"

#include <algorithm>
#include <utility>

#include "etcd/backend/translate.h"
#include "etcd/kv/folding.h"
#include "etcd/kv/long_answer.h"
#include "kv/size.h"
#include "kv/whole_results.h"

namespace etcd {
namespace {

/// An answer of this size needs no turn.
constexpr std::size_t kSmallBytes = 64 << 10;
constexpr int kMaxAttempts = 3;

/// A transaction that only reads may read an old state if all of its ranges allow that.
bool is_serializable(const rpc::TxnRequest& request) {
  for (const auto* list : {&request.success(), &request.failure()}) {
    for (const rpc::RequestOp& each : *list) {
      if (!each.request_range().serializable()) return false;
    }
  }
  return request.success_size() + request.failure_size() > 0;
}

/// Returns whether any operation had asked for previous values.
bool drop_previous(kv::Transaction& transaction) {
  bool any = false;
  for (auto* list : {&transaction.then, &transaction.otherwise}) {
    for (kv::Operation& each : *list) {
      if (auto* put = std::get_if<kv::PutOperation>(&each))
        any |= std::exchange(put->previous, false);
      if (auto* erase = std::get_if<kv::DeleteOperation>(&each))
        any |= std::exchange(erase->previous, false);
      if (auto* inner = std::get_if<kv::Transaction>(&each)) any |= drop_previous(*inner);
    }
  }
  return any;
}

/// An operation that has run.
struct Ran {
  const rpc::RequestOp& asked;
  kv::OperationResult& result;
  rpc::ResponseOp& response;
  bool lacks_items = false;

  bool wrote() const {
    const auto* erased = std::get_if<kv::DeleteResult>(&result);
    return asked.has_request_put() || (erased != nullptr && erased->deleted > 0);
  }
  /// Requires: it is no range.
  kv::KeyRange written() const {
    if (asked.has_request_put()) return {asked.request_put().key(), ""};
    return {asked.request_delete_range().key(), asked.request_delete_range().range_end()};
  }
};

class TxnCall : public std::enable_shared_from_this<TxnCall> {
 public:
  TxnCall(Backend& backend, std::unique_ptr<rpc::TxnRequest> request, bool counts)
      : backend_(backend),
        request_(std::move(request)),
        counts_(counts),
        held_(backend.state.memory) {}

  kj::Promise<Answer> run() {
    kv::Transaction transaction;
    GrpcStatus status = to_transaction(*request_, transaction, backend_.port.options.max_txn_ops);
    if (!status.is_ok()) return refuse(std::move(status));
    writes_ = kv::writes(transaction);
    if (lists_previous_ && !drop_previous(transaction))
      return refuse(grpc_status_of({base::Code::kTooLarge, ""}));
    // A range without a limit counts its keys while it reads them.
    for (int i = 0; !writes_ && i < request_->success_size(); ++i) {
      if (auto* range =
              std::get_if<kv::RangeOperation>(&transaction.then[static_cast<unsigned>(i)]))
        range->uncounted =
            !range->count_only && (!counts_ || request_->success(i).request_range().limit() <= 0);
    }
    if (fold(transaction) > kv::Limits().all_operations) return refuse(too_many_operations());
    if (writes_) {
      return backend_.store->write(std::move(transaction), backend_.deadline_ms)
          .then([this](client::Outcome&& outcome) { return take(outcome); });
    }
    const Source source =
        is_serializable(*request_) ? Source::kSerializable : Source::kLinearizable;
    return backend_.store->read(std::move(transaction), source).then([this](Read&& read) {
      snapshot_ = std::move(read.snapshot);
      return take(read);
    });
  }

 private:
  kj::Promise<Answer> take(client::Outcome& outcome) {
    // Perhaps only the previous values are too large. The history has them, too.
    if (outcome.status.code() == base::Code::kTooLarge && !std::exchange(lists_previous_, true))
      return run();
    GrpcStatus status = backend_.judge(outcome);
    // to_transaction() has refused every other invalid request.
    if (outcome.status.code() == base::Code::kInvalidArgument)
      status.text = "etcdserver: duplicate key given in txn request";
    if (!status.is_ok()) return refuse(std::move(status));
    result_ = std::move(outcome.result);
    response_ = std::make_unique<rpc::TxnResponse>();
    // The members keep no results above 64 KiB for a write that is repeated. etcd says the same
    // when it cannot tell what became of a write.
    if (!add(*request_, result_, *response_)) return refuse(unknown_outcome());
    const bool is_long = std::ranges::any_of(ran_, &Ran::lacks_items);
    const bool fits =
        writes_ || !backend_.memory.is_short() || kv::size_bytes(result_) <= kSmallBytes;
    // It has waited for memory in vain. Each read that begins now would hold its pages on top.
    if (slot_ != nullptr && !writes_ && backend_.memory.is_nearly_full())
      return refuse(grpc_status_of({base::Code::kOverloaded, ""}));
    if (slot_ == nullptr && is_long) slot_ = backend_.try_large_answer();
    if (slot_ != nullptr || (fits && !is_long)) return fill_in();
    // A read waits for its turn without its results, and is then made again.
    writes_ ? drop_first_pages() : forget();
    return backend_.await_large_answer().then([this](Slots::Slot&& slot) {
      slot_ = std::move(slot);
      return writes_ ? fill_in() : run();
    });
  }

  static GrpcStatus unknown_outcome() { return grpc_status_of({base::Code::kTimeout, ""}); }

  /// A listing reads them again.
  void drop_first_pages() {
    for (Ran& ran : ran_) {
      auto* found = std::get_if<kv::RangeResult>(&ran.result);
      if (found != nullptr && ran.lacks_items) found->items = {};
    }
    held_.set(kv::size_bytes(result_));
  }

  void forget() {
    listings_.clear();
    ran_.clear();
    next_ = 0;
    result_ = {};
    snapshot_ = nullptr;
  }

  /// Notes the operations that have run, also those of inner transactions. Returns false if their
  /// results are missing.
  bool add(const rpc::TxnRequest& asked, kv::TransactionResult& result, rpc::TxnResponse& to) {
    const auto& list = result.succeeded ? asked.success() : asked.failure();
    if (!unfold(result, static_cast<std::size_t>(list.size()))) return false;
    to.set_succeeded(result.succeeded);
    for (int i = 0; i < list.size(); ++i) {
      kv::OperationResult& each = result.results[static_cast<std::size_t>(i)];
      rpc::ResponseOp& response = *to.add_responses();
      if (auto* inner = std::get_if<kv::TransactionResult>(&each)) {
        response.mutable_response_txn()->mutable_header();  // etcd leaves it empty
        if (!add(list[i].request_txn(), *inner, *response.mutable_response_txn())) return false;
        continue;
      }
      Ran& ran = ran_.emplace_back(list[i], each, response);
      ran.lacks_items = lacks_items(ran);
      if (ran.wrote()) last_write_ = ran_.size() - 1;
      if (ran.wrote() && !first_write_) first_write_ = last_write_;
    }
    return true;
  }

  bool lacks_items(const Ran& ran) const {
    const auto* found = std::get_if<kv::RangeResult>(&ran.result);
    if (found == nullptr) {
      return lists_previous_ && ran.wrote() &&
             (ran.asked.request_put().prev_kv() || ran.asked.request_delete_range().prev_kv());
    }
    if (!found->more) return false;
    kv::RangeOperation range;
    to_operation(ran.asked.request_range(), range);
    return range.limit == 0 || found->items.size() < range.limit;
  }

  /// Before its first write, a transaction still shows the revision before its own.
  base::Revision revision_after(std::size_t i) const {
    const bool is_before = first_write_ && i < *first_write_;
    return base::Revision(result_.revision.value - (is_before ? 1 : 0));
  }

  /// Fills in the responses, one after the other.
  kj::Promise<Answer> fill_in() {
    for (; next_ < ran_.size() && !ran_[next_].lacks_items; ++next_) respond(ran_[next_], nullptr);
    if (next_ == ran_.size()) return answer();
    return measure(ran_[next_]).then([this](GrpcStatus&& status) -> kj::Promise<Answer> {
      if (status.is_ok()) {
        respond(ran_[next_], listings_.back().get());
        if (listings_.back()->size() == 0) listings_.pop_back();
        ++next_;
        return fill_in();
      }
      // After a write the client must not hear "not applied".
      if (first_write_) return refuse(unknown_outcome());
      // A compaction may have overtaken a read without a snapshot.
      if (status.code != kOutOfRange || writes_ || ++attempts_ == kMaxAttempts)
        return refuse(std::move(status));
      forget();
      return run();
    });
  }

  /// Makes the listing of the operation at next_: of its range, or of its previous values.
  kj::Promise<GrpcStatus> measure(Ran& ran) {
    auto* found = std::get_if<kv::RangeResult>(&ran.result);
    kv::RangeOperation range;
    if (found != nullptr) to_operation(ran.asked.request_range(), range);
    if (found == nullptr) range.range = ran.written();
    std::vector<kv::RangeOperation> parts;
    if (found != nullptr &&
        (range.revision || !first_write_ || next_ < *first_write_ || next_ > last_write_)) {
      if (!range.revision) range.revision = revision_after(next_);
      parts.push_back(std::move(range));
    } else {
      std::vector<kv::KeyRange> written;
      // No earlier operation has written the key of a put.
      for (std::size_t i = 0; i < next_ && !ran.asked.has_request_put(); ++i) {
        if (ran_[i].wrote()) written.push_back(ran_[i].written());
      }
      parts = kv::parts_between_writes(range, std::move(written), result_.revision);
    }
    std::optional<kv::RangeResult> first;
    if (found != nullptr && parts.size() == 1) first = std::move(*found);
    std::size_t held_bytes = 0;
    for (const auto& each : listings_) held_bytes += each->held_bytes();
    listings_.push_back(std::make_unique<Listing>(backend_, ran.asked.request_range(),
                                                  Pager(backend_, std::move(parts), snapshot_)));
    return listings_.back()->measure(std::move(first), held_bytes);
  }

  /// `listing`: the items that the result lacks; null: it has all.
  void respond(Ran& ran, const Listing* listing) {
    const bool lists = listing != nullptr && listing->size() > 0;
    const auto revision = static_cast<std::int64_t>(revision_after(next_).value);
    if (auto* found = std::get_if<kv::RangeResult>(&ran.result)) {
      rpc::RangeResponse& to = *ran.response.mutable_response_range();
      to.mutable_header()->set_revision(revision);
      if (listing == nullptr) return to_response(std::move(*found), ran.asked.request_range(), to);
      to.set_count(static_cast<std::int64_t>(std::max(found->count, listing->visited())));
      to.set_more(listing->has_more());
      if (lists) *to.add_kvs() = placeholder();
    } else if (const auto* put = std::get_if<kv::PutResult>(&ran.result)) {
      rpc::PutResponse& to = *ran.response.mutable_response_put();
      to.mutable_header()->set_revision(revision);
      to_response(*put, to);
      if (lists) *to.mutable_prev_kv() = placeholder();
    } else {
      rpc::DeleteRangeResponse& to = *ran.response.mutable_response_delete_range();
      to.mutable_header()->set_revision(revision);
      to_response(std::get<kv::DeleteResult>(ran.result), to);
      if (lists) *to.add_prev_kvs() = placeholder();
    }
  }

  Answer answer() {
    backend_.write_header(result_.revision, response_->mutable_header());
    Answer made{{}, std::move(response_)};
    if (listings_.empty()) return made;
    made.send = [self = shared_from_this()](Reply& reply, const Message& message) {
      return send_long(reply, message, self->listings_);
    };
    return made;
  }

  Backend& backend_;
  const std::unique_ptr<rpc::TxnRequest> request_;
  const bool counts_;  // the keys behind a limit
  HeldBytes held_;
  bool writes_ = false;
  bool lists_previous_ = false;  // they are not in the result, but read from the history
  int attempts_ = 0;
  Slots::Slot slot_;
  kv::TransactionResult result_;
  std::shared_ptr<Snapshot> snapshot_;
  std::unique_ptr<rpc::TxnResponse> response_;
  std::vector<Ran> ran_;
  std::optional<std::size_t> first_write_;  // places in ran_
  std::size_t last_write_ = 0;
  std::size_t next_ = 0;  // the first one without its response
  std::vector<std::unique_ptr<Listing>> listings_;
};

kj::Promise<Answer> run_call(Backend& backend, std::unique_ptr<rpc::TxnRequest> request,
                             bool counts) {
  auto call = std::make_shared<TxnCall>(backend, std::move(request), counts);
  auto answered = call->run();
  return answered.attach(std::move(call));
}

}  // namespace

kj::Promise<Answer> run_txn(Backend& backend, std::unique_ptr<rpc::TxnRequest> request) {
  return run_call(backend, std::move(request), true);
}

kj::Promise<Answer> run_uncounted(Backend& backend, std::unique_ptr<rpc::TxnRequest> request) {
  return run_call(backend, std::move(request), false);
}

}  // namespace etcd

#include "holdfast/conversion.h"

#include <algorithm>
#include <limits>
#include <stdexcept>
#include <utility>

#include "client/known_cluster.h"

namespace holdfast {
namespace {

using base::Code;

Reason reason_of(const base::Status& status) {
  if (status.applied() == base::Applied::kUnknown) return Reason::kUnknownOutcome;
  switch (status.code()) {
    case Code::kInvalidArgument:
    case Code::kTooLarge:
    case Code::kFutureRevision:
    case Code::kUnsupported:
      return Reason::kInvalid;
    case Code::kFenced:
      return Reason::kFenced;
    case Code::kLeaseNotFound:
      return Reason::kLeaseNotFound;
    case Code::kCompacted:
      return Reason::kCompacted;
    case Code::kOtherHistory:
    case Code::kRolledBack:
      return Reason::kOtherHistory;
    // Somebody asked for the outcome, which cancelled the write: it may be made anew.
    case Code::kSealed:
      return Reason::kUnavailable;
    default:
      return status.retryable() ? Reason::kUnavailable : Reason::kFailed;
  }
}

kv::CompareTarget to_kv(Compare::Target target) {
  switch (target) {
    case Compare::Target::kVersion:
      return kv::CompareTarget::kVersion;
    case Compare::Target::kCreateRevision:
      return kv::CompareTarget::kCreateRevision;
    case Compare::Target::kModifyRevision:
      return kv::CompareTarget::kModifyRevision;
    case Compare::Target::kValue:
      return kv::CompareTarget::kValue;
    case Compare::Target::kLease:
      return kv::CompareTarget::kLease;
    case Compare::Target::kExistence:
      break;
  }
  return kv::CompareTarget::kExistence;
}

kv::CompareResult to_kv(Compare::Relation relation) {
  switch (relation) {
    case Compare::Relation::kNotEqual:
      return kv::CompareResult::kNotEqual;
    case Compare::Relation::kLess:
      return kv::CompareResult::kLess;
    case Compare::Relation::kGreater:
      return kv::CompareResult::kGreater;
    case Compare::Relation::kEqual:
      break;
  }
  return kv::CompareResult::kEqual;
}

kv::Operation to_kv(Operation&& operation) {
  switch (operation.kind) {
    case Operation::Kind::kPut:
      return kv::PutOperation{std::move(operation.keys.begin), std::move(operation.value),
                              operation.previous, base::LeaseId(operation.lease)};
    case Operation::Kind::kDel:
      return kv::DeleteOperation{to_kv(std::move(operation.keys)), operation.previous};
    case Operation::Kind::kGet:
      break;
  }
  return kv::RangeOperation{to_kv(std::move(operation.keys))};
}

std::vector<kv::Operation> to_kv(std::vector<Operation>&& operations) {
  std::vector<kv::Operation> converted;
  converted.reserve(operations.size());
  for (Operation& operation : operations) converted.push_back(to_kv(std::move(operation)));
  return converted;
}

std::vector<KeyValue> items_from_kv(std::vector<kv::KeyValue>&& items) {
  std::vector<KeyValue> converted;
  converted.reserve(items.size());
  for (kv::KeyValue& item : items) converted.push_back(from_kv(std::move(item)));
  return converted;
}

OperationResult result_from_kv(kv::OperationResult&& result) {
  OperationResult converted;
  if (auto* range = std::get_if<kv::RangeResult>(&result)) {
    converted = {items_from_kv(std::move(range->items)), range->count, range->more};
  } else if (auto* put = std::get_if<kv::PutResult>(&result)) {
    if (put->previous) converted.items.push_back(from_kv(std::move(*put->previous)));
  } else if (auto* deleted = std::get_if<kv::DeleteResult>(&result)) {
    converted = {items_from_kv(std::move(deleted->previous)), deleted->deleted, false};
  }
  return converted;
}

/// Whether this code is the state machine's answer to the write itself. Any other code only says
/// that nobody could tell what became of the write.
bool is_verdict(Code code) {
  switch (code) {
    case Code::kInvalidArgument:
    case Code::kTooLarge:
    case Code::kCompacted:
    case Code::kFutureRevision:
    case Code::kSealed:
    case Code::kLeaseNotFound:
    case Code::kLeaseExists:
    case Code::kKeyNotFound:
    case Code::kFenced:
    case Code::kSequenceReused:
      return true;
    default:
      return false;
  }
}

}  // namespace

void internal::no_value(const Error& error) {
  throw std::logic_error("holdfast: the value of a call that failed was asked for: " +
                         error.message);
}
void internal::no_error() {
  throw std::logic_error("holdfast: the error of a call that did not fail was asked for");
}

std::uint64_t to_ms(std::chrono::milliseconds duration) {
  return static_cast<std::uint64_t>(std::max<std::int64_t>(duration.count(), 0));
}

client::Options to_client(const Options& options) {
  client::Options converted;
  converted.endpoints = options.endpoints;
  // Members are told in 32 bits how much time is left.
  constexpr std::uint64_t kLongestMs = std::numeric_limits<std::uint32_t>::max() / 2;
  if (options.timeout != Options().timeout)
    converted.choose_timeout(static_cast<std::uint32_t>(
        std::clamp<std::uint64_t>(to_ms(options.timeout), 1, kLongestMs)));
  converted.known = client::KnownCluster::of(converted);
  return converted;
}

kv::KeyRange to_kv(KeyRange keys) {
  return {std::move(keys.begin), std::move(keys.end)};
}

kv::Transaction to_kv(Transaction transaction) {
  kv::Transaction converted;
  for (Compare& compare : transaction.compares)
    converted.compares.push_back({std::move(compare.key), to_kv(compare.target),
                                  to_kv(compare.relation), compare.number,
                                  std::move(compare.value)});
  converted.then = to_kv(std::move(transaction.then));
  converted.otherwise = to_kv(std::move(transaction.otherwise));
  for (Fence& fence : transaction.fences)
    converted.fences.push_back({std::move(fence.lock), base::Revision(fence.token)});
  return converted;
}

KeyValue from_kv(kv::KeyValue item) {
  return {std::move(item.key),        std::move(item.value), item.create_revision.value,
          item.modify_revision.value, item.version,          item.lease.value};
}

TransactionResult from_kv(kv::TransactionResult result) {
  TransactionResult converted;
  converted.succeeded = result.succeeded;
  converted.revision = result.revision.value;
  for (kv::OperationResult& each : result.results)
    converted.results.push_back(result_from_kv(std::move(each)));
  return converted;
}

Endpoint to_endpoint(client::EndpointReport report) {
  Endpoint endpoint;
  endpoint.address = std::move(report.address);
  endpoint.breaker = report.breaker == client::Breaker::kClosed     ? Endpoint::Breaker::kClosed
                     : report.breaker == client::Breaker::kHalfOpen ? Endpoint::Breaker::kHalfOpen
                                                                    : Endpoint::Breaker::kOpen;
  endpoint.note = std::move(report.note);
  endpoint.sent = report.sent;
  endpoint.answered = report.answered;
  endpoint.refused = report.refused;
  endpoint.retry_budget = static_cast<std::uint64_t>(report.retry_budget);
  return endpoint;
}

Error error_of(const base::Status& status) {
  return {reason_of(status), status.to_string()};
}

Result<TransactionResult> read_result(client::Outcome&& outcome) {
  if (outcome.status.is_ok()) return from_kv(std::move(outcome.result));
  Error error = error_of(outcome.status);
  if (error.reason == Reason::kUnknownOutcome) error.reason = Reason::kFailed;
  return error;
}

Written<TransactionResult> written_result(client::Outcome&& outcome) {
  if (outcome.status.is_ok()) return from_kv(std::move(outcome.result));
  Error error = error_of(outcome.status);
  if (outcome.lacks_results) error.message = outcome.status.detail();
  return {std::move(error), {outcome.session.value, outcome.sequence}};
}

Written<TransactionResult> resolved_result(client::Outcome&& outcome, const WriteId& id) {
  if (outcome.status.is_ok()) {
    Written<TransactionResult> written = from_kv(std::move(outcome.result));
    return id.compare_and_swap ? swapped(std::move(written)) : written;
  }
  Error error = error_of(outcome.status);
  if (!is_verdict(outcome.status.code())) error.reason = Reason::kUnknownOutcome;
  return {std::move(error), id};
}

Written<Revision> revision_of(const Written<TransactionResult>& written) {
  if (written.outcome() == Outcome::kApplied) return written.value().revision;
  return {written.error(), written.id()};
}

Written<TransactionResult> swapped(Written<TransactionResult> written) {
  if (written.outcome() != Outcome::kApplied) {
    WriteId id = written.id();
    id.compare_and_swap = true;
    return {written.error(), id};
  }
  if (written.value().succeeded) return written;
  return Error{Reason::kConflict, "the key has changed since it was read"};
}

KeyRange KeyRange::prefix(const std::string& prefix) {
  // The range ends before the next string of that length. Bytes 0xff cannot be raised. If there is
  // no other byte, the range goes on to the last key, which an `end` of one zero byte stands for.
  // One zero byte is also the lowest key there can be, so the range of all keys begins with it.
  const std::size_t last = prefix.find_last_not_of('\xff');
  const std::string to_the_end(1, '\0');
  if (last == std::string::npos) return {prefix.empty() ? to_the_end : prefix, to_the_end};
  std::string end = prefix.substr(0, last + 1);
  end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  return {prefix, std::move(end)};
}

Compare Compare::exists(std::string key) {
  return {std::move(key), Target::kExistence, Relation::kEqual, 1, ""};
}
Compare Compare::missing(std::string key) {
  return {std::move(key), Target::kExistence, Relation::kEqual, 0, ""};
}
Compare Compare::value_is(std::string key, std::string value) {
  return {std::move(key), Target::kValue, Relation::kEqual, 0, std::move(value)};
}
Compare Compare::unchanged(std::string key, Revision modify_revision) {
  return {std::move(key), Target::kModifyRevision, Relation::kEqual, modify_revision, ""};
}

Operation Operation::put(std::string key, std::string value, LeaseId lease) {
  return {Kind::kPut, KeyRange::key(std::move(key)), std::move(value), lease, false};
}
Operation Operation::get(std::string key) {
  return get_range(KeyRange::key(std::move(key)));
}
Operation Operation::get_range(KeyRange keys) {
  return {Kind::kGet, std::move(keys), "", 0, false};
}
Operation Operation::del(std::string key) {
  return del_range(KeyRange::key(std::move(key)));
}
Operation Operation::del_range(KeyRange keys) {
  return {Kind::kDel, std::move(keys), "", 0, false};
}

}  // namespace holdfast

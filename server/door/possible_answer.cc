#include "server/door/possible_answer.h"

#include <algorithm>
#include <variant>

namespace server {
namespace {

/// Each kind of result has the place of its operation in their variants.
bool has_form_of(const kv::Transaction& asked, const kv::TransactionResult& result) {
  if (!result.succeeded && asked.compares.empty()) return false;
  return std::ranges::equal(
      result.succeeded ? asked.then : asked.otherwise, result.results,
      [](const kv::Operation& operation, const kv::OperationResult& each) {
        const auto* inner = std::get_if<kv::Transaction>(&operation);
        return operation.index() == each.index() &&
               (inner == nullptr || has_form_of(*inner, std::get<kv::TransactionResult>(each)));
      });
}

bool can_answer(const kv::Write& write, const Answer& answer) {
  // These codes would let the write be sent again as one that was never applied.
  if (!answer.status.is_ok()) {
    return !answer.recorded ||
           (answer.status.code() != base::Code::kUnknownSession && !answer.status.retryable());
  }
  if (write.seal) return true;  // the results are those of another write
  const kv::TransactionResult& result = answer.result;
  // A session keeps no large results, and a message has room for only so many.
  if (result.results.empty()) return result.succeeded || !write.transaction.compares.empty();
  return has_form_of(write.transaction, result);
}

}  // namespace

bool is_possible_answer(const Call::Body& call, const Answer& answer) {
  if (const auto* write = std::get_if<kv::Write>(&call)) return can_answer(*write, answer);
  if (!answer.status.is_ok()) return true;
  if (const auto* read = std::get_if<ReadRequest>(&call))
    return has_form_of(read->transaction, answer.result);
  return !std::holds_alternative<kv::OpenSession>(call) || answer.session;
}

}  // namespace server

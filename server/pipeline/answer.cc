#include "server/pipeline/answer.h"

#include <utility>

namespace server {
namespace {

/// Whether the session has recorded the outcome of a write with this code. The other codes mean
/// that the state machine has not looked the write up, or has not run it.
bool is_recorded(base::Code code) {
  return code != base::Code::kUnknownSession && code != base::Code::kSequenceForgotten &&
         code != base::Code::kSequenceTooFar;
}

}  // namespace

Answer answer_of(RequestOutcome&& outcome, const StatusPort& member) {
  Answer answer;
  answer.header = outcome.header;
  answer.leader = outcome.leader;
  answer.index = outcome.index;
  if (outcome.members != nullptr) answer.members = member.members_of(*outcome.members);
  answer.open_change = std::move(outcome.open_change);
  answer.status = std::move(outcome.status);
  if (!answer.status.is_ok()) return answer;
  answer.is_reply = true;
  if (outcome.reply.code != base::Code::kOk) {
    answer.status = {outcome.reply.code, std::move(outcome.reply.detail)};
  } else {
    answer.lacks_results = !outcome.reply.detail.empty();  // see kv::encode_outcome()
  }
  answer.recorded = !outcome.is_read && is_recorded(outcome.reply.code);
  answer.repeated = outcome.reply.repeated;
  answer.session = outcome.reply.session;
  answer.result = std::move(outcome.is_read ? outcome.result : outcome.reply.result);
  answer.leases = std::move(outcome.leases);
  answer.counted = std::move(outcome.counted);
  return answer;
}

Answer answer_of(base::Status status, const StatusPort& member) {
  Answer answer;
  answer.status = std::move(status);
  answer.header = member.header();
  answer.leader = member.leader();
  return answer;
}

}  // namespace server

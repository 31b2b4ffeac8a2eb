#include "server/door/submit.h"

#include <algorithm>
#include <utility>

#include "kv/size.h"
#include "schema/codec.h"
#include "schema/members_codec.h"
#include "schema/open_call.h"
#include "schema/status_codec.h"
#include "server/door/wire.h"

namespace server {
namespace {

using base::Code;
using base::Status;
using SubmitCall =
    schema::OpenCall<schema::Holdfast::SubmitParams, schema::Holdfast::SubmitResults>;
using LeasesCall =
    schema::OpenCall<schema::Holdfast::LeasesParams, schema::Holdfast::LeasesResults>;

constexpr std::uint32_t kSubmitTimeoutMs = 5000, kLeasesTimeoutMs = 1000;

std::uint32_t timeout_of(std::uint32_t asked_ms, std::uint32_t default_ms) {
  return asked_ms == 0 ? default_ms : std::min(asked_ms, Pipeline::kMaxTimeoutMs);
}

template <class Request>
Call::Body body_or_error(base::Result<Request> decoded) {
  return decoded ? Call::Body(std::move(decoded).value()) : Call::Body(decoded.status());
}

Call::Body decode_call(schema::Call::Reader call) {
  switch (call.which()) {
    case schema::Call::OPEN_SESSION:
      return kv::OpenSession{};
    case schema::Call::CLOSE_SESSION:
      return kv::CloseSession{kv::SessionId(call.getCloseSession())};
    case schema::Call::WRITE:
      return body_or_error(schema::read(call.getWrite()));
    case schema::Call::READ: {
      const auto read = call.getRead();
      auto transaction = schema::read(read.getTransaction());
      if (!transaction) return transaction.status();
      return ReadRequest{std::move(transaction).value(), read.getSerializable(),
                         read.getMaxStalenessMs()};
    }
    case schema::Call::MEMBERS:
      return body_or_error(schema::read(call.getMembers()));
    case schema::Call::MOVE_LEADER:
      return MoveLeaderRequest{call.getMoveLeader().cStr()};
    case schema::Call::LOG_IN:
      return LogInRequest{call.getLogIn().getUser(), call.getLogIn().getPassword()};
    case schema::Call::HASH_PASSWORD:
      return HashRequest{call.getHashPassword()};
  }
  return Status(Code::kUnsupported, "this kind of call is not known here");
}

std::vector<CallPtr> decode_calls(schema::Holdfast::SubmitParams::Reader params,
                                  Admission& admission, const CallerPtr& caller,
                                  const Status& client) {
  KJ_REQUIRE(params.getCalls().size() <= kMaxCalls, "too many calls in one submit");
  // Throws if all calls together are larger than their message allows. They can be, if they point
  // to the same bytes. The size of each single call does not count towards that limit.
  (void)params.totalSize();
  const Seen seen = schema::read(params.getSeen());
  std::size_t room = client.is_ok() ? admission.room(caller->connection->calls) : 0;
  std::vector<CallPtr> calls;
  for (const auto each : params.getCalls()) {
    // What operators ask for is always let in. Other calls are refused before they cost more than
    // this.
    const bool let_in = each.isMembers() || each.isMoveLeader() || room > 0;
    if (room > 0) --room;
    calls.push_back(std::make_shared<Call>(
        Call{.body = let_in           ? decode_call(each)
                     : client.is_ok() ? admission.refusal()
                                      : client,
             .caller = caller,
             .timeout_ms = timeout_of(params.getDeadlineMs(), kSubmitTimeoutMs),
             .relayed = params.getForward(),
             .seen = seen,
             .trace = each.getTrace(),
             .unawaited = each.getUnawaited()}));
  }
  return calls;
}

/// Collects the answers of one submit. Its calls keep it alive.
class Submission {
 public:
  Submission(const ClientDoor::Parts& parts, SubmitCall call, std::size_t size)
      : parts_(parts), call_(std::move(call)), answers_(size), open_(size) {
    ++parts_.counters.submits;
  }
  ~Submission() { --parts_.counters.submits; }
  Submission(const Submission&) = delete;
  Submission& operator=(const Submission&) = delete;

  SubmitCall& call() { return call_; }
  void take(std::size_t place, bool is_read, Answer&& answer) {
    fit(answer, is_read);
    answers_[place] = std::move(answer);
    if (--open_ == 0) complete();
  }
  void complete() {
    call_.answer([&](schema::Holdfast::SubmitResults::Builder to) {
      to.setCallsLetIn(static_cast<std::uint32_t>(parts_.pipeline.admission().share()));
      auto outcomes = to.initOutcomes(static_cast<unsigned>(answers_.size()));
      for (unsigned i = 0; i < outcomes.size(); ++i)
        write_answer(answers_[i], parts_.shared, outcomes[i]);
    });
    answers_.clear();
  }

 private:
  void fit(Answer& answer, bool is_read) {
    if (!answer.status.is_ok()) return;
    if (const std::size_t bytes = kv::size_bytes(answer.result); bytes <= room_bytes_) {
      room_bytes_ -= bytes;
      return;
    }
    answer.result.results.clear();
    answer.counted = nullptr;
    answer.lacks_results = true;
    if (is_read)
      answer.status = {Code::kTooLarge, "the answers are too large together: ask for less"};
  }

  const ClientDoor::Parts& parts_;
  SubmitCall call_;
  std::vector<Answer> answers_;
  std::size_t open_;
  std::size_t room_bytes_ = kMaxResultBytes;
};

/// The pipeline owns the calls, and they own what runs this.
auto cancelling(Pipeline& pipeline, const std::vector<CallPtr>& calls) {
  return [&pipeline, weak = std::vector<std::weak_ptr<Call>>(calls.begin(), calls.end())] {
    for (const auto& each : weak) {
      if (const CallPtr call = each.lock()) pipeline.cancel(call);
    }
  };
}

Call::Body decode_question(schema::Holdfast::LeasesParams::Reader params) {
  LeaseQuestion question{.leases = {}, .renew = params.getRenew()};
  for (const std::uint64_t id : params.getIds()) question.leases.emplace_back(id);
  return LeasesRequest{std::move(question)};
}

void write_leases(const Answer& answer, const Shared& shared,
                  schema::Holdfast::LeasesResults::Builder to) {
  schema::write_status(answer.status, to);
  schema::write(answer.header, to.initHeader());
  to.setLeader(answer.leader.value);
  to.setLeaderAddress(client_address_of(shared, answer.leader));
  schema::write(answer.leases, to.initLeases(static_cast<unsigned>(answer.leases.size())));
}

}  // namespace

kj::Promise<void> submit(const ClientDoor::Parts& parts, SubmitCall::Context context,
                         const CallerPtr& caller, const Status& client) {
  return SubmitCall::begin(
      context,
      [&](auto params) { return decode_calls(params, parts.pipeline.admission(), caller, client); },
      [&](SubmitCall open, std::vector<CallPtr> calls) {
        const auto submission = std::make_shared<Submission>(parts, std::move(open), calls.size());
        if (calls.empty()) return submission->complete();
        submission->call().when_given_up(cancelling(parts.pipeline, calls));
        for (std::size_t i = 0; i < calls.size(); ++i) {
          calls[i]->done = [submission, i, is_read = calls[i]->is<ReadRequest>()](Answer&& answer) {
            submission->take(i, is_read, std::move(answer));
          };
          parts.pipeline.begin(calls[i]);
        }
      });
}

kj::Promise<void> ask_for_leases(const ClientDoor::Parts& parts, LeasesCall::Context context,
                                 const CallerPtr& caller) {
  const auto decode = [&](schema::Holdfast::LeasesParams::Reader params) {
    const Status too_many(Code::kTooLarge,
                          "more than " + std::to_string(kMaxLeases) + " leases in one question");
    return std::make_shared<Call>(
        Call{.body = params.getIds().size() > kMaxLeases ? too_many : decode_question(params),
             .caller = caller,
             .timeout_ms = timeout_of(params.getDeadlineMs(), kLeasesTimeoutMs),
             .relayed = params.getForward(),
             .allowed = true});  // ClientDoor has checked that
  };
  return LeasesCall::begin(context, decode, [&](LeasesCall open, CallPtr call) {
    open.when_given_up(cancelling(parts.pipeline, {call}));
    call->done = [&parts, kept = std::make_shared<LeasesCall>(std::move(open))](Answer&& answer) {
      kept->answer([&](auto to) { write_leases(answer, parts.shared, to); });
    };
    parts.pipeline.begin(call);
  });
}

}  // namespace server

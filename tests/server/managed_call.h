// The fixture for managed calls: it begins them as a client, and answers their attempts by hand.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "tests/server/hand_ports.h"

namespace server {

class ManagedCall : public ::testing::Test {
 protected:
  using Code = base::Code;
  using Stage = Call::Stage;
  static constexpr std::uint64_t kTimeoutMs = 7000, kFailoverMs = 1500, kPauseMs = 20;

  /// A call, and what its client has been told.
  struct Asked {
    CallPtr call;
    std::shared_ptr<std::vector<Answer>> answers = std::make_shared<std::vector<Answer>>();

    bool waits() const { return answers->empty(); }
    base::Status status() const {
      EXPECT_EQ(answers->size(), 1u);
      return waits() ? base::Status(Code::kInternal, "no answer") : answers->front().status;
    }
    Code code() const { return status().code(); }
  };

  ManagedCall() { member_.start(); }

  Asked begin(Call::Body body) {
    Asked asked;
    asked.call = std::make_shared<Call>(
        Call{.body = std::move(body),
             .caller = caller_,
             .done = [to = asked.answers](Answer&& answer) { to->push_back(std::move(answer)); },
             .timeout_ms = timeout_ms_,
             .managed = true});
    member_.pipeline->begin(asked.call);
    member_.settle();
    return asked;
  }
  Asked write(kv::Operation operation) {
    return begin(kv::Write{.transaction = {.then = {std::move(operation)}}});
  }
  Asked put() { return write(kv::PutOperation{"k", "v"}); }
  /// It may take long, so it needs a turn.
  Asked delete_range() { return write(kv::DeleteOperation{{"a", "z"}}); }
  Asked get(bool serializable = false) {
    return begin(ReadRequest{{.then = {kv::RangeOperation{{"k", ""}}}}, serializable});
  }

  /// The entry of the attempt was applied at `index`, with this outcome.
  void reply(const Attempt& attempt, Code code = Code::kOk, std::uint64_t index = 1) {
    RequestOutcome outcome = at(index);
    outcome.reply.code = code;
    outcome.reply.result.revision = base::Revision(index);
    member_.answer(attempt, std::move(outcome));
  }
  /// The read was served from the state at `index`.
  void serve(const Attempt& attempt, std::uint64_t index = 1) {
    RequestOutcome outcome = at(index);
    outcome.is_read = true;
    outcome.result.revision = base::Revision(index);
    member_.answer(attempt, std::move(outcome));
  }
  void fail(const Attempt& attempt, Code code) {
    RequestOutcome outcome;
    outcome.status = {code, "by the test"};
    member_.answer(attempt, std::move(outcome));
  }
  /// Fails the next attempt, and waits for the pause before a retry.
  Attempt lose(Code code) {
    const Attempt attempt = member_.take();
    fail(attempt, code);
    member_.pass(kPauseMs);
    return attempt;
  }
  void open_session() {
    const Attempt attempt = member_.take();
    ASSERT_TRUE(attempt.opens_session);
    RequestOutcome outcome;
    outcome.reply.session = base::SessionId(++sessions_);
    member_.answer(attempt, std::move(outcome));
  }
  /// A put whose first attempt is under way.
  Asked first_put() {
    Asked asked = put();
    open_session();
    return asked;
  }
  void refuse_until_answered(const Asked& asked, Code code) {
    for (std::uint64_t ms = 0; asked.waits() && ms < 100'000; ms += 10) {
      while (!member_.attempts.empty()) fail(member_.take(), code);
      if (asked.waits()) member_.pass(10);
    }
  }
  void catch_up() {
    const Asked read = get();
    serve(member_.take());
    ASSERT_EQ(read.code(), Code::kOk);
  }

  HandPorts member_;
  std::uint32_t timeout_ms_ = kTimeoutMs;
  CallerPtr caller_ = std::make_shared<Caller>();

 private:
  static RequestOutcome at(std::uint64_t index) {
    RequestOutcome outcome;
    outcome.header.applied = base::Index(index);
    outcome.header.revision = base::Revision(index);
    return outcome;
  }
  std::uint64_t sessions_ = 0;
};

}  // namespace server

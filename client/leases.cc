#include "client/leases.h"

#include <algorithm>
#include <utility>

#include "base/cause.h"
#include "base/clock.h"
#include "base/system_random.h"
#include "client/channel.h"
#include "client/client.h"
#include "client/identity.h"
#include "client/lock_queue.h"
#include "client/member_connector.h"
#include "schema/members_codec.h"
#include "schema/status_codec.h"

namespace client {

using base::Code;
using base::LeaseId;
using base::Status;

namespace {
/// So long without an answer, and twice the time that answers take: another member is asked, too.
constexpr std::uint32_t kAttemptMs = 400;
constexpr std::uint32_t kAskAgainMs = 30;  // between two attempts
/// With less time left, no further attempt begins. A renewal that is broken off has an unknown
/// outcome, which is worse than a refusal.
constexpr std::uint32_t kLeastMs = 100;
}  // namespace

struct LeaseCaller::Question {
  std::vector<LeaseId> leases;
  bool renew = false;
  std::uint64_t until_ms = 0;  // of base::boot_ms()
  bool sent = false;           // an attempt is under way
  bool unknown = false;  // an attempt has ended, and nobody knows whether it renewed the leases
  Status last;           // why the last attempt failed
};

/// The answer of a member, copied out of its message.
struct LeaseCaller::Told {
  Status status;
  std::string leader;  // its address, if the member knows it
  std::vector<LeaseTime> leases;
};

LeaseCaller::LeaseCaller(net::Loop& loop, const Options& options)
    : loop_(loop),
      connector_(std::make_unique<MemberConnector>(loop, options, /*begins_at_leader=*/true)),
      identity_(options.identity),
      tasks_(*this) {}
LeaseCaller::~LeaseCaller() noexcept(false) = default;

kj::Promise<LeaseCaller::Answer> LeaseCaller::ask(std::vector<LeaseId> leases, bool renew,
                                                  std::uint32_t timeout_ms) {
  if (leases.size() > kMaxLeases)
    return Answer(Status(Code::kTooLarge, "more than 1000 leases in one question"));
  auto question = std::make_shared<Question>();
  question->leases = std::move(leases);
  question->renew = renew;
  question->until_ms = base::boot_ms() + timeout_ms;
  auto late = loop_.timer().afterDelay(timeout_ms * kj::MILLISECONDS).then([question] {
    return Answer(failure(*question));
  });
  auto ended = kj::newPromiseAndFulfiller<Answer>();
  tasks_.add(attempt(std::move(question))
                 .exclusiveJoin(kj::mv(late))
                 .then([fulfiller = kj::mv(ended.fulfiller)](Answer&& answer) mutable {
                   fulfiller->fulfill(kj::mv(answer));
                 }));
  return kj::mv(ended.promise);
}

/// What the caller is told when the question ends without an answer.
Status LeaseCaller::failure(const Question& question) {
  const std::string last =
      question.last.is_ok() ? "" : "; the last attempt: " + base::cause_of(question.last);
  if (question.renew && (question.unknown || question.sent))
    return Status(Code::kTimeout, "the leases may have been renewed" + last);
  // A question that renews nothing has no effect, whatever became of it.
  if (question.last.is_ok() || question.last.applied() != base::Applied::kNo ||
      question.last.code() == Code::kTimeoutBeforeSend)
    return Status(Code::kUnavailable, "no leader answered in time" + last);
  return question.last;
}

kj::Promise<LeaseCaller::Answer> LeaseCaller::attempt(std::shared_ptr<Question> question) {
  return connector_->connection().then(
      [this, question](MemberConnectionPtr connection) {
        return send(question, std::move(connection));
      },
      [this, question](kj::Exception&& exception) -> kj::Promise<Answer> {
        if (Status same = connector_->check_not_replaced(); !same.is_ok())
          return Answer(std::move(same));
        // What a member has said tells more than that another one is down.
        if (question->last.code() == Code::kNoLeader) return again(question, question->last);
        return again(question, Status(Code::kUnavailable, describe(exception)));
      });
}

kj::Promise<LeaseCaller::Answer> LeaseCaller::again(std::shared_ptr<Question> question,
                                                    Status why) {
  question->last = std::move(why);
  if (base::boot_ms() + kAskAgainMs + kLeastMs > question->until_ms)
    return Answer(failure(*question));
  return loop_.timer().afterDelay(kAskAgainMs * kj::MILLISECONDS).then([this, question] {
    return attempt(question);
  });
}

/// A busy leader may answer late. So this attempt goes on while another member is asked, and the
/// first answer counts.
kj::Promise<LeaseCaller::Answer> LeaseCaller::send(std::shared_ptr<Question> question,
                                                   MemberConnectionPtr connection) {
  auto request = connection->member().leasesRequest();
  auto ids = request.initIds(static_cast<unsigned>(question->leases.size()));
  for (unsigned i = 0; i < ids.size(); ++i) ids.set(i, question->leases[i].value);
  request.setRenew(question->renew);
  request.setForward(redirected_by_.contains(connection->address()));
  const std::uint64_t now_ms = base::boot_ms();
  const std::uint64_t left_ms = question->until_ms > now_ms ? question->until_ms - now_ms : 0;
  request.setDeadlineMs(std::max(static_cast<std::uint32_t>(left_ms), kAttemptMs));
  question->sent = true;
  const std::uint64_t limit_ms = kAttemptMs + 2 * std::max(answer_ms_, connection->round_trip_ms());
  using Reply = capnp::Response<schema::Holdfast::LeasesResults>;
  auto told = request.send().then([](Reply&& reply) {
    Told answer;
    answer.status = schema::read_status(reply);
    answer.leader = reply.getLeaderAddress().cStr();
    answer.leases = schema::read(reply.getLeases());
    return answer;
  });
  // False once something follows from this attempt: its answer, its failure, or its silence.
  const auto open = std::make_shared<bool>(true);
  const auto fail = [this, question, connection, open](std::string why) -> kj::Promise<Answer> {
    if (!std::exchange(*open, false)) return kj::NEVER_DONE;
    question->unknown = true;
    connector_->leave(connection);
    return again(question, Status(Code::kUnavailable, connection->address() + ": " + why));
  };
  auto answered = told.then(
      [this, question, connection, open, now_ms](Told&& answer) -> kj::Promise<Answer> {
        if (answer.status.is_ok()) answer_ms_ = std::min(base::boot_ms() - now_ms, kMaxRoundTripMs);
        if (!std::exchange(*open, false) && !answer.status.is_ok()) return kj::NEVER_DONE;
        return settle(question, connection, std::move(answer));
      },
      [question, connection, fail](kj::Exception&& exception) {
        question->sent = false;
        return fail(describe(exception, connection->address()));
      });
  auto silence =
      loop_.timer().afterDelay((limit_ms + kAskAgainMs) * kj::MILLISECONDS).then([fail, limit_ms] {
        return fail("no answer for " + std::to_string(limit_ms) + " ms");
      });
  return answered.exclusiveJoin(kj::mv(silence));
}

kj::Promise<LeaseCaller::Answer> LeaseCaller::settle(std::shared_ptr<Question> question,
                                                     const MemberConnectionPtr& connection,
                                                     Told&& told) {
  question->sent = false;
  if (told.status.is_ok() && !connector_->served_by(*connection))
    told.status = Status(Code::kUnavailable, "it belongs to another cluster");
  const bool was_relayed = redirected_by_.contains(connection->address());
  // As in Dispatcher::refused().
  const bool needs_login = may_log_in_again(identity_, told.status);
  if (needs_login || (told.status.is_ok() && !was_relayed)) redirected_by_.clear();
  if (told.status.code() == Code::kNotLeader && connector_->may_forward())
    redirected_by_.insert(connection->address());
  if (told.status.is_ok() && told.leases.size() == question->leases.size())
    return Answer(std::move(told.leases));
  if (told.status.is_ok()) told.status = Status(Code::kProtocol, "the answer names other leases");
  const std::string& detail = told.status.detail();
  const Status why(told.status.code(),
                   connection->address() + (detail.empty() ? "" : ": " + detail));
  // A member that answers kTimeoutBeforeSend has handed the question on, and the leases may have
  // been renewed since.
  if (why.applied() != base::Applied::kNo || why.code() == Code::kTimeoutBeforeSend)
    question->unknown = true;
  if (!why.retryable() && !needs_login) return Answer(with_login_failure(identity_, why));
  connector_->follow(connection, told.leader);
  // The first hint is followed at once. Later ones may go round in circles during an election.
  if (why.code() != Code::kNotLeader || !question->last.is_ok())
    return again(std::move(question), why);
  question->last = why;
  return attempt(std::move(question));
}

// ---- Keeping ----

kj::Promise<base::Result<Granted>> grant_to_keep(Client& client, std::uint64_t ttl_ms,
                                                 bool is_for_lock, bool may_repeat) {
  using Answer = base::Result<Granted>;
  const std::uint64_t asked_ms = base::boot_ms();
  const LeaseId id = is_for_lock ? lease_for_lock(base::random_lease_id()) : LeaseId();
  return client.grant(ttl_ms, /*of_session=*/false, id)
      .then([=, &client](Outcome&& outcome) -> kj::Promise<Answer> {
        if (!outcome.status.is_ok()) return Answer(outcome.status);
        const auto& results = outcome.result.results;
        const auto* grant =
            results.empty() ? nullptr : std::get_if<kv::GrantResult>(&results.front());
        if (grant == nullptr || !grant->lease)
          return Answer(Status(Code::kProtocol, "a grant without a lease"));
        if (may_repeat && base::boot_ms() - asked_ms > ttl_ms / 2)
          return grant_to_keep(client, ttl_ms, is_for_lock, false);
        return Answer(Granted{grant->lease, asked_ms});
      });
}

LeaseKeeper::LeaseKeeper(net::Loop& loop, const Options& options, Lost lost)
    : loop_(loop), caller_(loop, options), lost_(std::move(lost)), tasks_(*this) {}
LeaseKeeper::~LeaseKeeper() = default;

void LeaseKeeper::keep(LeaseId lease, std::uint64_t ttl_ms, std::uint64_t asked_ms,
                       Healthy healthy) {
  Kept& kept = leases_[lease];
  kept.ttl_ms = ttl_ms;
  kept.renewed_ms = asked_ms;
  kept.healthy = std::move(healthy);
  wake_by(kept.next_ms());
}

void LeaseKeeper::wake_by(std::uint64_t time_ms) {
  const std::uint64_t now_ms = base::boot_ms();
  time_ms = std::clamp(time_ms, now_ms + kLeastSleepMs, now_ms + kMostSleepMs);
  if (time_ms >= wake_ms_) return;
  wake_ms_ = time_ms;
  tasks_.add(loop_.timer().afterDelay((time_ms - now_ms) * kj::MILLISECONDS).then([this, time_ms] {
    if (wake_ms_ == time_ms) tick();
  }));
}

bool LeaseKeeper::holds(LeaseId lease) const {
  const auto at = leases_.find(lease);
  return at != leases_.end() && base::boot_ms() < at->second.held_until_ms();
}

Status LeaseKeeper::why_late(LeaseId lease) const {
  const auto at = leases_.find(lease);
  const Kept kept = at != leases_.end() ? at->second : Kept();
  if (kept.unhealthy) return {Code::kStalled, "the check said no"};
  const std::string last = kept.trouble.is_ok() ? "" : ": " + base::cause_of(kept.trouble);
  return {Code::kTimeout, "it was not renewed in time" + last};
}

void LeaseKeeper::tick() {
  wake_ms_ = UINT64_MAX;
  // Also if a callback throws, since the other leases must be renewed.
  KJ_DEFER({
    std::uint64_t next_ms = UINT64_MAX;
    for (const auto& each : leases_) next_ms = std::min(next_ms, each.second.next_ms());
    if (!leases_.empty()) wake_by(next_ms);
  });
  const std::uint64_t now_ms = base::boot_ms();
  std::vector<std::pair<LeaseId, Status>> over;
  std::vector<LeaseId> due;
  for (const auto& [lease, kept] : leases_) {
    if (now_ms >= kept.held_until_ms()) {
      over.emplace_back(lease, why_late(lease));
    } else if (kept.asked_ms == 0 && now_ms >= kept.due_ms()) {
      due.push_back(lease);
    }
  }
  renew(due, now_ms);
  for (const auto& [lease, why] : over) lose(lease, why);
}

/// Asks the application whether it is well. It may keep and release leases in that call.
bool LeaseKeeper::is_healthy(LeaseId lease) {
  const Healthy healthy = leases_.at(lease).healthy;
  return !healthy || healthy();
}

void LeaseKeeper::renew(const std::vector<LeaseId>& due, std::uint64_t now_ms) {
  std::vector<LeaseId> leases;
  for (const LeaseId lease : due) {
    if (!leases_.contains(lease)) continue;
    const bool healthy = is_healthy(lease);
    const auto at = leases_.find(lease);
    if (at == leases_.end()) continue;
    at->second.unhealthy = !healthy;
    if (!healthy) continue;
    at->second.asked_ms = now_ms;
    leases.push_back(lease);
    if (leases.size() == LeaseCaller::kMaxLeases) ask(std::exchange(leases, {}), now_ms);
  }
  if (!leases.empty()) ask(std::move(leases), now_ms);
}

void LeaseKeeper::ask(std::vector<LeaseId> leases, std::uint64_t now_ms) {
  auto asked = caller_.ask(leases, true, renew_ms_);
  tasks_.add(asked.then([this, now_ms, leases = std::move(leases)](auto&& answer) {
    const auto wanted_ms =
        answer.is_ok() ? 2 * caller_.answer_ms() : 2 * (base::boot_ms() - now_ms);
    renew_ms_ =
        static_cast<std::uint32_t>(std::clamp<std::uint64_t>(wanted_ms, kRenewMs, kMaxRenewMs));
    renewed(leases, now_ms, answer);
  }));
}

/// The answer may belong to a later attempt. The lease's time still counts from when the first one
/// was asked, since the members surely renewed the lease after that.
void LeaseKeeper::renewed(const std::vector<LeaseId>& leases, std::uint64_t asked_ms,
                          const base::Result<std::vector<LeaseTime>>& answer) {
  for (std::size_t i = 0; i < leases.size(); ++i) {
    const auto at = leases_.find(leases[i]);
    if (at == leases_.end() || at->second.asked_ms != asked_ms) continue;
    at->second.asked_ms = 0;
    const bool is_renewed = answer.is_ok() && answer.value()[i].ttl_ms != 0;
    wake_by(is_renewed ? asked_ms + at->second.ttl_ms / 4 : 0);
    if (answer.status().code() == Code::kOtherHistory) {
      lose(leases[i], answer.status());
    } else if (!answer.is_ok()) {
      at->second.trouble = answer.status();
    } else if (answer.value()[i].ttl_ms == 0) {
      // If its time was over, it has expired for that reason, which the next tick() reports.
      if (holds(leases[i]))
        lose(leases[i], Status(Code::kLeaseNotFound, "lease " + base::to_hex(leases[i].value)));
    } else {
      at->second.renewed_ms = asked_ms;
      at->second.trouble = Status();
      ++renewals_;
    }
  }
}

void LeaseKeeper::lose(LeaseId lease, const Status& why) {
  if (leases_.erase(lease) > 0) lost_(lease, why);
}

}  // namespace client

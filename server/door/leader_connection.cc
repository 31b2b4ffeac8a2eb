#include "server/door/leader_connection.h"

#include <algorithm>
#include <utility>

#include <kj/debug.h>

#include "base/clock.h"
#include "client/channel.h"
#include "client/member_api.h"
#include "client/wire.h"
#include "net/message_stream.h"
#include "net/peer/forwarding.h"
#include "net/socket.h"
#include "schema/codec.h"
#include "schema/members_codec.h"
#include "schema/status_codec.h"
#include "server/door/forwarded_identity.h"
#include "server/door/possible_answer.h"

namespace server {
namespace {

using base::Code;

constexpr std::size_t kBatchCalls = 256;
/// The calls of a batch arrive and end together. Small ones keep both ways of a narrow link busy.
constexpr std::size_t kBatchBytes = 16 << 10;
constexpr std::size_t kMaxQueuedBytes = 2 << 20;                               // in the socket
constexpr std::size_t kMaxMessages = net::MessageStream::kMostUnfinished / 2;  // without an answer
constexpr std::uint64_t kPingAfterMs = 1000;
/// A proxy hides that bytes move, and a ping waits behind them. They get their time at 0.8 Mbit/s.
constexpr std::size_t kSlowBytesPerMs = 100;
/// After a longer pause between two ticks it was this process that stood still.
constexpr std::uint64_t kMaxTickMs = 200;

bool travels_alone(const Call& call) {
  const auto* write = std::get_if<kv::Write>(&call.body);
  if (write == nullptr || call.work_us > 0 || call.relayed) return true;
  return kv::any_operation(write->transaction, [](const kv::Operation& each) {
    const auto* put = std::get_if<kv::PutOperation>(&each);
    const auto* erase = std::get_if<kv::DeleteOperation>(&each);
    return std::holds_alternative<kv::RangeOperation>(each) || (put != nullptr && put->previous) ||
           (erase != nullptr && erase->previous);
  });
}

void write_call(const Call& call, schema::Call::Builder to) {
  to.setTrace(call.trace);
  if (const auto* write = std::get_if<kv::Write>(&call.body)) {
    schema::write(*write, to.initWrite());
  } else if (const auto* read = std::get_if<ReadRequest>(&call.body)) {
    to.initRead().setSerializable(read->serializable);
    schema::write(read->transaction, to.getRead().initTransaction());
  } else if (const auto* close = std::get_if<kv::CloseSession>(&call.body)) {
    to.setCloseSession(close->session.value);
    to.setUnawaited(call.unawaited);
  } else if (const auto* change = std::get_if<MemberChange>(&call.body)) {
    schema::write(*change, to.initMembers());
  } else if (const auto* move = std::get_if<MoveLeaderRequest>(&call.body)) {
    to.setMoveLeader(move->to);
  } else if (const auto* login = std::get_if<LogInRequest>(&call.body)) {
    to.initLogIn().setUser(login->user);
    to.getLogIn().setPassword(login->password);
  } else if (const auto* hash = std::get_if<HashRequest>(&call.body)) {
    to.setHashPassword(hash->password);
  } else {
    CHECK(call.is<kv::OpenSession>(), "this kind of call is not forwarded");
    to.setOpenSession();
  }
}

std::uint32_t left_ms(const Call& call) {
  const std::uint64_t now_ms = base::boot_ms();
  std::uint64_t deadline_ms = std::max(call.deadline_ms, now_ms + 1);
  if (call.client_deadline_ms > now_ms)
    deadline_ms = std::min(deadline_ms, call.client_deadline_ms);
  return static_cast<std::uint32_t>(deadline_ms - now_ms);
}

kj::Promise<std::vector<Answer>> forward_submit(schema::Holdfast::Client& leader,
                                                const std::vector<CallPtr>& calls,
                                                std::size_t bytes) {
  auto request = leader.submitRequest(capnp::MessageSize{bytes / 8 + calls.size() * 32 + 24, 0});
  if (calls.front()->relayed) schema::write(calls.front()->seen, request.initSeen());
  auto list = request.initCalls(static_cast<unsigned>(calls.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    request.setDeadlineMs(std::max(request.getDeadlineMs(), left_ms(*calls[i])));
    write_call(*calls[i], list[i]);
  }
  return request.send().then([calls](auto&& reply) {
    std::vector<Answer> answers;
    answers.reserve(calls.size());
    for (const auto from : reply.getOutcomes()) {
      Answer& answer = answers.emplace_back();
      static_cast<client::Outcome&>(answer) = client::read_outcome(from);
      answer.session = base::SessionId(from.getSession());
    }
    const auto fits = [](const CallPtr& call, const Answer& answer) {
      return is_possible_answer(call->body, answer);
    };
    if (!std::ranges::equal(calls, answers, fits)) answers.clear();
    return answers;
  });
}

kj::Promise<std::vector<Answer>> forward_leases(schema::Holdfast::Client& leader,
                                                const Call& call) {
  const LeaseQuestion& question = std::get<LeasesRequest>(call.body).question;
  auto request = leader.leasesRequest();
  auto ids = request.initIds(static_cast<unsigned>(question.leases.size()));
  for (unsigned i = 0; i < ids.size(); ++i) ids.set(i, question.leases[i].value);
  request.setRenew(question.renew);
  request.setDeadlineMs(left_ms(call));
  return request.send().then([count = question.leases.size()](auto&& reply) {
    std::vector<Answer> answers(1);
    answers[0].status = schema::read_status(reply);
    answers[0].leases = schema::read(reply.getLeases());
    if (answers[0].status.is_ok() && answers[0].leases.size() != count) answers.clear();
    return answers;
  });
}

}  // namespace

LeaderConnection::LeaderConnection(net::Loop& loop, Shared& shared, Route route, std::string owner,
                                   std::uint64_t patience_ms, Answered answered)
    : loop_(loop),
      shared_(shared),
      route_(std::move(route)),
      owner_(std::move(owner)),
      patience_ms_(patience_ms),
      answered_(std::move(answered)),
      heard_ms_(base::boot_ms()),
      used_ms_(heard_ms_),
      ticked_ms_(heard_ms_),
      swept_ms_(heard_ms_),
      tasks_(*this) {
  const auto address = net::parse_address(route_.address);
  if (!address) {
    reason_ = address.status().detail();
    return;
  }
  tasks_.add(net::dial(loop_, address.value(), static_cast<std::uint32_t>(patience_ms_),
                       net::Admits::kMembers, route_.via)
                 .then([this](auto socket) { return connected(std::move(socket)); }));
}

LeaderConnection::~LeaderConnection() noexcept(false) = default;

kj::Promise<void> LeaderConnection::connected(std::shared_ptr<net::Socket> socket) {
  const Config& config = shared_.config;
  heard_ms_ = base::boot_ms();
  if (config.allow_faults) {
    socket->meet(
        std::make_shared<net::SocketFaults>(shared_.faults.links(), route_.leader, heard_ms_));
  }
  net::peer::write_greeting({config.cluster, config.self, route_.leader}, *socket);
  rpc_ = net::RpcClient::make(loop_, std::move(socket), {.holds_receipts = true});
  tasks_.add(rpc_->on_disconnect().then(
      [this] { close(rpc_->refusal().empty() ? "the connection was closed" : rpc_->refusal()); }));
  auto leader = rpc_->bootstrap().castAs<schema::Holdfast>();
  return ping({leader}).then([this, leader]() mutable {
    leader_ = std::make_unique<client::MemberApi>(kj::mv(leader));
    flush();
  });
}

kj::Promise<void> LeaderConnection::ping(client::MemberApi leader) {
  pings_ = true;
  auto request = leader.calls.statusRequest();
  request.setBrief(true);
  return request.send().then([this, asked_ms = base::boot_ms()](auto&& reply) {
    const Header header = schema::read(reply.getStatus().getHeader());
    if (header.cluster != header_of(shared_).cluster || header.member != route_.leader)
      kj::throwFatalException(KJ_EXCEPTION(FAILED, "another member answers there"));
    pings_ = false;
    heard_ms_ = base::boot_ms();
    round_trip_ms_ = std::min(round_trip_ms_.value_or(UINT64_MAX), heard_ms_ - asked_ms);
  });
}

void LeaderConnection::add(const std::string& name, CallPtr call) {
  Branch& branch = branches_[name];
  branch.used_ms = used_ms_ = base::boot_ms();
  if (is_idle() && !pings_ && is_open()) heard_ms_ = used_ms_;
  if (branch.leader == nullptr) branch.name = name;
  branch.queued.push_back({call->attempt, std::move(call)});
  if (!std::exchange(branch.is_due, true)) due_.push_back(&branch);
}

void LeaderConnection::flush() {
  while (is_open() && !due_.empty() && rpc_->queued_bytes() < kMaxQueuedBytes &&
         in_flight_.size() + 2 * introductions_ < kMaxMessages) {
    Branch& branch = *due_.front();
    due_.pop_front();
    if (branch.leader == nullptr) {
      introduce(branch);
      continue;
    }
    send_next(branch);
    branch.is_due = !branch.queued.empty();
    if (branch.is_due) due_.push_back(&branch);
  }
}

/// The branch is asked for and identified in one round trip.
void LeaderConnection::introduce(Branch& branch) {
  auto leader =
      branch.name == owner_ ? leader_->calls : leader_->calls.branchRequest().send().getMember();
  ++introductions_;
  auto known = client::introduce(loop_, kj::mv(leader), identity_of(*branch.queued.front().call));
  tasks_.add(known.then(
      [this, &branch](schema::Holdfast::Client calls) {
        --introductions_;
        branch.leader = std::make_unique<client::MemberApi>(kj::mv(calls));
        due_.push_back(&branch);
        flush();
      },
      [this, &branch](kj::Exception&& exception) {
        --introductions_;
        branch.is_due = false;
        refuse(std::exchange(branch.queued, {}), client::describe(exception, route_.address));
      }));
}

void LeaderConnection::send_next(Branch& branch) {
  Sent sent;
  std::vector<CallPtr> calls;
  while (!branch.queued.empty() && calls.size() < kBatchCalls && sent.size_bytes < kBatchBytes) {
    const bool is_alone = travels_alone(*branch.queued.front().call);
    if (is_alone && !calls.empty()) break;
    Queued next = std::move(branch.queued.front());
    branch.queued.pop_front();
    if (next.call->has_ended() || (next.call->done == nullptr && !next.call->unawaited)) {
      answered_(next.attempt, answer_of({Code::kTimeoutBeforeSend, ""}, shared_));
      continue;
    }
    sent.attempts.push_back(next.attempt);
    sent.size_bytes += next.call->size_bytes;
    calls.push_back(std::move(next.call));
    if (is_alone) break;
  }
  if (calls.empty()) return;
  auto answers = calls.front()->is<LeasesRequest>()
                     ? forward_leases(branch.leader->calls, *calls.front())
                     : forward_submit(branch.leader->calls, calls, sent.size_bytes);
  in_flight_bytes_ += sent.size_bytes;
  in_flight_.emplace(++last_number_, std::move(sent));
  tasks_.add(answers.then(
      [this, number = last_number_](std::vector<Answer>&& all) { settle(number, std::move(all)); },
      [this, number = last_number_, count = calls.size()](kj::Exception&& exception) {
        // The leader has dropped these answers (answer_backlog.h).
        if (exception.getType() != kj::Exception::Type::OVERLOADED)
          return taskFailed(kj::mv(exception));
        const base::Status lost(Code::kDisconnected, client::describe(exception, route_.address));
        settle(number, std::vector(count, answer_of(lost, shared_)));
      }));
}

void LeaderConnection::refuse(const std::deque<Queued>& unsent, const std::string& why) {
  for (const Queued& each : unsent)
    answered_(each.attempt, answer_of({Code::kUnavailable, why}, shared_));
}

void LeaderConnection::settle(std::uint64_t number, std::vector<Answer> answers) {
  if (is_closed()) return;
  if (answers.size() != in_flight_.at(number).attempts.size())
    return close("its answers do not fit the calls");
  const Sent sent = std::move(in_flight_.extract(number).mapped());
  in_flight_bytes_ -= sent.size_bytes;
  heard_ms_ = base::boot_ms();
  for (std::size_t i = 0; i < answers.size(); ++i)
    answered_(sent.attempts[i], std::move(answers[i]));
  flush();
}

void LeaderConnection::tick(std::uint64_t now_ms, bool pings) {
  const std::uint64_t pause_ms = now_ms - std::min(now_ms, std::exchange(ticked_ms_, now_ms));
  if (is_closed() || rpc_ == nullptr) return;  // a dial has its own timeout
  flush();
  if (now_ms >= swept_ms_ + kIdleMs / 6) {
    swept_ms_ = now_ms;
    std::erase_if(branches_, [now_ms](const auto& each) {
      return !each.second.is_due && now_ms > each.second.used_ms + kIdleMs;
    });
  }
  if (pause_ms > kMaxTickMs || (pings_ && rpc_->moved())) heard_ms_ = now_ms;
  const std::uint64_t silent_ms = now_ms - std::min(now_ms, heard_ms_);
  if (pings_ && silent_ms > kPingAfterMs + patience_ms_ + in_flight_bytes_ / kSlowBytesPerMs) {
    was_silent_ = true;
    close("no answer for " + std::to_string(silent_ms) + " ms");
  } else if (!pings_ && is_open() && (pings || !is_idle()) && silent_ms >= kPingAfterMs) {
    tasks_.add(ping(*leader_));
  }
}

void LeaderConnection::close(const std::string& why) {
  if (is_closed()) return;
  reason_ = why;
  const std::string what = route_.address + ": " + why;
  for (const auto& [number, sent] : std::exchange(in_flight_, {})) {
    for (const std::uint64_t attempt : sent.attempts)
      answered_(attempt, answer_of({Code::kDisconnected, what}, shared_));
  }
  for (auto& [name, branch] : branches_) refuse(std::exchange(branch.queued, {}), what);
}

void LeaderConnection::taskFailed(kj::Exception&& exception) {
  close(client::describe(exception, route_.address));
}

}  // namespace server

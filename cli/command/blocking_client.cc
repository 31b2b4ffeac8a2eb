#include "cli/command/blocking_client.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "cli/command/ask_members.h"
#include "cli/command/report.h"
#include "client/whole_answers.h"

namespace client::ctl {
namespace {

constexpr std::uint32_t kCloseSessionMs = 300;

}  // namespace

base::Result<std::unique_ptr<BlockingClient>> BlockingClient::open(const Global& global) {
  auto loop = std::make_unique<net::Loop>();
  auto opened = open(global, *loop);
  if (opened.is_ok()) opened.value()->own_loop_ = std::move(loop);
  return opened;
}

base::Result<std::unique_ptr<BlockingClient>> BlockingClient::open(const Global& global,
                                                                   net::Loop& loop) {
  std::unique_ptr<BlockingClient> opened(new BlockingClient(loop));
  auto client = Client::make(loop, global.client);
  if (!client.is_ok()) return client.status();
  opened->client_ = std::move(client).value();
  opened->options_ = global.client;
  opened->timeout_ms_ = global.client.timeout_ms;
  return opened;
}

Outcome BlockingClient::write(kv::Transaction transaction) {
  return written(wait(client_->write(std::move(transaction))));
}

Outcome BlockingClient::run_whole(kv::Transaction transaction) {
  constexpr std::uint64_t kMostCalls = 10'000;  // only bounds the wait
  if (kv::writes(transaction))
    return written(wait(write_whole(*client_, std::move(transaction)), kMostCalls));
  return wait(read_whole(*client_, std::move(transaction), Consistency::kLinearizable), kMostCalls);
}

Outcome BlockingClient::written(Outcome outcome) {
  // The members can forget the outcomes of this session now. If this call fails, they forget them
  // later by themselves.
  if (outcome.status.is_ok()) {
    auto closed = client_->close_session(/*unawaited=*/true).ignoreResult();
    (void)loop_.wait(kj::mv(closed), kCloseSessionMs);
  }
  return outcome;
}

Outcome BlockingClient::read(kv::Transaction transaction, Consistency consistency,
                             std::uint32_t max_staleness_ms) {
  return wait(client_->read(std::move(transaction), consistency, max_staleness_ms));
}

Reader BlockingClient::reader(Consistency consistency, std::uint32_t max_staleness_ms) {
  return [this, consistency, max_staleness_ms](kv::Transaction transaction) {
    return read(std::move(transaction), consistency, max_staleness_ms);
  };
}

Outcome BlockingClient::resolve(base::SessionId session, std::uint64_t sequence) {
  return wait(client_->resolve(session, sequence));
}

Outcome BlockingClient::members(MemberChange change) {
  return wait(client_->members(std::move(change)));
}

Outcome BlockingClient::move_leader(std::string to) {
  return wait(client_->move_leader(std::move(to)));
}

Outcome BlockingClient::hash_password(std::string password) {
  return wait(client_->hash_password(std::move(password)));
}

base::Result<std::vector<LeaseTime>> BlockingClient::lease_times(std::vector<base::LeaseId> leases,
                                                                 bool renew) {
  if (leases_ == nullptr) leases_ = std::make_unique<LeaseCaller>(loop_, options_);
  return loop_.wait_for(
      leases_->ask(std::move(leases), renew, timeout_ms_), timeout_ms_ + 1000,
      base::Status(base::Code::kInternal, "the client did not keep its deadline"));
}

base::Result<std::map<base::LeaseId, std::uint64_t>> BlockingClient::time_left_ms(
    const std::vector<base::LeaseId>& leases) {
  std::map<base::LeaseId, std::uint64_t> left_ms;
  for (const base::LeaseId lease : leases)
    if (lease) left_ms[lease] = 0;
  for (auto next = left_ms.begin(); next != left_ms.end();) {
    std::vector<base::LeaseId> asked;
    for (; next != left_ms.end() && asked.size() < LeaseCaller::kMaxLeases; ++next)
      asked.push_back(next->first);
    const auto times = lease_times(asked, /*renew=*/false);
    if (!times.is_ok()) return times.status();
    for (std::size_t i = 0; i < asked.size(); ++i) left_ms[asked[i]] = times.value()[i].left_ms;
  }
  return left_ms;
}

base::Result<kv::ClusterVersion> BlockingClient::cluster_version() {
  kv::ClusterVersion version = 0;
  base::Status failure(base::Code::kUnavailable, "no member tells the cluster version");
  for (const auto& [endpoint, told] : ask_members(loop_, options_.endpoints, timeout_ms_)) {
    if (told.is_ok()) {
      version = std::max(version, told->cluster_version);
    } else {
      failure = told.status();
    }
  }
  if (version == 0) return failure;
  return version;
}

void BlockingClient::sleep_ms(std::uint32_t ms) {
  loop_.sleep(ms);
}

Outcome BlockingClient::wait(kj::Promise<Outcome> promise, std::uint64_t calls) {
  constexpr std::uint64_t kGraceMs = 1000;  // each call ends by itself before this is over
  Outcome outcome = loop_.wait_for(
      kj::mv(promise), 2 * calls * timeout_ms_ + kGraceMs,
      failed_outcome({base::Code::kInternal, "the client did not keep its deadline"}));
  if (outcome.status.is_ok() && !std::exchange(was_served_, true) && isatty(STDERR_FILENO) != 0)
    note_detour();
  return outcome;
}

/// Whoever writes at a minority and reads `OK` would believe that the minority has committed.
void BlockingClient::note_detour() const {
  std::string reasons, served_by;
  for (const EndpointReport& each : client_->report()) {
    if (std::ranges::count(options_.endpoints, each.address) == 0) {
      if (each.answered > 0) served_by = each.address;
      continue;
    }
    const bool cannot_serve = each.breaker != Breaker::kClosed || each.lacks_leader;
    if (each.answered > 0 || !cannot_serve) return;
    reasons += each.address + " could not serve (" + each.note + "); ";
  }
  if (!served_by.empty()) note(reasons + served_by + " did. To use no other member, add --pinned");
}

}  // namespace client::ctl

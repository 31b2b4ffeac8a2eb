#include "client/founding.h"

#include <kj/vector.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "base/wire_names.h"
#include "client/client.h"
#include "net/address.h"
#include "net/loopback.h"

namespace client {
namespace {

/// One run of found_cluster().
class Founder {
 public:
  Founder(net::Loop& loop, const FoundingRequest& request) : loop_(loop), request_(request) {}

  base::Result<Founding> run() {
    constexpr std::uint64_t kPauseMs = 20;
    for (;;) {
      const base::Status status = attempt();
      if (status.is_ok()) return result_;
      if (!status.retryable() && status.code() != base::Code::kTimeout) return status;
      if (base::boot_ms() >= end_ms_ || !request_.waits(status.detail())) return give_up(status);
      loop_.sleep(kPauseMs);
    }
  }

 private:
  using Answers = std::map<std::string, base::Result<MemberStatus>>;  // by endpoint
  struct Row {
    std::string name, endpoint;
    MemberStatus status;
  };
  static constexpr std::uint32_t kAskMs = 2000, kFoundMs = 30'000, kSettleMs = 1000;

  static bool has_data(const MemberStatus& status) {
    return status.last || status.header.applied || status.quarantined;
  }
  static bool is_being_filled(const MemberStatus& status) {
    return status.reason.starts_with(base::kind::kCatchingUp);
  }
  static base::Status missing(std::string what) {
    return {base::Code::kUnavailable, std::move(what)};
  }

  base::Result<Founding> give_up(const base::Status& last) const {
    if (!result_.leader.empty() || !result_.detail.empty()) return result_;
    if (!result_.is_new)
      return missing(last.detail() + ". No cluster was founded; `holdfast status` says more");
    return base::Status(base::Code::kTimeout,
                        last.detail() + ". The cluster may have been founded");
  }

  Answers ask(const std::vector<std::string>& endpoints) {
    const std::uint32_t timeout_ms = kAskMs * request_.time_scale;
    const auto answers = std::make_shared<Answers>();
    kj::Vector<kj::Promise<void>> questions;
    for (const std::string& endpoint : endpoints) {
      questions.add(status(loop_, endpoint, timeout_ms)
                        .then([answers, endpoint](base::Result<MemberStatus>&& answer) {
                          answers->emplace(endpoint, std::move(answer));
                        }));
    }
    (void)loop_.wait(kj::joinPromises(questions.releaseAsArray()), max_question_ms(timeout_ms));
    return *answers;
  }

  base::Status attempt() {
    std::vector<Row> rows;
    base::Status silent;
    for (auto& [endpoint, answer] : ask(request_.endpoints)) {
      if (answer.is_ok())
        rows.push_back({answer->name, endpoint, answer.value()});
      else if (silent.is_ok() || !answer.status().retryable())
        silent = answer.status();
    }
    std::ranges::sort(rows, {}, &Row::name);
    if (base::Status same = check_one_cluster(rows); !same.is_ok()) return same;
    if (result_.is_new && std::ranges::any_of(rows, has_data, &Row::status))
      return check_serves(rows);
    const auto full = std::ranges::find_if(rows, has_data, &Row::status);
    if (full != rows.end()) result_.detail = full->name + " belongs to it";
    if (!result_.is_new && !result_.detail.empty()) return name_the_empty(rows);
    if (!silent.is_ok() || rows.empty()) return silent;
    const base::Status may = check_may_found(rows);
    return may.is_ok() ? found(rows) : may;
  }

  /// Another `init` may have founded the cluster a moment ago, so empty members get some time.
  base::Status name_the_empty(const std::vector<Row>& rows) {
    result_.empty.clear();
    for (const Row& row : rows) {
      const MemberStatus& its = row.status;
      if (!has_data(its) && !is_being_filled(its)) result_.empty.push_back(row.name);
      if (its.last && its.first > its.last && !its.leader) result_.is_being_restored = true;
    }
    if (named_ms_ == 0) named_ms_ = base::boot_ms() + kSettleMs * request_.time_scale;
    const bool waits = !std::ranges::all_of(rows, has_data, &Row::status);
    return waits && base::boot_ms() < named_ms_ ? missing("some members are empty")
                                                : base::Status::ok();
  }

  /// Also asks the members that the endpoints name. They would only withhold their votes.
  base::Status check_may_found(const std::vector<Row>& rows) {
    if (std::ranges::any_of(rows, [](const Row& row) { return bool(row.status.leader); }))
      return base::Status::ok();  // the member says that the cluster exists
    if (request_.pinned) {
      return {base::Code::kInvalidArgument,
              "the members are empty, and with --cluster-id no cluster is founded. Mount their "
              "volumes. For a new store, leave --cluster-id out"};
    }
    std::vector<std::string> others;
    for (const PeerStatus& peer : rows.front().status.peers) {
      if (!peer.client_address.empty() && std::ranges::count(rows, peer.name, &Row::name) == 0)
        others.push_back(peer.client_address);
    }
    std::vector<MemberStatus> all;
    for (const Row& row : rows) all.push_back(row.status);
    for (const auto& [endpoint, answer] : ask(others))
      if (answer.is_ok()) all.push_back(answer.value());
    if (std::ranges::any_of(all, has_data)) return base::Status::ok();  // likewise
    for (const MemberStatus& each : all)
      if (!each.cannot_found.empty()) return {base::Code::kInvalidArgument, each.cannot_found};
    for (const MemberStatus& each : all) {
      if (each.unready_for_ms < listen_ms(each) && !has_asked_)
        return missing(each.name + " has only just started");
    }
    return base::Status::ok();
  }

  /// How long a member must have run. Members dial each other twice a second. Between machines, a
  /// dial may first have to time out, and the greetings take six round trips.
  std::uint64_t listen_ms(const MemberStatus& member) const {
    constexpr std::uint64_t kOneMachineMs = 700, kNetworkMs = 5000;
    if (!request_.listens) return 0;
    const bool is_spread = std::ranges::any_of(member.peers, [](const PeerStatus& peer) {
      const auto address = net::parse_address(peer.client_address);
      return address.is_ok() && !net::is_loopback(address->host);
    });
    return is_spread ? std::clamp(request_.timeout_ms / 2, kOneMachineMs, kNetworkMs)
                     : kOneMachineMs;
  }

  base::Status check_one_cluster(const std::vector<Row>& rows) {
    const Row* first = nullptr;
    for (const Row& row : rows) {
      const base::ClusterId cluster = row.status.header.cluster;
      if (!cluster) continue;
      if (request_.pinned && cluster != request_.pinned) {
        return {base::Code::kWrongCluster,
                row.endpoint + " belongs to cluster " + base::to_hex(cluster.value) +
                    ", and --cluster-id is " + base::to_hex(request_.pinned.value)};
      }
      if (first == nullptr) first = &row;
      result_.cluster = cluster;
      if (cluster == first->status.header.cluster) continue;
      return {base::Code::kWrongCluster, first->endpoint + " and " + row.endpoint +
                                             " belong to different clusters: check the endpoints"};
    }
    return base::Status::ok();
  }

  /// It asks the member whose name sorts first, so that two commands do not compete.
  base::Status found(const std::vector<Row>& rows) {
    const std::uint32_t timeout_ms = kFoundMs * request_.time_scale;
    has_asked_ = true;
    std::string members;
    for (const Row& row : rows)
      members += row.name + "=" + base::to_hex(row.status.header.member.value) + ",";
    base::Status told = loop_.wait_for(
        ask_to_found(loop_, rows.front().endpoint, members, timeout_ms),
        max_question_ms(timeout_ms), {base::Code::kTimeout, rows.front().endpoint + ": no answer"});
    if (told.code() == base::Code::kClusterExists && !result_.is_new) {
      result_.detail = told.detail();
      return name_the_empty(rows);
    }
    result_.is_new |= told.applied() != base::Applied::kNo;
    const bool is_begun = told.is_ok() || told.code() == base::Code::kClusterExists;
    return is_begun ? missing("no leader serves yet") : told;
  }

  /// The next command may go to any of them, so the followers are waited for, too.
  base::Status check_serves(const std::vector<Row>& rows) {
    result_.leader.clear();
    for (const Row& row : rows)
      if (row.status.leads() && row.status.ready) result_.leader = row.name;
    for (const Row& row : rows) {
      if (!row.status.ready) return missing(row.name + " is not ready: " + row.status.reason);
      if (result_.leader.empty()) result_.leader = row.status.leader_name;
    }
    return base::Status::ok();
  }

  net::Loop& loop_;
  const FoundingRequest& request_;
  const std::uint64_t end_ms_ = base::boot_ms() + request_.timeout_ms;
  Founding result_;
  bool has_asked_ = false;      // a member to found the cluster
  std::uint64_t named_ms_ = 0;  // from then on, the members that are empty are named
};

}  // namespace

base::Result<Founding> found_cluster(net::Loop& loop, const FoundingRequest& request) {
  return Founder(loop, request).run();
}

}  // namespace client

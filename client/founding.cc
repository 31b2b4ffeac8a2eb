#include "client/founding.h"

#include <kj/vector.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "client/client.h"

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
  static constexpr std::uint32_t kAskMs = 2000, kFoundMs = 30'000;

  static bool has_data(const MemberStatus& status) {
    return status.last || status.header.applied || status.quarantined || status.leader;
  }
  static base::Status missing(std::string what) {
    return {base::Code::kUnavailable, std::move(what)};
  }

  base::Result<Founding> give_up(const base::Status& last) const {
    if (!result_.leader.empty()) return result_;
    if (!result_.is_new)
      return missing(last.detail() + ". No cluster was founded; `holdfast status` says more");
    return base::Status(base::Code::kTimeout,
                        last.detail() + ". The cluster may have been founded");
  }

  Answers ask_all() {
    const std::uint32_t timeout_ms = kAskMs * request_.time_scale;
    const auto answers = std::make_shared<Answers>();
    kj::Vector<kj::Promise<void>> questions;
    for (const std::string& endpoint : request_.endpoints) {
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
    for (auto& [endpoint, answer] : ask_all()) {
      if (answer.is_ok())
        rows.push_back({answer->name, endpoint, answer.value()});
      else if (silent.is_ok() || !answer.status().retryable())
        silent = answer.status();
    }
    std::ranges::sort(rows, {}, &Row::name);
    if (base::Status same = check_one_cluster(rows); !same.is_ok()) return same;
    result_.empty.clear();
    for (const Row& row : rows)
      if (!has_data(row.status)) result_.empty.push_back(row.name);
    const auto full = std::ranges::find_if(rows, has_data, &Row::status);
    if (full == rows.end()) return silent.is_ok() && !rows.empty() ? found(rows) : silent;
    if (result_.is_new) return check_serves(rows);
    result_.detail = full->name + " belongs to it";
    return base::Status::ok();
  }

  static base::Status check_one_cluster(const std::vector<Row>& rows) {
    const Row* first = nullptr;
    for (const Row& row : rows) {
      if (!row.status.header.cluster) continue;
      if (first == nullptr) first = &row;
      if (row.status.header.cluster == first->status.header.cluster) continue;
      return {base::Code::kWrongCluster, first->endpoint + " and " + row.endpoint +
                                             " belong to different clusters: check the endpoints"};
    }
    return base::Status::ok();
  }

  /// It asks the member whose name sorts first, so that two commands do not compete.
  base::Status found(const std::vector<Row>& rows) {
    const std::uint32_t timeout_ms = kFoundMs * request_.time_scale;
    std::string members;
    for (const Row& row : rows)
      members += row.name + "=" + base::to_hex(row.status.header.member.value) + ",";
    base::Status told = loop_.wait_for(
        ask_to_found(loop_, rows.front().endpoint, members, timeout_ms),
        max_question_ms(timeout_ms), {base::Code::kTimeout, rows.front().endpoint + ": no answer"});
    if (told.code() == base::Code::kClusterExists && !result_.is_new) {
      result_.detail = told.detail();
      return base::Status::ok();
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
};

}  // namespace

base::Result<Founding> found_cluster(net::Loop& loop, const FoundingRequest& request) {
  return Founder(loop, request).run();
}

}  // namespace client

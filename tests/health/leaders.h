// For tests: the transfer policies of a cluster's members. Their rows are made up, round by round.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "health/transfer_policy.h"

namespace health {

struct Machine {
  double disk_ms = 1, apply_ms = 0, cpu_ms = 0;
  double link_ms = 0.1;  // a round trip takes the sum of both ends
  double append_ms = 0;  // what its links add to appends, and not to rows
  double cpu_wait = 0;
  bool busy = false;
  TransferPolicy policy{1};
  const SlowStages& slow() const { return policy.judge().slow(); }
};

class Leaders : public ::testing::TestWithParam<unsigned> {
 protected:
  void SetUp() override {
    for (unsigned id = 1; id <= GetParam(); ++id) voters_.emplace_back(id);
    reset_machines();
  }
  void reset_machines() {
    machines_.clear();
    for (const base::MemberId id : voters_) machines_[id];
  }
  Machine& at(unsigned id) { return machines_.at(base::MemberId(id)); }
  void everywhere(double Machine::*stage, double ms) {
    for (auto& [id, machine] : machines_) machine.*stage = ms;
  }
  void run_ms(std::uint64_t ms) {
    for (const std::uint64_t end_ms = now_ms_ + ms; now_ms_ < end_ms; now_ms_ += 100) round();
  }
  void operator_moves_to(unsigned id) {
    machines_.at(leader_).policy.operator_chose(term_++);
    leader_ = base::MemberId(id);
  }
  std::string slow() {
    std::string names;
    for (const auto& [id, machine] : machines_) {
      if (!machine.slow().reason().empty()) names += name(id);
    }
    return names;
  }
  static std::string name(base::MemberId id) { return "n" + std::to_string(id.value); }

  base::MemberId leader_{1};
  std::vector<std::string> moves_;    // their reasons
  std::uint64_t log_bytes_ = 10'000;  // in a round
  std::uint64_t catch_up_bytes_ = 0;
  double idle_share_ = 0.3;
  bool feeds_returned_member_ = false;
  bool appends_travel_ = false;  // they take the round trip, too
  bool sends_snapshot_ = false, transfers_complete_ = true;
  std::function<double(double)> noise_ = [](double ms) { return ms; };
  std::function<void(Row&)> edit_ = [](Row&) {};  // before a row is sent

 private:
  Delay measure(base::MemberId id, std::uint64_t what, double ms) {
    DelayMeter& meter = meters_[{id, what}];
    meter.add(noise_(ms));
    meter.end_round(now_ms_ * 1000);
    return meter.delay();
  }
  Row row_of(base::MemberId id, const Machine& own) {
    Row row;
    row.observer = id;
    row.sequence = now_ms_;
    row.leads = id == leader_;
    row.sync_ms = own.disk_ms;
    row.cpu_wait = own.cpu_wait;
    own.policy.tell(row, now_ms_);
    if (const std::string why = own.slow().reason(); !why.empty()) {
      row.conditions = {{ConditionKind::kSlow, id, {}, why, 0, own.slow().stage()}};
    }
    row.delays = {measure(id, 0, own.disk_ms), measure(id, 1, own.apply_ms),
                  measure(id, 2, own.cpu_ms)};
    for (const auto& [peer, other] : machines_) {
      if (peer == id) continue;
      const double trip_ms = own.link_ms + other.link_ms;
      LinkView link{peer, 50, 0, trip_ms, 0, 60'000, measure(id, 10 + peer.value, trip_ms)};
      if (row.leads)
        link.append = measure(id, 20 * term_ + peer.value,
                              own.append_ms + other.append_ms + (appends_travel_ ? trip_ms : 0));
      row.links.push_back(link);
    }
    edit_(row);
    return row;
  }
  void round() {
    for (const auto& [id, machine] : machines_)
      ASSERT_TRUE(matrix_.take(row_of(id, machine), now_ms_, 0));
    std::optional<Move> move;
    for (auto& [id, machine] : machines_) {
      const WriteCosts costs({matrix_, matrix_.rows().at(id).row, voters_, now_ms_, timeouts_});
      const LinkRound links{log_bytes_ + catch_up_bytes_, log_bytes_, idle_share_,
                            feeds_returned_member_};
      TransferRound round{id == leader_ ? term_ : 0, {1, machine.busy, sends_snapshot_, links}};
      if (id == leader_) round.caught_up = voters_;
      std::erase(round.caught_up, id);
      if (auto own = machine.policy.round(costs, round, name)) move = std::move(own);
    }
    if (move && transfers_complete_) {
      moves_.push_back(move->reason);
      leader_ = move->to;
      ++term_;
    }
  }

  const Timeouts timeouts_;
  std::vector<base::MemberId> voters_;
  std::map<base::MemberId, Machine> machines_;
  std::map<std::pair<base::MemberId, std::uint64_t>, DelayMeter> meters_;
  Matrix matrix_;
  std::uint64_t now_ms_ = 1000, term_ = 1;
};

}  // namespace health

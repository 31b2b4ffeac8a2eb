// For tests: the observers of a cluster's members on one simulated clock, without replicas or real
// links. Rows travel between the observers, tests can cut and delay links, and all that each
// observer did is recorded.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server/detector/observer.h"

namespace server::testing {

/// The observer of one member, and a record of what it did.
struct Observed : ObserverPort {
  /// The first `voters` of the members vote, and the others are learners.
  Observed(base::MemberId id, std::size_t size, std::size_t voters,
           const ObserverOptions& given = {.epoch = 1})
      : self(id), observer(options(id, given), *this) {
    for (std::uint64_t each = 1; each <= size; ++each) {
      raft::Member member;
      member.id = base::MemberId(each);
      member.incarnation = base::Incarnation(each);
      member.name = "n" + std::to_string(each);
      raft::Configuration& all = core.configuration;
      (each <= voters ? all.voters : all.learners).push_back(member);
      if (member.id == id) continue;
      raft::PeerStatus peer;
      peer.id = member.id;
      peer.link_up = true;
      core.peers.push_back(peer);
    }
  }
  static ObserverOptions options(base::MemberId id, ObserverOptions options) {
    options.self = id;
    return options;
  }

  void send_rows(base::MemberId to, const std::string& rows) override {
    sent.emplace_back(to, rows);
  }
  void assess(raft::SelfAssessment assessment) override {
    slow = assessment.slow;
    barred = assessment.barred;
  }
  void yield_leadership(base::MemberId to, const std::string& reason, std::uint32_t,
                        std::uint32_t) override {
    yielded.emplace_back(to, reason);
  }
  std::string name_of(base::MemberId id) const override { return "n" + std::to_string(id.value); }
  void condition_changed(const health::Condition& condition, bool stands) override {
    const std::string name = std::string(health::name_of(condition.kind)) + " " +
                             std::to_string(condition.subject.value);
    if (condition.stage)
      stages += (stands ? "+" : "-") + std::string(health::name_of(condition.stage));
    if (stands) {
      standing.insert(name);
      ever.insert(name);
    } else {
      standing.erase(name);
    }
  }
  void diverged(const std::string& reason) override { divergence = reason; }

  const base::MemberId self;
  ReplicaStatus status;
  raft::CoreStatus& core = status.core;
  OwnReading own;
  std::int64_t clock_ahead_ms = 0;
  // What the observer did.
  std::vector<std::pair<base::MemberId, std::string>> sent;
  std::vector<std::pair<base::MemberId, std::string>> yielded;
  std::set<std::string> standing;  // such as "dead 2"
  std::set<std::string> ever;      // all conditions that it has found so far
  std::string stages;              // that began and ended, such as "+disk-disk"
  std::string divergence;
  bool slow = false;
  std::string barred;
  Observer observer;
};

/// The members 1 to `size`, and the links between them. Until a test calls leads(), no member
/// leads, although each says that it follows another one.
class ObservedMembers {
 protected:
  void make(std::size_t size) { make(size, size); }
  void make(std::size_t size, std::size_t voters) {
    for (std::uint64_t id = 1; id <= size; ++id) {
      members_.push_back(std::make_unique<Observed>(base::MemberId(id), size, voters, options_));
      members_.back()->core.leader = base::MemberId(id == 1 ? 2 : 1);
      sync_us_[base::MemberId(id)] = 500;
    }
  }
  Observed& member(std::uint64_t id) { return *members_.at(id - 1); }
  std::uint64_t now_ms() const { return now_us_ / 1000; }

  /// Lets this much simulated time pass. Each member does ten log syncs a second, which take
  /// sync_us_, and a message takes 1 ms.
  void run_ms(std::uint64_t ms) {
    for (const std::uint64_t end_us = now_us_ + ms * 1000; now_us_ < end_us; now_us_ += turn_us_) {
      for (auto& each : members_) {
        if (paused_.contains(each->self)) continue;
        if (!has_turn(each->self)) continue;
        const bool due = each->observer.advance(now_us_, clock_ms(*each));
        write_log(*each);
        if (due) each->observer.observe(now_us_, each->status, each->own);
      }
      deliver();
      arrive();
    }
  }
  std::uint64_t clock_ms(const Observed& one) const {
    return kWallMs + now_us_ / 1000 + static_cast<std::uint64_t>(one.clock_ahead_ms);
  }
  void leads(std::uint64_t id) {
    for (auto& each : members_) {
      const bool leader = each->self == base::MemberId(id);
      each->core.role = leader ? raft::Role::kLeader : raft::Role::kFollower;
      each->core.leader = base::MemberId(id);
      each->core.can_read = leader;
      each->core.term = each->core.term + 1;
    }
  }
  /// Cuts the link between these two members in both directions.
  void cut(std::uint64_t one, std::uint64_t other) {
    cut_.insert({base::MemberId(one), base::MemberId(other)});
    cut_.insert({base::MemberId(other), base::MemberId(one)});
  }

  static constexpr std::uint64_t kWallMs = 1'700'000'000'000;
  struct OnTheWay {
    std::uint64_t at_us;
    base::MemberId from, to;
    std::string rows;
  };
  std::vector<std::unique_ptr<Observed>> members_;
  ObserverOptions options_{.epoch = 1};  // for make()
  std::vector<OnTheWay> on_the_way_;
  std::set<base::MemberId> late_;  // messages from and to these members take 200 ms
  std::set<std::pair<base::MemberId, base::MemberId>> cut_;
  /// True: messages into a cut link wait, and all arrive when the cut ends, as with TCP. False:
  /// they are lost.
  bool cuts_hold_ = false;
  std::set<base::MemberId> paused_;
  std::map<base::MemberId, std::uint64_t> starved_us_;  // these members run only once in this time
  std::map<base::MemberId, std::uint64_t> sync_us_;
  std::uint64_t turn_us_ = 10'000;
  std::uint64_t now_us_ = 1'000'000'000;

 private:
  struct Log {
    std::uint64_t waiting = 0, syncing = 0, since_us = 0;
  };
  std::map<base::MemberId, Log> logs_;

  /// The ordinal of a write is the time at which it began.
  void write_log(Observed& one) {
    if (now_us_ % 100'000 == 0) {
      raft::PersistRequest request;
      request.ordinal = {1, now_us_};
      one.observer.meter().logging(request);
    }
    // One fsync at a time, for all writes that have waited.
    auto& [waiting, syncing, since_us] = logs_[one.self];
    if (now_us_ % 100'000 == 0) waiting = now_us_;
    for (int pass = 0; pass < 2; ++pass) {
      if (syncing == 0) {
        syncing = std::exchange(waiting, 0);
        since_us = now_us_;
      }
      if (syncing != 0 && now_us_ - since_us >= sync_us_[one.self] / turn_us_ * turn_us_)
        one.observer.meter().logged({1, std::exchange(syncing, 0)});
    }
  }
  bool has_turn(base::MemberId id) const {
    const auto starved = starved_us_.find(id);
    return starved == starved_us_.end() || now_us_ % starved->second == 0;
  }
  void deliver() {
    for (auto& from : members_) {
      for (auto& [to, rows] : std::exchange(from->sent, {})) {
        if (paused_.contains(to) || (cut_.contains({from->self, to}) && !cuts_hold_)) continue;
        const bool slow = late_.contains(from->self) || late_.contains(to);
        on_the_way_.push_back({now_us_ + (slow ? 200'000 : 1000), from->self, to, std::move(rows)});
      }
    }
  }
  void arrive() {
    for (const OnTheWay& each : std::exchange(on_the_way_, {})) {
      const bool held = cuts_hold_ && cut_.contains({each.from, each.to});
      if (held || each.at_us > now_us_ || !has_turn(each.to)) {
        on_the_way_.push_back(each);
      } else if (!paused_.contains(each.to)) {
        member(each.to.value).observer.receive(each.from, each.rows, now_us_);
      }
    }
  }
};

}  // namespace server::testing

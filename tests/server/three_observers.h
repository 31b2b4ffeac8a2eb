// For tests: the observers of three members that have been running for a while.
#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>

#include "tests/server/observers.h"

namespace server {

class Observers : public ::testing::Test, protected testing::ObservedMembers {
 protected:
  void SetUp() override {
    make(3);
    run_ms(2000);
  }
  /// From now on the member's probes of its own client port fail.
  void stop_serving(std::uint64_t id, const std::string& reason) {
    member(id).own.unserved = reason;
    member(id).own.unserved_since_ms = now_ms();
  }
  void answer_heartbeat(std::uint64_t from, base::Index last) {
    raft::Message message;
    message.from = base::MemberId(from);
    message.body.emplace<raft::HeartbeatReply>().progress.last = last;
    member(1).observer.meter().received(message);
  }
  /// Member 1 sends both others an entry, and they answer after this time.
  void append(std::uint64_t answer_ms) {
    auto entry = std::make_shared<raft::Entry>();
    entry->index = base::Index(now_ms());
    raft::Message message;
    message.body.emplace<raft::AppendEntries>().entries = {entry};
    for (const std::uint64_t to : {2, 3}) {
      message.to = base::MemberId(to);
      member(1).observer.meter().sending(message);
    }
    // Heartbeats tell whether it has arrived.
    for (std::uint64_t ms = 0; ms < answer_ms; ms += 10) {
      run_ms(10);
      for (const std::uint64_t from : {2, 3}) {
        const auto sync = sync_us_.find(base::MemberId(from));
        const bool has_it = sync != sync_us_.end() && sync->second >= (answer_ms - ms) * 1000;
        answer_heartbeat(from, has_it ? entry->index : base::Index());
      }
    }
    auto& reply = message.body.emplace<raft::AppendEntriesReply>();
    reply.success = true;
    reply.match = entry->index;
    for (const std::uint64_t from : {2, 3}) {
      message.from = base::MemberId(from);
      reply.held_us = static_cast<std::uint32_t>(
          sync_us_.contains(message.from) ? sync_us_[message.from] : 500);
      member(1).observer.meter().received(message);
    }
  }
};

}  // namespace server

// Watches a cluster while a scenario is played, for its expectations (lab/expectations.h). It has a
// thread of its own, since a step may take seconds.
#pragma once

#include <cstdint>
#include <string>
#include <thread>
#include <vector>

#include "cli/playground/state.h"
#include "client/client.h"
#include "client/verdict/verdict.h"
#include "lab/expectations.h"

namespace client::ctl::playground {

class Witness {
 public:
  /// `start_ms`: when the scenario began, since 1970. `writes`: one more client writes, each time
  /// to a new key. In the end it reads them back, and deletes them.
  Witness(std::vector<std::string> endpoints, std::uint64_t start_ms, bool writes);

  /// Ends the watch, and returns all but the leaders, which the journals know better.
  lab::Observed end(const lab::Scenario& played);
  /// After end(): that this thread itself has lacked the CPU. Empty: it has not.
  const std::string& why_starved() const { return starved_; }

 private:
  struct Sample {
    std::uint64_t asked_ms = 0, answered_ms = 0;
    bool is_led = false;
    bool healthy = false;
    std::vector<Condition> conditions;
  };
  struct Acknowledged {
    std::uint64_t at_ms = 0;
    std::string key;
  };

  void watch(const std::stop_token& stop, bool writes);
  kj::Promise<void> poll(net::Loop& loop, const std::string& endpoint);
  kj::Promise<void> write(net::Loop& loop, Client& client, std::uint64_t number);
  std::string read_back(net::Loop& loop, Client& client) const;
  std::uint64_t now_ms() const;

  const std::vector<std::string> endpoints_;
  const std::uint64_t start_ms_;
  const std::string prefix_ = kOwnPrefix + "scenario/" + std::to_string(start_ms_);
  // These belong to the thread until it has ended.
  std::vector<Sample> samples_;
  Answers polled_;                                          // the newest of each member
  std::vector<std::pair<std::uint64_t, Condition>> found_;  // in these, and when
  std::vector<Acknowledged> acknowledged_;
  std::string lost_, starved_;
  std::jthread thread_;
};

}  // namespace client::ctl::playground

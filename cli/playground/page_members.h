// Asks the members of a playground how they are, again and again, and tells the story what their
// answers show. Loop thread.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "cli/playground/story/story.h"
#include "lab/cluster.h"
#include "net/loop.h"

namespace client::ctl::playground {

class PageMembers final : private kj::TaskSet::ErrorHandler {
 public:
  PageMembers(net::Loop& loop, const lab::Cluster& cluster, Story& story);

  /// Asks those whose last answer is `between_ms` old. To be called every few milliseconds.
  void turn(std::uint64_t between_ms);
  /// Whether all that run have answered since this time of the boot-time clock.
  bool have_answered_since(std::uint64_t since_ms) const;
  /// If the journals have changed, gives them to the story, and returns what `why` tells.
  std::optional<std::vector<Happening>> read_journals();

  ClusterStatus verdict() const { return combine(answers_); }
  /// The field `members` of a frame (page_feed.h).
  nlohmann::ordered_json json() const;

 private:
  struct Member {
    lab::ProcessId process;
    bool is_asked = false;
    std::optional<MemberStatus> status;       // outlives its process
    bool is_current = false;                  // that status is of the present process
    std::uint64_t asked_ms = 0, told_ms = 0;  // for that status
    std::uint64_t ended_ms = 0;               // of the last questions
    nlohmann::ordered_json clocks;
    // Whoever is down stays what it was.
    bool has_vote = true;
    bool is_removed = false;  // the leader does not count it among the members
  };

  kj::Promise<void> ask(std::size_t i);
  void take_status(std::size_t i, MemberStatus status, std::uint64_t asked_ms);
  void take_health(std::size_t i, const std::string& text);
  void note_replaced(std::size_t i, const MemberStatus& now);
  void note_leader(std::size_t i);
  /// The interface asks for this function. A question that fails has a Result.
  void taskFailed(kj::Exception&&) override {}

  net::Loop& loop_;
  const lab::Cluster& cluster_;
  Story& story_;
  std::vector<Member> members_;
  std::vector<HealthAnswer> journals_;  // the newest that came from each
  bool have_journals_changed_ = false;
  Answers answers_;                   // the newest of each member
  std::string newest_leader_;         // of those that have answered
  base::Term newest_term_;            // its term
  std::uint64_t newest_term_ms_ = 0;  // when it first answered in that term
  kj::TaskSet tasks_{*this};
};

}  // namespace client::ctl::playground

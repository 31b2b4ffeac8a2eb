// Checks what `status` and `why` would tell an operator, in each sample of a run (diagnosis.h).
// Runs on the thread of the simulation.
//
// - The cluster is healthy if and only if somebody leads, all answer, nobody lists a condition, and
// no work stands still.
// - The problems name each cause that a member lists. A standing condition changes none of them.
// - A partition has its true sides, and a member that is cut off gets a side of its own.
// - What is ongoing in `why` is in `status`, with the same stage, and the other way round.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "client/verdict/episodes.h"
#include "client/verdict/verdict.h"
#include "jepsen/check/diagnoses.h"

namespace sim {

class VerdictCheck {
 public:
  /// `run` has the faults so far, and outlives this object. They end when `until_ms` is set.
  explicit VerdictCheck(const jepsen::DiagnosedRun& run) : run_(run) {}

  void add(client::JournalEvent event);
  void sample(const client::Answers& answers, std::uint64_t now_ms);
  /// The first one. Empty: there is none.
  const std::string& violation() const { return violation_; }

 private:
  /// It is a violation once each sample has had the same complaint for `grace_ms`.
  void complain(const std::string& text, std::uint64_t grace_ms = 0);
  void check_problems(const client::Answers& answers);
  void check_ranking(client::Answers answers);
  void check_sides();
  void check_episodes(const client::Answers& answers);

  const jepsen::DiagnosedRun& run_;
  std::vector<client::JournalEvent> events_;
  std::uint64_t now_ms_ = 0;
  client::ClusterStatus verdict_;
  /// The complaints of this sample and of the one before, and when each began.
  std::map<std::string, std::uint64_t> complaints_, earlier_;
  std::string violation_;
};

}  // namespace sim

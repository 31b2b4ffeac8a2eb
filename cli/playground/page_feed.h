// What the page of a playground shows: twenty times a second a frame, which says how things stand
// and what has happened since the frame before it. It comes from the health documents of the
// members, as `holdfast why` does, so both give the same times. Loop thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "cli/diagnose/story.h"
#include "cli/playground/page_key.h"
#include "cli/playground/page_load.h"
#include "lab/troubles.h"
#include "net/loop.h"

namespace client::ctl::playground {

/// The newest frames. Each has a number, which is one higher than that of the frame before it.
class FrameLog {
 public:
  /// A page that is loaded anew gets the last minute again.
  static constexpr std::size_t kMost = 1200;

  void add(std::string frame);
  void clear();
  /// The number of the oldest frame, and that of the next one.
  std::uint64_t begin() const { return begin_; }
  std::uint64_t end() const { return begin_ + frames_.size(); }
  /// Requires: begin() <= number < end().
  const std::string& at(std::uint64_t number) const { return frames_[number - begin_]; }

  /// What `holdfast why` tells outlives the frames. Each viewer gets all of it among the events of
  /// its first frame, and again when it changes. Such an event has `what`: "why", the fields of
  /// `why -w json`, `by`, and its whole sentence as `reason`.
  void set_why(const std::vector<Happening>& story);
  /// Counts those changes.
  std::uint64_t why_version() const { return why_version_; }
  std::string with_why(std::uint64_t number) const;

 private:
  nlohmann::ordered_json why_ = nlohmann::ordered_json::array();
  std::uint64_t why_version_ = 0;
  std::uint64_t begin_ = 0;
  std::deque<std::string> frames_;
};

/// Nobody watches most of the time. Then there are no frames and no clients, and no member is
/// asked.
class PageFeed {
 public:
  PageFeed(net::Loop& loop, const lab::Cluster& cluster, const lab::Troubles& troubles);
  ~PageFeed();

  /// To be called every few milliseconds, but not by a promise.
  void turn();
  /// To be called at least once a second for as long as somebody watches.
  void watched();
  /// From now on so many clients write while somebody watches.
  void set_clients(std::size_t count);
  /// Begins an open load, which ends early if another one begins or nobody watches any more.
  /// Errors: kUnavailable if nobody watches.
  base::Status offer(const lab::Order& order);
  /// As PageKey::call().
  kj::Promise<std::string> call_key(const KeyCall& call);
  /// The page also shows the writes of an etcd cluster, whose members serve clients at these ports.
  /// To be called before anybody watches.
  void compare_with(std::vector<std::uint16_t> etcd_ports) { etcd_ports_ = std::move(etcd_ports); }

  /// Each frame is a line of JSON:
  /// - at_ms: the moment that it shows, in ms since 1970;
  /// - members: name, address, runs, membership (voter, learner or removed), and what the member
  /// said last:
  ///   role, term, voted_for, commit, log and clocks (page_verdict.h). `silent`: that was a while
  ///   ago. `predates_leader`: it was asked before the newest leader was seen;
  /// - verdict: see page_verdict.h;
  /// - faults: what is wrong on purpose: act (lab/acts.cc), what, the whole order, member, at_ms,
  ///   and whether the member led;
  /// - clients: how many write;
  /// - offered: each second of an open load that has ended: at, in microseconds, order, second,
  ///   offered, goodput, refused, and is_last. The second 0 only tells that the load begins;
  /// - events: those of the members' journals, with `by`. A new leader also has took_ms, for how
  ///   long nobody led;
  /// - writes: when each was answered, and how long it took, in microseconds;
  /// - beside: the writes of the etcd cluster; missing if there is none;
  /// - wrong: why the store is broken; empty if it is not.
  const FrameLog& frames() const { return frames_; }

 private:
  class Watch;

  net::Loop& loop_;
  const lab::Cluster& cluster_;
  const lab::Troubles& troubles_;
  FrameLog frames_;
  std::uint64_t watched_ms_ = 0;
  std::size_t clients_ = PageLoad::kClients;
  std::vector<std::uint16_t> etcd_ports_;  // empty: there is no etcd cluster
  std::unique_ptr<Watch> watch_;           // null: nobody watches
};

}  // namespace client::ctl::playground

// What the page of a playground shows: twenty times a second a frame, which says how things stand,
// and the story. Both come from the health documents of the members, as `holdfast why` does, so all
// give the same times. Loop thread.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cli/playground/page_frames.h"
#include "cli/playground/page_key.h"
#include "cli/playground/page_load.h"
#include "cli/playground/page_members.h"
#include "cli/playground/story/player.h"
#include "cli/playground/story/story.h"
#include "lab/troubles.h"
#include "net/loop.h"

namespace client::ctl::playground {

/// Until open(), it only notes the orders, and asks no member. After that, there are frames and
/// clients only while somebody watches. Otherwise it reads the journals once a second.
class PageFeed {
 public:
  PageFeed(net::Loop& loop, const lab::Cluster& cluster, const lab::Troubles& troubles);
  ~PageFeed();

  /// The page has got an address.
  void open();
  /// To be called every few milliseconds, but not by a promise.
  void turn();
  /// To be called at least once a second for as long as somebody watches.
  void watched();

  /// To be called before and after each order. The story waits meanwhile, so that an order comes
  /// before its effects. `wish` is empty if there is nothing to tell.
  void begin_order();
  void end_order(std::optional<Wish> wish, std::string wrong = "");
  /// From now on so many clients write while somebody watches.
  void set_clients(std::size_t count);
  /// Begins an open load, which ends early if another one begins, if nobody watches any more, or by
  /// stop(). Errors: kUnavailable if nobody watches.
  base::Status offer(const lab::Order& order);

  /// Begins to play the scenario `text`. If it has a mistake, the story says so.
  void play(const std::string& name, bool is_lesson, const std::string& text);
  /// Ends the scenario, and the open load.
  void stop();
  /// The step of the scenario that is due.
  std::optional<Wish> take_step();
  /// All orders so far, as a scenario.
  std::string saved() const { return story_.clicks().scenario(cluster_.size()); }

  /// As PageKey::call().
  kj::Promise<std::string> call_key(const KeyCall& call);
  /// The page also shows the writes of an etcd cluster, whose members serve clients at these ports.
  /// To be called before anybody watches.
  void compare_with(std::vector<std::uint16_t> etcd_ports) { etcd_ports_ = std::move(etcd_ports); }

  /// Each frame is a line of JSON:
  /// - at_ms: the moment that it shows, in ms since 1970;
  /// - members: name, address, runs, membership (voter, learner or removed), and what the member
  ///   said last: role, term, voted_for, commit, log and clocks (page_verdict.h). `silent`: that
  ///   was a while ago. `predates_leader`: it was asked before the newest leader was seen;
  /// - verdict: see page_verdict.h;
  /// - faults: what is wrong on purpose: act (lab/acts.cc), the whole order, member, at_ms, who was
  ///   the leader then, and the links that it cuts;
  /// - offer: the open load of the newest incident (story/burst.h), or null;
  /// - pause_ms, pause_beside_ms: the longest time without an answer since all was well;
  /// - clients: how many write;
  /// - can_save: whether there was an order; is_busy: whether a scenario or a load goes on;
  /// - lessons: the names of those that were played;
  /// - writes: when each was answered, and how long it took, in microseconds;
  /// - beside: the writes of the etcd cluster; missing if there is none;
  /// - wrong: why the store is broken; empty if it is not.
  const FrameLog& frames() const { return frames_; }

 private:
  struct Watch;

  void tell_story(const ClusterStatus& verdict, std::uint64_t until_ms);
  std::string frame(const ClusterStatus& verdict, std::uint64_t at_ms);
  void take_writes();
  void stop_load();

  net::Loop& loop_;
  const lab::Cluster& cluster_;
  const lab::Troubles& troubles_;
  FrameLog frames_;
  Story story_;
  Player player_;
  std::set<std::string> lessons_;
  std::optional<PageMembers> members_;  // from open() on
  std::uint64_t order_ms_ = 0;          // when the present order began; 0: there is none
  std::uint64_t fresh_ms_ = 0;          // the next frame needs answers from this time on
  std::uint64_t next_ms_ = 0;           // when it is due
  std::uint64_t watched_ms_ = 0;
  std::size_t clients_ = PageLoad::kClients;
  std::vector<std::uint16_t> etcd_ports_;  // empty: there is no etcd cluster
  std::unique_ptr<Watch> watch_;           // null: nobody watches
};

}  // namespace client::ctl::playground

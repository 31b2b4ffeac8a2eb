// The story of a playground: what was done to it, what its members found and did about it, and what
// the clients felt. Elections and findings are those of `holdfast why`.
//
// News comes from several sources, and some of it late. So all of it waits here until tell_until()
// takes it in the order of its times. An entry never changes once it is told. Times are in ms since
// 1970. Pure.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/playground/story/burst.h"
#include "cli/playground/story/clicks.h"
#include "cli/playground/story/pauses.h"
#include "cli/playground/story/player.h"
#include "cli/playground/story/words.h"
#include "lab/troubles.h"

namespace client::ctl::playground {

/// An order that has ended. Unless it has failed, it has names in the place of roles.
struct Done {
  Wish wish;
  std::uint64_t began_ms = 0, ended_ms = 0;
  std::vector<lab::Standing> standing = {};  // after it
  std::string wrong = {};                    // why it has failed
};

/// How things stand at one moment.
struct Sight {
  std::vector<lab::Standing> standing = {};
  bool has_clients = false, writes_go_on = true, is_healthy = true;
};

class Story {
 public:
  Story(std::vector<std::string> names, std::uint32_t time_scale, std::size_t clients);

  /// What the members did before the first of these calls, or the first order, is no part of it.
  void begin(std::uint64_t at_ms);
  void did(Done done);
  void saw(std::uint64_t at_ms, Sight sight);
  /// All that the journals hold now: story_of() and events_of().
  void read(const std::vector<Happening>& happenings, const std::vector<JournalEvent>& events);
  /// A write was answered, by the playground or by the etcd cluster beside it.
  void answered(std::uint64_t at_ms, bool is_beside);
  /// A second of the open load has ended.
  void offered(std::uint64_t at_ms, const lab::OfferSecond& second, bool is_last);
  void stopped_load(std::uint64_t at_ms);
  /// Something else. With a `key`, it is told only once until the next healing.
  void note(Entry entry, std::string key = "");

  /// Returns the new entries. Late news may be older than entries that were told before.
  std::vector<Entry> tell_until(std::uint64_t at_ms);

  // These are as of the last tell_until().
  const Clicks& clicks() const { return clicks_; }
  /// The fields faults, offer, pause_ms, pause_beside_ms and can_save of a frame (page_feed.h).
  nlohmann::ordered_json json() const;

 private:
  struct Fault {
    lab::Standing standing;
    std::uint64_t at_ms = 0;
    std::string leader;  // when it began
    std::vector<Link> links;
  };

  void at(std::uint64_t at_ms, std::function<void()> happen);
  void tell_order(const Done& done);
  Entry entry_of_load(const Wish& wish, std::uint64_t at_ms);
  bool begins_incident(const Done& done) const;
  std::uint64_t time_of_order(const Done& done) const;
  void take_standing(const std::vector<lab::Standing>& standing, std::uint64_t at_ms);
  void end_load(std::uint64_t at_ms);
  void tell_election(std::uint64_t term);
  void tell_finding(const Happening& finding);
  void tell_event(const JournalEvent& event);
  void tell_asking(const JournalEvent& event);
  void tell_once(const std::string& key, Entry entry);
  void tell(Entry entry);
  void start_afresh(std::uint64_t at_ms);
  bool is_well() const { return faults_.empty() && !(burst_ && burst_->goes_on()); }

  const std::vector<std::string> names_;
  const std::uint32_t time_scale_;
  std::size_t clients_;
  std::uint64_t from_ms_ = UINT64_MAX;
  std::multimap<std::uint64_t, std::function<void()>> due_;
  std::vector<Entry> untaken_;
  std::vector<Happening> happenings_;  // of the last read()
  std::set<std::string> read_;         // what the last read() had
  std::set<std::uint64_t> terms_;      // whose elections were read

  bool has_begun_ = false;      // an incident
  std::uint64_t fresh_ms_ = 0;  // when the newest incident began, or something was healed
  std::set<std::string> told_;  // since then
  std::uint64_t healed_ms_ = 0;
  std::string leader_;                 // empty: nobody
  std::uint64_t leader_term_ = 0;      // of the newest election
  std::uint64_t leader_hit_ms_ = 0;    // the first fault of that leader; 0: it had none
  std::optional<JournalEvent> asked_;  // the first pre-vote since the last election or healing
  std::uint64_t agreed_ms_ = 0;        // when its member last became a candidate
  std::vector<Fault> faults_;
  std::optional<Burst> burst_;  // of the newest incident
  Pauses pauses_;
  Clicks clicks_;
  std::uint64_t clicked_ms_ = 0;
};

}  // namespace client::ctl::playground

// The settings of a client: which endpoints it starts with, and how long it waits. Plain data.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "client/outcome.h"

namespace client {

struct Identity;  // see client/identity.h
class KnownCluster;

/// All times are in milliseconds of the monotonic clock. Those after timeout_ms are floors: the
/// round trips that a client measures come on top.
struct Options {
  std::vector<std::string> endpoints;  // "host:port", at least one; members name the others
  std::uint32_t timeout_ms = 5000;     // for a call with all its attempts
  std::uint32_t dial_timeout_ms = 500;
  std::uint32_t silence_ms = 400;       // an endpoint that owes an answer so long is avoided
  std::uint32_t leaderless_ms = 1500;   // no leader for so long: calls end early
  std::uint32_t connections = 1;        // to each endpoint in use
  std::uint32_t submits_in_flight = 8;  // on each connection; one submit carries many calls
  std::uint32_t calls_max = 16384;      // unfinished calls; more are refused with kOverloaded
  bool pinned = false;                  // use only these endpoints, whatever the members say
  bool retries = true;                  // false: a call that was sent once is not sent again
  /// Serializable reads go to the first of `endpoints` that answers, not to the leader. So clients
  /// with different lists share the reads out among the members.
  bool reads_in_order = false;
  /// The first write waits for a session, and so for two commits. With this, the time of the first
  /// commit comes on top of timeout_ms. For callers whose user has not chosen that time.
  bool session_extends_timeout = false;
  std::shared_ptr<Identity> identity = nullptr;  // null: a certificate says enough, or nothing does
  std::uint64_t seed = 0;  // for the random part of pauses; 0: from the system
  /// leaderless_ms ends no call before timeout_ms.
  bool waits_for_leader = false;
  /// With `pinned`: a follower forwards calls to its leader. Otherwise only a leader serves them.
  bool pinned_forwards = false;
  /// For the calls, watches, leases and locks of one program. Null: each learns by itself.
  std::shared_ptr<KnownCluster> known = nullptr;
  /// How far the program has seen the history through another client. A cluster that does not go on
  /// from there refuses this one, too.
  Seen seen{};
  base::ClusterId cluster{};  // it uses no other; zero: KnownCluster chooses

  /// Whoever chooses a timeout wants calls to wait that long, and no longer.
  void choose_timeout(std::uint32_t ms) {
    timeout_ms = ms;
    waits_for_leader = true;
    session_extends_timeout = false;
  }
  bool may_forward() const { return !pinned || pinned_forwards; }
};

}  // namespace client

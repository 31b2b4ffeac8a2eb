// Passes calls to the leader that Raft knows, with the identity of each, so the leader decides what
// it may do. Door thread.
//
// The connections go to the leader's peer port, which members can always reach. There the loop
// thread reads a greeting and gives the socket to the door thread, so no client delays a heartbeat.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "server/door/leader_connection.h"

namespace server {

/// All identities share three connections. Questions about leases and logins have their own, so
/// that they wait behind no large write. Reads get one only while much is under way, since a dial
/// takes round trips, too. A leader of 0.10.0 knows no branches, so there each identity has its own
/// three.
class Forwarder final : public LeaderPort {
 public:
  static constexpr std::size_t kMaxConnections = 1000;

  /// With `checks`, one connection stays open and is pinged, so that error() knows without a call.
  Forwarder(net::Loop& loop, Shared& shared, bool checks, LeaderConnection::Answered answered);

  void send(const CallPtr& call, base::MemberId leader) override;
  void flush() override;
  void tick(std::uint64_t now_ms) override;

  /// Why the leader has not been reached for a while. Empty: it is, or there is none.
  std::string error() const;
  bool has_failed() const override { return failed_since_ms_ != 0; }
  std::uint64_t round_trip_ms() const override { return round_trip_ms_; }
  /// For each member that has led, by its address.
  std::vector<client::EndpointReport> report() const;

 private:
  using ConnectionPtr = std::unique_ptr<LeaderConnection>;
  enum class Lane : std::uint8_t { kMain, kUrgent, kReads };

  void follow(base::MemberId leader);
  void note_protocol();
  std::optional<LeaderConnection::Route> find_route();
  LeaderConnection* connection(Lane lane, const std::string& owner);
  LeaderConnection* connection_for(const Call& call, const std::string& identity);
  void note_closed(const LeaderConnection& closed, std::uint64_t now_ms);

  net::Loop& loop_;
  Shared& shared_;
  const bool checks_;
  const LeaderConnection::Answered answered_;
  base::MemberId leader_;  // the last one that was known
  bool leader_has_branches_ = true;
  std::uint64_t patience_ms_ = 0;
  std::uint64_t round_trip_ms_ = 0;
  std::uint64_t failed_since_ms_ = 0;  // 0: no connection has failed since one was last open
  std::string failure_;
  std::uint64_t next_check_ms_ = 0;
  std::map<std::pair<Lane, std::string>, ConnectionPtr> connections_;  // by lane and owner
  std::vector<LeaderConnection*> unflushed_;
  /// Those to an earlier leader, and when each is closed.
  std::vector<std::pair<ConnectionPtr, std::uint64_t>> retired_;
  std::map<base::MemberId, client::EndpointReport> reports_;
};

}  // namespace server

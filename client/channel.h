// The connections of a client to one endpoint, and what is in flight on them. Runs on the thread of
// its net::Loop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include <kj/async.h>

#include "client/options.h"
#include "net/connection.h"
#include "net/loop.h"
#include "schema/client.capnp.h"

namespace client {

/// Invariants:
/// - One connection is made at first, since most members are only asked whether they lead. While
///   submits are sent, the others follow one after the other, up to Options::connections. If one of
///   them cannot be made, the channel goes on with those that it has.
/// - When a connection breaks, the channel closes for good.
/// - For each connection, at most Options::submits_in_flight submits are in flight.
/// - No submit is sent before the owner has called verify().
/// - The owner does not destroy a channel inside the channel's own callbacks, but in a later turn
///   of the loop.
///
/// Channels are shared, so that answers under way can hold them weakly.
class Channel {
 public:
  enum class State : std::uint8_t { kConnecting, kOpen, kClosed };

  /// Starts to connect, and waits `patience` times Options::dial_timeout_ms for that. Calls
  /// `on_change` when a connection is made and when the channel closes, but never from inside the
  /// constructor or close(). Errors: kInvalidArgument if `address` is not "host:port".
  static base::Result<std::shared_ptr<Channel>> open(net::Loop& loop, const std::string& address,
                                                     const Options& options, std::uint32_t patience,
                                                     std::function<void(Channel&)> on_change);
  Channel(net::Loop& loop, std::string name, net::Address address, const Options& options,
          std::uint32_t patience, std::function<void(Channel&)> on_change);

  /// As it was given to open().
  const std::string& address() const { return name_; }
  State state() const { return state_; }
  /// Why the channel closed.
  const std::string& reason() const { return reason_; }
  /// Why a new channel to this endpoint would close in the same way: one side does not accept the
  /// other's certificate, or does not speak TLS. Empty: it may work the next time.
  std::string refusal() const;
  bool has_room() const { return state_ == State::kOpen && verified_ && in_flight_ < room_; }
  std::uint32_t in_flight() const { return in_flight_; }
  std::size_t connections() const { return connections_.size(); }

  /// The member at the other end is one of the right cluster.
  void verify() { verified_ = true; }
  bool verified() const { return verified_; }

  /// A submit request on the next connection in turn. It counts as in flight until settled().
  /// Requires: has_room().
  capnp::Request<schema::Holdfast::SubmitParams, schema::Holdfast::SubmitResults> submit(
      std::uint64_t size_words, std::uint64_t now_ms);
  void settled() { --in_flight_; }
  /// The member at the other end, for other calls than submits. Requires: state() is kOpen.
  schema::Holdfast::Client member();

  /// The endpoint has answered something.
  void heard(std::uint64_t now_ms) {
    heard_ms_ = now_ms;
    left_ = false;
  }
  /// The endpoint is silent, and its calls were given up. That holds until it is heard again.
  void leave() { left_ = true; }
  bool left() const { return left_; }
  /// For how long the endpoint has owed an answer without sending anything; 0 if it owes none.
  std::uint64_t silent_ms(std::uint64_t now_ms) const;
  /// Counts it as heard if a large message has moved on since the last call.
  void note_progress(std::uint64_t now_ms);
  /// The fastest answer to a status question. Before the first one: how long the dial took.
  std::uint64_t round_trip_ms() const { return round_trip_ms_; }
  void begin_round_trip(std::uint64_t now_ms) { asked_ms_ = now_ms; }
  void end_round_trip(std::uint64_t now_ms);
  /// Whether a status question is open. Its answer is a sign of life, like that of a submit.
  bool asking() const { return asking_; }
  void asking(bool on, std::uint64_t now_ms);

  /// Nothing is sent or reported any more. The sockets close with the destructor.
  void close(const std::string& why);

 private:
  void dial();
  void dialled(std::shared_ptr<net::Socket> socket);
  void opened(schema::Holdfast::Client member);
  void broke(const std::string& why);

  net::Loop& loop_;
  const std::string name_;
  const net::Address address_;
  const Options& options_;
  const std::uint32_t dial_timeout_ms_;
  const std::function<void(Channel&)> on_change_;
  State state_ = State::kConnecting;
  std::string reason_;
  std::string dial_refusal_;  // the part of refusal() that showed before there was a connection
  std::vector<std::unique_ptr<net::RpcClient>> connections_;
  std::vector<schema::Holdfast::Client> members_;  // one for each connection
  bool may_dial_ = true;  // no connection is being made, and none has failed
  std::size_t turn_ = 0;
  std::uint32_t room_ = 0;  // how many submits may be in flight
  std::uint32_t in_flight_ = 0;
  bool verified_ = false;
  bool asking_ = false;
  bool left_ = false;
  std::uint64_t heard_ms_ = 0;
  std::uint64_t asked_ms_ = 0;  // when the dial or the last status question began
  std::uint64_t round_trip_ms_ = 0;
  std::vector<kj::Promise<void>> watches_;  // last, so that they end before what they use
};

/// A longer wait is taken for a busy or paused process, not for distance.
inline constexpr std::uint64_t kMaxRoundTripMs = 1000;

/// What a person should read about a failed call, or a failed connection to `address`. The C++
/// expressions in KJ's text are left out. So is the address, which callers put in front.
std::string describe(const kj::Exception& exception, const std::string& address = "");

}  // namespace client

// Fake members for tests of the client library. They speak client.capnp on real sockets of the
// test's own loop, and misbehave as a test tells them to. They share one state, in which each
// (session, sequence) takes effect once, as in the real state machine.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "client/client.h"
#include "net/connection.h"
#include "schema/client.capnp.h"

namespace client {

/// The state that all fake members share.
struct FakeState {
  std::map<std::string, std::string> values;
  std::set<std::uint64_t> sessions;
  std::map<std::pair<std::uint64_t, std::uint64_t>, std::uint64_t> applied;  // write to revision
  std::uint64_t revision = 0;
  std::uint64_t last_session = 100;
  std::uint64_t repeated = 0;  // writes that arrived again after they had been applied
  bool keeps_sessions = true;  // false: sessions are forgotten before their first write
};

/// A write as it arrived at a member, also if it was not applied.
struct Arrival {
  std::uint64_t session = 0;
  std::uint64_t sequence = 0;
  std::uint64_t acknowledged_below = 0;
  std::string key;
  std::uint64_t trace = 0;
};

class FakeMember {
 public:
  enum class Submit : std::uint8_t {
    kServe,         // a leader applies it, others answer kNotLeader
    kRefuse,        // answer `code` without applying it
    kApplyAndFail,  // apply it, but answer `code`
    kApplyOnly,     // apply it, and answer without results, as if these were too large
    kApplyAndDrop,  // apply it, then close every connection without an answer
    kHold,          // never answer
    kThrowIfMany,   // as if the replies together were too large for one message
  };

  FakeMember(net::Loop& loop, FakeState& state, std::uint64_t id);
  ~FakeMember();

  std::string address() const;
  /// Stops listening and closes every connection, as if the process was killed. start() listens on
  /// the same port again.
  void stop();
  void start();

  // ---- How the member behaves. A test may change this at any time. ----
  bool leads = false;
  std::uint64_t term = 1;
  bool frozen = false;  // answers nothing at all, like a stopped process; the kernel still accepts
  Submit submit = Submit::kServe;
  base::Code code = base::Code::kUnavailable;
  std::uint32_t times = 0;                           // how many submits `submit` holds for; 0: all
  std::function<kj::Promise<void>()> before_status;  // its status comes only after this
  std::function<kj::Promise<void>()> before_outcomes;  // so do its answers to calls
  std::uint32_t calls_let_in = 0;                      // what it says of its load; 0: it has room
  std::string leader_hint;
  std::vector<std::string> peers;  // the client addresses that its status names
  std::uint64_t cluster = 7;
  std::uint32_t leases_after_ms = 0;  // how late it answers questions about leases
  std::uint32_t damaged = 0;          // the number of its next answers that arrive damaged

  /// The parts of the member's snapshot file. At part `snapshot_trouble_at` the member does not
  /// send the part as it is, but does what `snapshot_trouble` says.
  enum class Trouble : std::uint8_t { kNone, kDrop, kHold, kAlter, kRefuse };
  std::vector<std::string> snapshot;
  Trouble snapshot_trouble = Trouble::kNone;
  std::size_t snapshot_trouble_at = 0;

  // ---- What the member has received ----
  std::vector<std::string> calls;  // every call, as text
  std::vector<Arrival> writes;
  std::vector<std::size_t> batches;  // the number of calls in each submit
  Header seen;                       // what the client had seen, as the last submit said
  std::uint32_t reads = 0;
  std::uint32_t lease_questions = 0;
  std::uint32_t connections = 0;

 private:
  class Server;
  class Snapshot;
  void drop_connections();

  net::Loop& loop_;
  FakeState& state_;
  const std::uint64_t id_;
  std::uint16_t port_ = 0;
  std::unique_ptr<net::Listener> listener_;
  std::vector<kj::Promise<void>> served_;
};

}  // namespace client

// What the calls of the client library return: plain structs, free of Cap'n Proto. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "kv/types.h"
#include "schema/members.h"

namespace client {

// What members tell of themselves and of the cluster. Server and client share these types.
using schema::Condition;
using schema::Fault;
using schema::Header;
using schema::LeaseTime;
using schema::Member;
using schema::MemberChange;
using schema::MemberStatus;
using schema::PeerStatus;
using schema::Seen;

/// How a call ended.
/// - If `status` is ok, `result` and `header` come from the member that answered.
/// - If status.applied() is kNo, the call surely changed nothing, in any of its attempts.
/// - If status.applied() is kUnknown, an attempt may have been applied, or may still be. For a
///   write, Client::resolve() settles that. Reads never end like this.
struct Outcome {
  base::Status status;
  std::vector<Member> members;  // the configuration, after Client::members()
  kv::TransactionResult result;
  Header header;
  bool repeated = false;  // the answer is that of an earlier attempt, which was applied
  bool recorded = false;  // its session has it as the outcome of all attempts of the write
  /// Names a write for Client::resolve(). Zero if the write was never sent.
  base::SessionId session;
  std::uint64_t sequence = 0;
  std::uint64_t trace = 0;     // members keep slow and failed calls under this id; 0: it has none
  std::string secret = {};     // after Client::log_in() and hash_password()
  bool lacks_results = false;  // those of its operations were too large to keep or to send
  /// After a list of the members: a change that is not committed yet, such as "the removal of n3".
  std::string open_change = {};
};

/// The circuit breaker of an endpoint. It opens when the endpoint fails or stays silent. Then no
/// call goes there. A little later it is half open: the endpoint is asked for its status, and any
/// answer closes the breaker.
enum class Breaker : std::uint8_t { kClosed, kHalfOpen, kOpen };
constexpr std::string_view name_of(Breaker breaker) {
  constexpr std::string_view kNames[] = {"closed", "half open", "open"};
  return kNames[static_cast<std::size_t>(breaker)];
}

/// For a call that has ended without a member's answer.
inline Outcome failed_outcome(base::Status status) {
  Outcome outcome;
  outcome.status = std::move(status);
  return outcome;
}

/// What a client has seen of one endpoint since it began.
struct EndpointReport {
  std::string address;
  Breaker breaker = Breaker::kClosed;
  std::string note;            // what it last said, for people
  std::uint64_t sent = 0;      // calls, with all repetitions
  std::uint64_t answered = 0;  // calls that it carried out
  std::uint64_t refused = 0;   // calls that it refused because it had too much to do
  double retry_budget = 0;     // how many refused calls may be sent again soon
  bool lacks_leader = false;   // it last said that it knows no leader, or reaches no quorum
};

enum class Consistency : std::uint8_t { kLinearizable, kSerializable };

/// A change of a member's faults, or only a question about them.
struct FaultChange {
  enum class Kind : std::uint8_t { kList, kSet, kClear };
  Kind kind = Kind::kList;
  std::string name;                                             // kClear: an empty name clears all
  std::vector<std::pair<std::string, std::string>> parameters;  // kSet: such as {"delay", "100ms"}
  std::uint64_t for_ms = 0;  // kSet: how long; 0: until it is cleared
};

}  // namespace client

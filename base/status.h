// How functions report failures: as a code with a text (Status), or as either a value or a Status
// (Result). An expected answer, such as "there is no such key", is a value and no failure. A bug in
// this program is a failed CHECK. Any thread.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>

#include "base/check.h"

namespace base {

/// These numbers are on disks and in messages: they never change, and new ones go at the end. To
/// "propose" is to append a write to the leader's log.
enum class Code : std::uint16_t {
  kOk = 0,
  kInvalidArgument = 1,     // the request is wrong as it is, and can never work
  kTooLarge = 2,            // a key, a value or a transaction is above its limit
  kNotLeader = 3,           // this member does not lead; the reply may name the leader
  kNoLeader = 4,            // this member knows no leader
  kUnavailable = 5,         // not proposed: the member is starting, stopping or out of reach
  kOverloaded = 6,          // not proposed: too much work is waiting
  kLeadershipLost = 7,      // proposed, but then the leader stepped down: outcome unknown
  kTimeout = 8,             // sent, but no answer came in time: outcome unknown
  kTimeoutBeforeSend = 9,   // the time was over before anything was sent
  kSuperseded = 10,         // proposed, but another leader's entry took its place: not applied
  kUnknownSession = 11,     // the session never existed, or has ended
  kSequenceForgotten = 12,  // the outcome of this write is no longer remembered
  kSequenceTooFar = 13,     // the write is too far ahead of the session's others
  kDisconnected = 14,       // sent, but the connection was lost: outcome unknown
  kQuarantined = 15,        // this member lost synced data and is not repaired yet
  kCorrupt = 16,            // stored or received bytes are damaged
  kIo = 17,                 // a disk or a socket failed
  kDiskFull = 18,
  kWrongCluster = 19,      // the other side belongs to another cluster
  kWrongMember = 20,       // a data directory or a peer is not of the expected member
  kNewerFormat = 21,       // the data was written by a newer version of Holdfast
  kLocked = 22,            // another process uses the data directory
  kStalled = 23,           // work waits on this member, and none of it completes
  kFaultsNotAllowed = 24,  // faults can be injected only with --allow-faults
  kProtocol = 25,          // the other side broke the protocol
  kRolledBack = 26,        // the data is older than what was seen before
  kUnsupported = 27,
  kInternal = 28,
  kCompacted = 29,         // the requested history is no longer kept
  kFutureRevision = 30,    // the state has not reached the requested revision or time
  kSealed = 31,            // the write was cancelled before it arrived: it is never applied
  kLeaseNotFound = 32,     // the lease never existed, or has ended
  kLeaseExists = 33,       // there is a lease with this id already
  kFenced = 34,            // a lock that the request needs is not held with the given token
  kLagging = 35,           // the watch was too slow, or its member cannot go on: resume it
  kOtherHistory = 36,      // the data does not continue what the client has seen
  kSequenceReused = 37,    // the session used this sequence number for another write
  kKeyNotFound = 38,       // a put was to keep the value or the lease of a key that does not exist
  kUnauthenticated = 39,   // rights are checked, and the request does not prove whose it is
  kPermissionDenied = 40,  // the user has no right to do this
  kClusterExists = 41,     // a cluster was to be founded, and a member has data already
};
/// A new code also needs its row in status.cc and its name in tests/base/status_test.cc.
inline constexpr Code kLastCode = Code::kClusterExists;

/// Whether the write that got this code took effect.
enum class Applied : std::uint8_t { kNo, kYes, kUnknown };

/// What a code means for callers. The table in status.cc has one row for each code.
struct CodeTraits {
  Code code;
  std::string_view name;  // kebab-case, for JSON and log lines; never changes
  bool retryable;         // the same request may succeed later, or at another member
  Applied applied;
  /// Of the command line. 1: the request cannot work as it is. 3: what it needs is not there. 4: it
  /// surely took no effect, and may succeed later. 5: it may have taken effect.
  int exit_code;
  std::string_view text;  // a sentence for people, without a full stop
};

const CodeTraits& traits(Code code);

/// A code, and a detail that says what went wrong with what. A Status that is ok has no detail.
class [[nodiscard]] Status {
 public:
  Status() = default;
  Status(Code code, std::string detail) : code_(code), detail_(std::move(detail)) {}
  static Status ok() { return Status(); }

  bool is_ok() const { return code_ == Code::kOk; }
  Code code() const { return code_; }
  const std::string& detail() const { return detail_; }
  bool retryable() const { return traits(code_).retryable; }
  Applied applied() const { return traits(code_).applied; }
  /// The text of the code, then a colon and the detail.
  std::string to_string() const;

 private:
  Code code_ = Code::kOk;
  std::string detail_;
};

/// A value, or a Status that is not ok.
template <class T>
class [[nodiscard]] Result {
 public:
  Result(T value) : state_(std::move(value)) {}        // NOLINT: implicit by design
  Result(Status status) : state_(std::move(status)) {  // NOLINT: implicit by design
    CHECK(!std::get<Status>(state_).is_ok(), "a Result without value needs a failure");
  }

  bool is_ok() const { return std::holds_alternative<T>(state_); }
  explicit operator bool() const { return is_ok(); }
  Status status() const { return is_ok() ? Status() : std::get<Status>(state_); }
  /// Requires: is_ok().
  T& value() & {
    CHECK(is_ok(), std::get<Status>(state_).to_string());
    return std::get<T>(state_);
  }
  const T& value() const& {
    CHECK(is_ok(), std::get<Status>(state_).to_string());
    return std::get<T>(state_);
  }
  T&& value() && {
    CHECK(is_ok(), std::get<Status>(state_).to_string());
    return std::get<T>(std::move(state_));
  }
  T* operator->() { return &value(); }
  const T* operator->() const { return &value(); }

 private:
  std::variant<T, Status> state_;
};

}  // namespace base

// The interfaces through which the pipeline reaches all that is not its own. In holdfastd there are
// threads, sockets and OpenSSL behind them (server/door/pipeline_host.h), in the simulator a queue
// of events. No call blocks, but for the two of SecretsPort that say so. Door thread.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "health/write_path.h"
#include "kv/rights.h"
#include "server/replica/requests.h"
#include "server/status/ended_request.h"

namespace server {

struct Call;
struct Caller;

/// The event loop on which the pipeline runs.
class SchedulerPort {
 public:
  /// On the boot-time clock.
  virtual std::uint64_t now_us() const = 0;
  std::uint64_t now_ms() const { return now_us() / 1000; }
  /// Asks for one Pipeline::flush(), after all that is ready to run now.
  virtual void flush_soon() = 0;
  /// Pipeline::is_idle() has changed.
  virtual void idleness_changed() = 0;

 protected:
  ~SchedulerPort() = default;
};

/// What the other threads have last published of this member. It may be a moment old.
class StatusPort {
 public:
  /// Zero: none is known.
  virtual base::MemberId leader() const = 0;
  /// For an answer that is given without asking the replica.
  virtual Header header() const = 0;
  virtual kv::Position position() const = 0;
  /// At least as new as position(), if that was asked first.
  virtual std::shared_ptr<const kv::Rights> rights() const = 0;
  /// Judges the caller's certificate by the newest configuration in the log. That is at least as
  /// new as the state of any answer so far. Errors: kUnauthenticated.
  virtual base::Status check_certificate(const Caller& caller) const = 0;
  /// Up to here the log of this member is both committed and durable.
  virtual base::Index logged() const = 0;
  /// Whether work waits for the log, the state or the disk, and none completes.
  virtual bool is_stalled() const = 0;
  /// A sync that takes so long counts as stalled. It grows where all disks are slow.
  virtual std::uint64_t stall_ms() const = 0;
  /// Whether this member hears no majority, or belongs to none.
  virtual bool is_cut_off() const = 0;
  /// Whether a cluster exists, and this member is no part of it.
  virtual bool is_left_out() const = 0;
  /// Whether the others could be a majority without this member.
  virtual bool others_may_serve() const = 0;
  /// How long the oldest committed entry has waited to be applied.
  virtual std::uint64_t apply_waits_us() const = 0;
  virtual health::WritePath write_path() const = 0;
  /// With the names and addresses that clients are told.
  virtual std::vector<schema::Member> members_of(const raft::Configuration& all) const = 0;

 protected:
  ~StatusPort() = default;
};

/// The replica and the disk of this member. Each request that was taken gets one
/// Pipeline::answer().
class ReplicaPort {
 public:
  /// Queues all of these requests. Returns false, and takes none, if too much is queued already.
  virtual bool send(std::vector<ClientRequest>&& requests, std::size_t size_bytes) = 0;
  /// The same for questions about leases, which have a queue of their own.
  virtual bool send_leases(std::vector<ClientRequest>&& requests, std::size_t size_bytes) = 0;
  /// Counts the memory of a long read's result while the returned pointer lives.
  virtual std::shared_ptr<void> count(std::size_t bytes) = 0;
  /// A long read has failed, perhaps because of the disk.
  virtual void read_failed(const base::Status& status) = 0;
  /// Stores the flag of ack_flag.h, in the order of the calls, and later calls `then`.
  virtual void store_ack_flag(bool raised, std::function<void(bool stored)> then) = 0;
  /// Writes are acknowledged from now on, although the disk has not taken the flag yet.
  virtual void ack_flag_is_overdue(std::uint64_t waited_ms) = 0;

 protected:
  ~ReplicaPort() = default;
};

/// The way to the leader. Each attempt gets one Pipeline::forwarded(), perhaps at once. If its
/// connection is lost, that is kDisconnected once it may have left, and kUnavailable before.
class LeaderPort {
 public:
  /// Sends the attempt Call::attempt with the next flush().
  virtual void send(const std::shared_ptr<Call>& call, base::MemberId leader) = 0;
  virtual void flush() = 0;
  virtual void tick(std::uint64_t now_ms) = 0;
  /// Whether the last attempt to reach the leader has failed.
  virtual bool has_failed() const = 0;
  virtual std::uint64_t round_trip_ms() const = 0;

 protected:
  ~LeaderPort() = default;
};

/// What nobody may be able to guess. As in net/password.h.
class SecretsPort {
 public:
  virtual base::Result<std::uint64_t> draw_number() = 0;
  virtual std::string draw_token() = 0;
  virtual std::string hash_token(const std::string& token) const = 0;
  // These two are slow, and are called by the work of PipelinePorts::passwords.
  virtual base::Result<std::string> hash_password(const std::string& password) const = 0;
  virtual base::Result<bool> is_password(const std::string& password,
                                         const std::string& hash) const = 0;

 protected:
  ~SecretsPort() = default;
};

/// What operators get to see: the audit, traces and metrics.
class RecordPort {
 public:
  /// `changes`: as audited() makes them.
  virtual void audit(const Caller& caller, const std::vector<std::string>& changes,
                     const base::Status& outcome) = 0;
  virtual void login_failed(const Caller& caller, const std::string& user) = 0;
  virtual void ended(const EndedRequest& request) = 0;

 protected:
  ~RecordPort() = default;
};

/// Runs `work` on a background thread, and then `then` on the door thread. Both keep their order.
using Background = std::function<void(std::function<void()> work, std::function<void()> then)>;

/// All of them outlive the pipeline. `secrets` also outlives the work of `passwords`.
struct PipelinePorts {
  SchedulerPort& scheduler;
  const StatusPort& status;
  ReplicaPort& replica;
  LeaderPort& leader;
  SecretsPort& secrets;
  RecordPort& record;
  Background passwords;
  Background reader;
};

}  // namespace server

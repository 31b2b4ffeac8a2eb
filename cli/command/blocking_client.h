// A client whose calls block, for commands that make one call after the other.
#pragma once

#include <map>
#include <memory>

#include "cli/command/global.h"
#include "cli/command/listing.h"
#include "client/client.h"
#include "client/leases.h"
#include "net/loop.h"

namespace client::ctl {

/// Every call blocks until it has ended, at the latest when its time is over. Each write has a
/// session of its own. That session is closed after a success. After a failure it stays, so that
/// `holdfast resolve` can ask for the outcome.
class BlockingClient {
 public:
  /// Errors: those of Client::make().
  static base::Result<std::unique_ptr<BlockingClient>> open(const Global& global);
  /// The same on a loop that exists already, since a thread can have only one.
  static base::Result<std::unique_ptr<BlockingClient>> open(const Global& global, net::Loop& loop);

  Outcome write(kv::Transaction transaction);
  Outcome read(kv::Transaction transaction, Consistency consistency,
               std::uint32_t max_staleness_ms = 0);
  /// Reads or writes, and returns all results, as client/whole_answers.h does. Each of its calls
  /// has the whole timeout.
  Outcome run_whole(kv::Transaction transaction);
  /// read() as a function, for listing.h. Requires: it is not used after this object is gone.
  Reader reader(Consistency consistency, std::uint32_t max_staleness_ms = 0);
  Outcome resolve(base::SessionId session, std::uint64_t sequence);
  Outcome members(MemberChange change);
  Outcome move_leader(std::string to);
  Outcome hash_password(std::string password);
  base::Result<std::vector<LeaseTime>> lease_times(std::vector<base::LeaseId> leases, bool renew);
  /// For any number of leases. One that has ended gets 0.
  base::Result<std::map<base::LeaseId, std::uint64_t>> time_left_ms(
      const std::vector<base::LeaseId>& leases);
  /// The highest one that a member reports. Errors: no member answers.
  base::Result<kv::ClusterVersion> cluster_version();
  /// Whether members know its calls by a user or a certificate.
  bool has_name() const { return options_.identity != nullptr || loop_.credentials() != nullptr; }
  void sleep_ms(std::uint32_t ms);
  net::Loop& loop() { return loop_; }

 private:
  explicit BlockingClient(net::Loop& loop) : loop_(loop) {}
  Outcome wait(kj::Promise<Outcome> promise, std::uint64_t calls = 1);
  Outcome written(Outcome outcome);
  void note_detour() const;

  std::unique_ptr<net::Loop> own_loop_;  // null if the loop belongs to the caller
  net::Loop& loop_;
  std::unique_ptr<Client> client_;
  std::unique_ptr<LeaseCaller> leases_;  // made when it is first needed
  Options options_;
  std::uint32_t timeout_ms_ = 0;
  bool was_served_ = false;
};

}  // namespace client::ctl

// Leases on the leader. This part of the Replica answers how long leases have left, renews them,
// and proposes the end of those that have run out. A renewal is confirmed only after a round of
// heartbeats that began after it arrived. Otherwise a leader that was deposed without noticing
// could confirm a renewal while the new leader ends the lease. For the same reason it waits until a
// checkpoint of the lease is cleared (lessor.h). Loop thread.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <unordered_map>
#include <vector>

#include "kv/state_machine.h"
#include "raft/core.h"
#include "server/replica/lessor.h"
#include "server/replica/ports.h"
#include "server/replica/renewal_checks.h"
#include "server/replica/unapplied_revokes.h"

namespace server {

/// Asks how long leases have left. With `renew`, each lease first gets its full time again.
struct LeaseQuestion {
  std::vector<base::LeaseId> leases;
  bool renew = false;
  /// Who asks. For whoever wants to renew a lease that another user has granted, there is no such
  /// lease. nullopt: somebody who may renew all.
  std::optional<std::string> user = std::nullopt;
};

class LeaderLeases {
 public:
  using Request = std::uint64_t;

  /// What it needs of the Replica.
  class Host {
   public:
    virtual ~Host() = default;
    /// Whether this member will never lead again.
    virtual bool has_retired() const = 0;
    virtual Header header(base::Term term) const = 0;
    /// Both end a request, and call forget().
    virtual void finish(Request request, RequestOutcome outcome) = 0;
    virtual void fail(Request request, base::Code code, std::string detail,
                      base::MemberId leader) = 0;
    /// take_checkpoint_outcome() gets the outcome.
    virtual void propose_checkpoint(kv::Checkpoint checkpoint) = 0;
    virtual void propose_expiry(kv::Expire expire) = 0;
    /// checked() gets the outcome.
    virtual void check_renewal(kv::Transaction check) = 0;
  };

  /// It reads `core`, `position` and `boot_ms` as they change. They and `host` outlive it.
  LeaderLeases(Host& host, const raft::Core& core, const kv::Position& position,
               const std::uint64_t& boot_ms, std::uint32_t tick_ms);

  // Clients' requests.
  /// Keeps a question, which then needs a round of heartbeats, and queue_question().
  void add_question(Request request, LeaseQuestion question);
  void queue_question(Request request, base::Index barrier);
  void answer_questions();
  void forget(Request request) { questions_.erase(request); }
  std::size_t questions() const { return questions_.size(); }
  /// Ends an applied write, as soon as that can confirm a renewal of its session's leases.
  void confirm_write(Request request, base::SessionId session, RequestOutcome outcome);
  /// Before the host fails all requests.
  void stop_waiting();

  // What happens to the log and the state.
  void note_revokes(const raft::PersistRequest& request);
  void change(const std::vector<kv::LeaseChange>& changes);
  void checked(base::Code code);
  void take_checkpoint_outcome(const raft::ProposalOutcome& outcome);
  void follow_leadership();
  void follow_checkpoints();

  // Time.
  void count();
  bool is_due_within(std::uint64_t ms) const { return lessor_.is_due_by(clock_ms() + ms); }
  void end_none_for(std::uint64_t ms) { expires_from_ms_ = boot_ms_ + ms; }
  /// For how long a leader was known in the term before the newest.
  void set_tenure(std::uint64_t ms) { tenure_ms_ = ms; }

  const Lessor& lessor() const { return lessor_; }

 private:
  struct Pending {
    LeaseQuestion question;
    std::uint64_t asked_ms = 0;  // when it came; later, when its leases were looked up
    base::Index barrier{};       // what was committed when it came
    /// The answer so far, and in which places it still waits for the end of a lease.
    std::vector<LeaseTime> times{};
    std::vector<std::size_t> ending{};
  };
  struct RenewingWrite {
    Request request = 0;
    base::SessionId session;
    RequestOutcome outcome;
  };

  std::uint64_t clock_ms() const;
  void confirm_renewals();
  bool knows_permissions(const Pending& pending);
  bool ask_for_leases(Pending& pending);
  std::optional<LeaseTime> ask_for_lease(const Pending& pending, base::LeaseId lease);

  Host& host_;
  const raft::Core& core_;
  const kv::Position& position_;
  const std::uint64_t& boot_ms_;
  const std::uint32_t tick_ms_;

  Lessor lessor_;
  RenewalChecks renewal_checks_;
  UnappliedRevokes revokes_;  // while this member leads
  base::Term leases_of_;      // the term in which lessor_ began to count
  std::uint64_t tenure_ms_ = 0;
  std::uint64_t expires_from_ms_ = 0;  // no lease ends before
  base::Index checkpoint_at_;  // the entry of the checkpoint in flight; zero: none is in the log
  std::uint64_t checkpoint_after_ms_ = 0;  // after a refusal
  /// Applied writes whose answers wait until the checkpoints of their sessions' leases are cleared.
  std::vector<RenewingWrite> renewing_writes_;
  std::unordered_map<Request, Pending> questions_;
  /// By the index that must be applied before they can be answered, and then by how many leases
  /// they are about: who renews one lease does not wait behind those who ask for thousands.
  std::set<std::tuple<base::Index, std::size_t, Request>> waiting_questions_;
  std::size_t lease_looks_ = 0;       // how many leases were looked up in this tick
  std::uint64_t lease_looks_ms_ = 0;  // which tick that is: its boot_ms_
};

}  // namespace server

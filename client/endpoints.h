// Decides which member a client talks to. Keeps the known addresses, who is believed to lead, and
// who does not answer. Pure: callers pass in the time, in milliseconds of any monotonic clock.
//
// Thousands of clients may lose their leader in the same moment. So pauses get longer with each
// failure, and are partly random: otherwise all of them would ask at once, again and again.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/random.h"
#include "client/outcome.h"
#include "client/refusal.h"
#include "client/retry_budget.h"

namespace client {

/// Invariants:
/// - An address that is set aside is not believed to lead.
/// - An address is set aside for at most kAsideMaxMs at a time, and then asked again. So a member
///   that comes back is found. While another one answers, there is less hurry, and it may be
///   kAsideElsewhereMs. Otherwise thousands of clients would call a dead member all the time.
class Endpoints {
 public:
  /// While no leader is known, each endpoint is asked again after kAskAgainMs. The pause doubles
  /// with each question.
  static constexpr std::uint64_t kAskAgainMs = 50;
  static constexpr std::uint64_t kAskAgainMostMs = 400;
  static constexpr std::uint64_t kAsideMinMs = 100;
  static constexpr std::uint64_t kAsideMaxMs = 250;
  static constexpr std::uint64_t kAsideElsewhereMs = 1000;
  static constexpr std::uint32_t kMostPatience = 4;

  /// Requires: seeds is not empty. `random`: its number decides about the random part of pauses.
  explicit Endpoints(const std::vector<std::string>& seeds, std::uint64_t random = 1);

  /// Adds an address, unless it is empty or known already.
  void learn(const std::string& address);
  /// Forgets the addresses that were learned, are not in `members`, and do not answer. Otherwise a
  /// client that runs for long would go on asking each member that was ever replaced.
  void forget_all_but(const std::vector<std::string>& members);
  /// Forgets all addresses that were learned.
  void forget_learned();
  /// The endpoint has answered something, so it is not set aside any more.
  void heard(const std::string& address, std::uint64_t now_ms);
  /// The endpoint cannot be reached, or does not answer. It is set aside, for longer after each
  /// failure in a row.
  /// `refuses`: it will fail in the same way each time, because of the certificates.
  void failed(const std::string& address, const std::string& reason, std::uint64_t now_ms,
              bool refuses = false);

  /// How many times as long as usual to keep a connection to the endpoint, or an attempt to
  /// connect. This doubles with each failure in a row.
  std::uint32_t patience(const std::string& address) const;

  /// The endpoint says that it leads in `term`. This is believed, unless another one has said so of
  /// the same or a higher term.
  void claims(const std::string& address, base::Term term, std::uint64_t now_ms);
  /// The endpoint says that it does not lead. `why` is kept for describe().
  void denies(const std::string& address, const std::string& why, std::uint64_t now_ms,
              Lack lack = Lack::kNothing);
  /// Another member says that `address` leads. This is believed, but not confirmed, if no leader is
  /// known and `address` has not failed since it was last heard. (Followers go on naming a dead
  /// leader for a while.) Returns whether `address` is believed to lead now.
  bool hint(const std::string& address);

  /// After denies(): the endpoint hears a leader, whose address is `leader`, or unknown if empty.
  void follows(const std::string& address, const std::string& leader) {
    find(address).follows = leader;
    leader_seen_ms_ = heard_ms_;
  }
  /// A follower that can forward to a leader which this client cannot reach: its address has
  /// failed, or leads to another follower, as with a port-forward.
  std::optional<std::string> relay() const;

  /// Where to send the calls that only a leader takes.
  const std::optional<std::string>& leader() const { return leader_; }
  /// Whether the leader itself has said that it leads.
  bool confirmed() const { return leader_.has_value() && confirmed_; }
  /// Whether any endpoint has said at `since_ms` or later that it leads or hears a leader, or has
  /// answered anything.
  bool leader_seen_since(std::uint64_t since_ms) const;
  bool heard_since(std::uint64_t since_ms) const;

  /// Whether it is of no use to go on asking. All endpoints refuse this client, or nobody has ever
  /// answered, and of those that can be reached at all, each refuses it.
  bool refused_by_all() const;
  /// Whether only another certificate can help. Every endpoint refuses this client, none has ever
  /// accepted it, and no wrong clock can be the cause.
  bool refused_for_good() const;

  /// From now on, any() returns the first endpoint that can be used, in the order of the seeds.
  void go_in_order() { in_order_ = true; }
  /// An endpoint for calls that any member can answer: the leader, or else the one that answered
  /// last. None if no endpoint has answered yet, or all are set aside.
  std::optional<std::string> any(std::uint64_t now_ms) const;
  /// Until ask_all(), due() names only this address. The first failure ends that, too.
  void ask_only(std::string address) { only_ = std::move(address); }
  void ask_all() { only_.clear(); }
  bool asks_only_one() const { return !only_.empty(); }
  /// While no leader is known: the endpoints to ask now whether they lead. Each then counts as
  /// asked.
  std::vector<std::string> due(std::uint64_t now_ms);

  // Calls were sent to the endpoint, and one of them was carried out, or refused for want of time.
  void sent(const std::string& address, std::size_t calls) { find(address).sent += calls; }
  void answered(const std::string& address);
  /// Returns whether the call may be sent again soon (client/retry_budget.h).
  bool refused(const std::string& address);

  std::vector<std::string> addresses() const;
  std::vector<EndpointReport> report(std::uint64_t now_ms) const;
  /// What each endpoint last said, for error messages: "127.0.0.1:7400: connection refused;
  /// 127.0.0.1:7410: follower".
  std::string describe() const;

 private:
  struct Endpoint {
    std::string address;
    bool configured = false;  // one of the seeds
    std::uint64_t aside_until_ms = 0;
    std::uint64_t ask_at_ms = 0;
    std::uint64_t heard_ms = 0;
    std::uint32_t questions = 0;  // since a leader was known
    std::uint32_t failures = 0;   // in a row
    bool refuses = false;         // the last of them: see failed()
    std::string note = "not asked yet";
    Lack lack = Lack::kNothing;                         // as `note` says
    std::uint64_t sent = 0, answered = 0, refused = 0;  // calls
    RetryBudget budget;
    std::optional<std::string> follows;  // see follows()
  };
  Endpoint& find(const std::string& address);
  bool aside(const Endpoint& endpoint, std::uint64_t now_ms) const;
  void forget_leader(const std::string& address);
  std::uint64_t partly_random(std::uint64_t pause_ms);

  base::Random random_;
  std::vector<Endpoint> endpoints_;
  std::optional<std::string> leader_;
  std::string only_;
  bool confirmed_ = false;
  bool in_order_ = false;
  base::Term leader_term_;
  std::optional<std::uint64_t> leader_seen_ms_;
  std::optional<std::uint64_t> heard_ms_;
};

}  // namespace client

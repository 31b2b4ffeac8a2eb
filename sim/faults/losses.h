// Faults that take away what a member had synced, and the conditions under which they may happen.
// The Nemesis (nemesis.h) injects them. Runs on the thread of the simulation.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "base/random.h"
#include "sim/faults/majority.h"
#include "sim/faults/operator.h"
#include "sim/member/cluster.h"

namespace sim {

/// A loss that the member notices by itself may happen at any time, and to any number of members.
/// One that only its peers can notice is restricted by a limit in docs/limits.md: "Only peers
/// notice an ignored fsync, or an old copy of a directory".
class Losses {
 public:
  Losses(EventQueue& queue, Journal& journal, Checks& checks, Cluster& cluster, Operator& asks,
         SoundMajority& majority)
      : queue_(queue),
        journal_(journal),
        checks_(checks),
        cluster_(cluster),
        operator_(asks),
        majority_(majority) {}

  /// The node crashes, and synced data of its log is lost or altered meanwhile.
  void lose_data(std::size_t target, base::Random& random);
  /// A member votes for the next candidate, and then loses what it synced last, the vote included.
  /// The candidate is cut off. The old leader, which has not heard of the new term, repairs the
  /// member. This checks that the member cannot vote a second time in that term. If there is a
  /// `favourite`, no other member can become that candidate.
  void lose_vote(std::optional<std::size_t> favourite, base::Random random);
  /// This node is just becoming a candidate, and has not asked for votes yet.
  void note_candidate(std::size_t candidate);
  /// The disk has ignored flushes, so synced data is gone and only the peers can tell. The member
  /// may write and restart several times before it hears from any of them.
  void lose_flushes(std::size_t target, base::Random& random);
  void lose_state(std::size_t target, base::Random& random);
  /// The directory is gone. An operator gives the member a new one, under the same member id.
  void replace(std::size_t target, base::Random& random);
  /// An operator replaces the leader while it leads, and asks it to hand over to a member that does
  /// not hear it. The new directory is there some time later.
  void replace_leader(base::Random& random);
  /// Puts back the copy of the directory that Node::copy_disks() has made, if there is one.
  void roll_back(std::size_t target, base::Random& random);
  /// Does what an operator does after losses. A member whose directory is refused, because it was
  /// rolled back or replaced, gets a new one. Replacements that the leader has not heard of are
  /// asked for again.
  void mend();
  /// No more data is lost from now on. Displaced processes whose directory may still vote are
  /// ended: they could be elected, and simulated clients cannot reach them.
  void stop();

  /// Returns whether `target` may lose data now. If so, the caller must inject the loss.
  bool admit(std::size_t target);
  /// Whether a member was rolled back and has not been told yet. It cannot notice by itself, and
  /// perhaps only one other member can tell it. So no other fault may happen until then ("Only
  /// peers notice" in docs/limits.md).
  bool waits_for_word() const;
  /// Whether the process of `target` may end now. It may not while another member has lost data and
  /// does not know it. The others remember that loss only in memory. If one of them restarted and
  /// stood for election, it would count a vote of the member that lost data. While all of them
  /// remember, any other fault may happen. This stands for the same limit.
  bool may_end(std::size_t target) const;

 private:
  bool may_lose(std::size_t target) const;
  bool may_lose_unnoticed(std::size_t target) const;
  bool is_unaware() const;
  /// What a loss at a node would meet. It is looked at before the crash, and noted after the loss.
  struct Circumstances {
    bool is_risky = false;  // for the majority
    std::vector<const char*> names;
  };
  Circumstances look_at(std::size_t target) const;
  void note_loss(const Circumstances& met);
  bool everybody_holds_everything() const;
  void lose_vote_for(std::size_t candidate, std::size_t leader, base::Random random);
  void restart_unheard(std::size_t target, std::uint64_t times, base::Random random);
  void cut(std::size_t from, std::size_t to, Time span);
  void isolate(std::size_t target, Time span);
  void leave_alone(std::size_t leader, std::size_t target);
  void renew(std::size_t target);
  void renew(std::size_t target, Time down, base::Incarnation incarnation);
  void renew_barred();
  void end_displaced_voters();

  EventQueue& queue_;
  Journal& journal_;
  Checks& checks_;
  Cluster& cluster_;
  Operator& operator_;
  SoundMajority& majority_;
  /// lose_vote() has cut off this leader, and waits for a candidate.
  struct Ambush {
    std::size_t leader = 0;
    Time until = 0;
    base::Random random{0};
  } ambush_;
  bool has_stopped_ = false;
  /// The member that lost data and can learn it only from others.
  std::optional<std::size_t> unaware_;
  std::optional<std::size_t> rolled_back_;
  Time wait_until_ = 0;
};

}  // namespace sim

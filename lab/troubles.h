// Carries out orders on a cluster, and remembers which acts have begun and not ended yet. The
// playground's supervisor and the scenarios of tests/cluster use it. Loop thread; runs the loop.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "lab/effect.h"

namespace lab {

/// An act that was begun and has not ended yet, at one member.
struct Standing {
  const Act* act = nullptr;
  std::string order;  // as Order::text() writes it, with names and without roles
  std::size_t member = 0;
  std::uint64_t since_ms = 0;  // when it was ordered, in ms since 1970
};

class Troubles {
 public:
  /// `seed` decides what the acts choose at random, such as the bit that flips. With `keeps_data`,
  /// damage is refused that the other members may be unable to repair.
  Troubles(Cluster& cluster, std::uint64_t seed, bool keeps_data = false)
      : random_(seed), scene_{cluster, random_}, keeps_data_(keeps_data) {}

  /// Returns what was done, in words for people. Errors: those of aim(), and what could not be
  /// done. `named`, if not null, gets the order with names in the place of roles.
  base::Result<std::string> carry_out(const Order& order, Order* named = nullptr);
  /// Continues the acts that do something again and again. To be called every few milliseconds.
  void go_on();
  /// What is wrong now, in the order in which it was done. An act stands at a member as long as the
  /// member has the process that the act has left it: `restart` and `resume` end acts, too. Asks no
  /// member, so a handler of the loop may call this.
  std::vector<Standing> standing() const;

 private:
  /// What an act has left of a victim.
  struct Left {
    ProcessId process;  // empty if the act has ended it
    std::string state;  // as in Node::state
    bool is_over = false;
  };
  struct Trouble {
    std::unique_ptr<Effect> effect;
    Aim aim;
    Order order;
    std::uint64_t since_ms = 0;
    std::vector<Left> left = {};  // one for each victim
    std::uint64_t next_ms = 0;    // when to call Effect::go_on() next; 0: never
  };
  /// The names of the members at which acts stand, in the order in which that began.
  std::vector<std::string> broken() const;
  /// Notes which acts have ended by themselves. A later act may leave a member in the same state.
  void look();
  static bool is_as_left(const Node& node, const Left& left);
  base::Status begin(const Order& order, const Aim& aim);
  base::Status heal(const std::vector<std::size_t>& victims);
  base::Status keep_partitions(const std::vector<std::size_t>& healed);
  base::Status keep_cuts();
  base::Status restart(std::size_t victim);

  base::Random random_;
  Scene scene_;
  const bool keeps_data_;
  std::vector<Trouble> troubles_;
};

}  // namespace lab

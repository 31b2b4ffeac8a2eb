// The interface of an act that lasts: how it begins, what proves that it took effect, and how it
// ends. Loop thread. The functions run the loop, so no handler of the loop may call them.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/random.h"
#include "lab/act.h"
#include "lab/cluster.h"

namespace lab {

/// What an act works with.
struct Scene {
  Cluster& cluster;
  base::Random& random;
  /// Returns the newest revision that may be compacted. Null: every revision may be.
  std::function<std::uint64_t()> compactable = nullptr;
};

/// One act at its victims. Each function is called once, in this order. Only go_on() is called as
/// often as it asks for.
class Effect {
 public:
  virtual ~Effect() = default;
  /// Errors: what could not be done. After an error nothing of the act lasts.
  virtual base::Status begin(Scene& scene) = 0;
  /// For acts that do something again and again. Returns after how many ms it must be called next;
  /// 0: never.
  virtual std::uint64_t go_on(Scene&) { return 0; }
  /// Cuts its links again at this member, which has lost its faults.
  virtual base::Status cut_again(Scene&, std::size_t /*member*/) { return {}; }
  /// What shows at the victims, while the act lasts, that it took effect. Empty: nothing shows it.
  virtual std::vector<std::string> prove(Scene& scene) = 0;
  virtual base::Status end(Scene& scene) = 0;
};

/// Requires: the act is not one that ends other acts, such as `heal`.
std::unique_ptr<Effect> make_effect(const Order& order, const Aim& aim);

// ---- Functions for the list in acts.cc ----

// injected.cc: acts by faults that members inject into themselves. Each fault counts the calls that
// it caught, which proves that it took effect.
Deed::Make make_clock_jumps;

// processes.cc: acts by signals, and by disk faults that end a process. What the kernel says about
// the process proves that they took effect.
Deed::Make make_kill, make_stop, make_pause, make_starve, make_power_loss, make_torn_write,
    make_failing_disk;

// damage.cc: acts that change the files of a member while it is down. The member's log proves that
// they took effect.
Deed::Make make_bit_flip, make_truncation, make_wipe, make_lost_volume, make_old_copy;
/// Whether this line of a member's log says that data of this member is damaged or lost. Pure.
bool tells_of_damage(const std::string& line);

// operations.cc: acts that do what an operator does.
Deed::Make make_transfer, make_membership, make_compaction, make_lag;

}  // namespace lab

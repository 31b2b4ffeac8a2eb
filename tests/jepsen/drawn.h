// Small random histories of each kind, and a judge that tries all their orders. Neither uses any
// code of jepsen/check, or its form of a history.
#pragma once

#include <climits>
#include <map>
#include <string>
#include <vector>

#include "base/random.h"

namespace jepsen::drawn {

enum class Model : std::uint8_t { kRegister, kTransactions, kLists, kSet, kLock };
enum class Ended : std::uint8_t { kOk, kFail, kInfo };
/// What a key holds. A register has one number or none, and so has a lock: its owner.
using Content = std::vector<int>;

struct Step {
  enum class Does : std::uint8_t { kRead, kWrite, kCas, kAppend, kAdd, kAcquire, kRelease };
  Does does = Does::kRead;
  int key = 0;
  Content found{};    // by a read; what a cas expects
  Content written{};  // the value or element; the token of an acquire
  bool looks() const { return does == Does::kRead || does == Does::kCas; }
  bool changes() const { return does != Does::kRead && does != Does::kRelease; }
};
struct Call {
  int process = 0, began = 0, returned = 0;
  Ended ended = Ended::kOk;
  std::vector<Step> steps;
  int revision = 0;
};
struct Calls {
  Model model = Model::kRegister;
  int keys = 1;
  std::vector<Call> all;     // in the order in which they began
  int last_reads = INT_MAX;  // the moment of the note that announces them
};

struct Rules {
  bool owners = true;
  bool real_time = true;
};
struct Store {
  std::map<int, Content> contents;
  std::map<int, int> tokens;
  /// False: the step cannot happen now.
  bool take(const Call& call, const Step& step, const Rules& rules);
};

/// What a store has answered that is right, or now and then wrong.
Calls draw(base::Random& random);
/// As JSON or EDN.
std::string file_of(const Calls& calls, base::Random& random);

bool has_order(const Calls& calls, const Rules& rules);
bool has_observed(const Calls& calls);
/// Whether the calls `witness` can be the anomaly of this name.
bool fits(const std::string& anomaly, const Calls& calls,
          const std::vector<std::uint32_t>& witness);

}  // namespace jepsen::drawn

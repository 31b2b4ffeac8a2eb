// The list of everything that can be done to a cluster: faults, restarts, and what operators do.
// The verbs of `holdfast playground`, the steps of a scenario file, the faults of a Jepsen run and
// the table in docs/playground.md are all made from this list. Its rows stand in acts.cc.
//
// The types in the order in which they are needed: an Act is a row of the list, such as
// `slow-disk`. An Order is an act with the options that somebody gave. Its Aim is the members that
// it means at this moment. The Deed of the act then says what happens to them: Injections, which
// are faults that members inject into themselves, or an Effect (effect.h). Pure, except for
// Deed::make.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/outcome.h"

namespace lab {

class Effect;  // effect.h
struct Order;

/// What an act is aimed at. This decides which word must follow the name of the act.
enum class Reach : std::uint8_t {
  kMember,  // the word NODE
  /// NODE; a Jepsen run never aims the act at the leader. There `fill-disk` would stop all writes.
  /// The other acts of this kind would first make another member the leader.
  kFollower,
  kLink,     // NODE, and perhaps OTHER: the links of NODE to all members, or to one
  kGroups,   // GROUPS: the links between the groups
  kCluster,  // all members together; no word follows
  kAnybody,  // NODE; without a word, all members
};

/// A further word that may follow the name of an act.
struct Option {
  enum class Kind : std::uint8_t { kOne, kFlag, kMany };
  const char* name;             // "--delay"; a name without dashes is recognised by its position
  const char* what;             // an explanation for the help
  const char* usual = nullptr;  // the default; null: must be given, unless it is a flag
  std::vector<const char*> drawn = {};  // a Jepsen run draws one of these at random; empty: `usual`
  bool only_drawn = false;              // only the values of `drawn` are accepted
  Kind kind = Kind::kOne;  // kFlag: has no value; kMany: takes all remaining words, as KEY=VALUE
  bool is_placed() const { return name[0] != '-'; }
  bool is_required() const { return usual == nullptr && kind != Kind::kFlag; }
};

/// The members that an order is about, found once it is known who leads. A member is given by its
/// index.
struct Aim {
  std::vector<std::string> names;  // of all members
  /// The members that NODE means; all members if the act takes no NODE.
  std::vector<std::size_t> victims;
  std::string other;  // for kLink: the name of the member at the other end, or "all"
  std::vector<std::size_t> group_of;  // for kGroups: the number of each member's group
};

/// A fault that one member injects into itself (`holdfast fault`).
struct Injection {
  std::size_t member = 0;
  client::FaultChange change;
};

/// How an act is carried out: by faults that members inject into themselves, or by an Effect
/// (effect.h). If a deed has both, real members get the Effect, and the simulator, which has no
/// processes, injects the fault.
struct Deed {
  using Inject = std::vector<Injection>(const Order& order, const Aim& aim);
  using Make = std::unique_ptr<Effect>(const Order& order, const Aim& aim);
  /// For acts that end other acts, such as `heal`.
  Deed() = default;
  /// The act sets this fault at each victim, in the words of `holdfast fault`. The options of the
  /// act are added under their names: --delay 50ms becomes delay=50ms. An act on a link adds the
  /// member at the other end.
  Deed(const char* words) : fault(words) {}     // NOLINT: implicit by design
  Deed(Inject* function) : inject(function) {}  // NOLINT: implicit by design
  Deed(Make* function) : make(function) {}      // NOLINT: implicit by design
  Deed(const char* words, Make* function) : fault(words), make(function) {}
  const char* fault = nullptr;
  Inject* inject = nullptr;  // computes the faults where one line of words is not enough
  /// Makes the object that begins, proves and ends the act (effect.h). Null: the act only sets
  /// faults, which are cleared when it ends. The real calls that they caught prove that they took
  /// effect.
  Make* make = nullptr;
};

/// One act: a row of the list in acts.cc.
struct Act {
  const char* name;
  const char* what;  // for people: what happens, as the rest of a sentence about a member
  Reach reach;
  std::vector<Option> more;  // options that follow the word which `reach` asks for
  /// The longest time for which every client's writes may fail when a Jepsen run does this to one
  /// member. 0: they may fail for as long as the act lasts.
  std::uint32_t bound_ms;
  Deed deed;
  const char* summary = "";  // for a list of commands: "kill a member"
  const char* group = "";    // its title in that list

  bool is(const char* other) const { return std::string(name) == other; }
  bool ends_others() const { return !deed.fault && !deed.inject && !deed.make; }
  /// All words that may follow the name.
  std::vector<Option> options() const;
  /// Whether a Jepsen run can do this act. It can if only the victim has to be chosen.
  bool suits_runs() const;
  /// Whether further words after NODE can only be further members, as in `kill n1 n2`.
  bool takes_several() const;
  /// The syntax, for people: "slow-disk NODE [--delay 100ms]".
  std::string usage() const;
};

const std::vector<Act>& acts();
/// Returns null if no act has that name.
const Act* find_act(const std::string& name);
/// `clients COUNT`: from now on so many clients write. This changes the load and not the cluster,
/// so it is none of acts(). Only what runs the load can carry it out.
const Act& load_act();
/// `load [--rate 100] …`: an open load begins (offer.h). It is none of acts(), either.
const Act& offer_act();

/// An act with the options that somebody gave: `slow-disk leader --delay 50ms`.
struct Order {
  const Act* act = nullptr;
  /// The given options: names and values, in their order.
  std::vector<std::pair<std::string, std::string>> said;
  /// The value that was given for the option, or else its default. Empty for a flag that was not
  /// given.
  std::string value(const std::string& option) const;
  /// The order as one line, which parse_order() understands.
  std::string text() const;
  /// The --share of `starve`, in percent. Errors: kInvalidArgument.
  base::Result<std::uint32_t> cpu_share() const;
  /// How many clients write from now on. 0: this order does not change that.
  std::uint32_t clients() const;
  /// Whether it changes the load, and not the cluster.
  bool sets_clients() const { return act == &load_act(); }
  bool is_load() const { return sets_clients() || act == &offer_act(); }
};
/// Errors: kInvalidArgument, which says what is wrong and what would be accepted.
base::Result<Order> parse_order(const std::vector<std::string>& words);
/// The same for words that are still one line.
base::Result<Order> parse_order(const std::string& text);

/// Whether `word` names a member by its role, such as "follower". Then one must know who leads to
/// tell which member is meant.
bool names_by_leader(const std::string& word);
/// Returns the index of the member that `word` means: "n1", "1", "leader", "follower" (the next
/// member after the leader) or "follower2" (the one after that). `leader` is the leader's name, or
/// empty if nobody leads. Errors: kInvalidArgument, kNoLeader.
base::Result<std::size_t> resolve_node(const std::string& word,
                                       const std::vector<std::string>& names,
                                       const std::string& leader);
/// The same order with the members' names in the place of roles: `cut leader follower` becomes
/// `cut n2 n3`. Requires: aim() understands the order.
Order with_names(Order order, const std::vector<std::string>& names, const std::string& leader);
/// The same for members that are named by what was done to them. `broken` is the first one in the
/// list `broken`, and `broken2` the next one. `healthy` is the next member after the leader that is
/// not in the list, and `healthy2` the one after that.
Order with_broken(Order order, const std::vector<std::string>& names, const std::string& leader,
                  const std::vector<std::string>& broken);
/// Finds the members that the order is about. Errors: those of resolve_node(); kInvalidArgument if
/// the groups separate nobody, or if both ends of the link are the same member.
base::Result<Aim> aim(const Order& order, const std::vector<std::string>& names,
                      const std::string& leader);
/// Whether `heal` of these members ends a partition. It does if all others are on one side.
/// Otherwise the partition stays as it is, since it is a fault of no single member.
bool ends_partition(const Aim& partition, const std::vector<std::size_t>& healed);
/// The faults that the order injects. Empty if its act works in another way.
std::vector<Injection> injections(const Order& order, const Aim& aim);

}  // namespace lab

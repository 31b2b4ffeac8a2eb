// Everything that is decided before a run begins: cluster size, possible faults, load, speeds of
// disks and links. Drawn from the seed, or set by a test. Plain data.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "base/random.h"
#include "kv/types.h"
#include "raft/core.h"
#include "sim/world/event_queue.h"
#include "sim/world/world.h"

namespace sim {

/// Uniform in [low, high].
struct Range {
  Time low = 0;
  Time high = 0;
  Time draw(base::Random& random) const { return random.between(low, high); }
};

/// A new fault goes to the end, and is counted in kFaults. It also needs a name in name_of() and a
/// case in the Nemesis: in dispatch(), or in inject_slowness() if it hits one member. All seeds
/// then give other runs than before.
enum class Fault : std::uint8_t {
  kLoss,           // messages vanish on all links, one of 3 to 30 at random
  kDelay,          // messages take long on all links
  kReset,          // connections break and come back
  kCutOneWay,      // a link is cut in one direction, and nobody is told
  kPartition,      // the members fall into two parts
  kIsolateLeader,  // the leader is cut off from all others
  kCrashOne,
  kCrashSome,
  kCrashAll,
  kHangLog,  // log syncs wait until healed; mostly the leader's
  kSlowLog,  // log syncs take long
  kSlowApply,
  kHangApply,        // applying waits until healed; mostly the leader's
  kFailLog,          // a log write fails: the process ends
  kPause,            // the process stands still, then goes on
  kClockOffset,      // a wall clock jumps
  kShutdown,         // an orderly restart
  kLoseData,         // synced log data is lost or altered at a crash, on a minority
  kLoseState,        // the state is lost at a crash, one member at a time
  kMembers,          // a member is removed, or becomes a learner, or comes back
  kMoveLeader,       // leadership is to go elsewhere
  kSwizzle,          // links are cut one by one, and healed in another order
  kFullLog,          // every log write fails until healed: the process ends again and again
  kClockDrift,       // both clocks of a member run fast or slow until healed
  kRollBack,         // an old copy of a member's directory is put back
  kReplace,          // a member's directory is gone for good; `member replace` brings a new one
  kNewLeaders,       // each new leader is killed or cut off soon, several times in a row
  kHangTruncations,  // a sync that truncates the log hangs, and the process ends in it
  kRivals,       // two candidates that do not hear each other, and a voter of both that restarts
  kLateAnswers,  // nobody hears the leader any more, but it still gets old answers for a while
  kLoseVote,     // a member loses its last vote while the candidate is cut off
  kLoseFlushes,  // a disk had ignored flushes: synced data is lost, and only peers can tell
  kSpoilState,   // the state becomes unreadable
  kFailState,    // reads and writes of the state fail until healed
  kNewMember,    // a member is gone for good; another one, with a new id, takes its place
  kOrphan,       // a member was away for long, and its leader ends while it installs the snapshot
  kAimAtChange,  // the members change, and other faults follow right on the steps of that change
  kLittleRoom,   // some volumes have less free space than the reserve, until healed
  kLongEntry,    // applying waits until healed, but uses the CPU meanwhile
  kWrongDigest,  // the next scrub of a member finds another state than those of the others
};
inline constexpr std::size_t kFaults = 40;
std::string_view name_of(Fault fault);

/// How the cluster goes on after a run that ended well. The next generation begins with what the
/// disks held at some moment while faults still happened.
enum class Ending : std::uint8_t {
  kNone,
  kRecovery,  // a majority is lost for good: one survivor goes on alone, and others join it
  kRestore,   // a new cluster is restored from a snapshot file that was saved at that moment
};

/// Mistakes that nodes or clients make on purpose, so that tests can show that the checks find
/// them.
struct Mistakes {
  bool acknowledge_before_sync = false;  // the log reports writes as durable before they are
  /// A leader answers reads without asking whether it still leads.
  bool read_without_barrier = false;
  bool skip_entry = false;         // node 0 leaves out one command when it applies
  bool retry_as_new = false;       // a client retries under a new sequence number
  bool ignore_quarantine = false;  // a node that lost data goes on as if it had not
  bool found_when_empty = false;   // nodes whose volumes are late run with --join=false
  bool hear_copies = false;        // a copy of a running node is taken for its restart
};

/// How long a run in the fast world goes on before the first fault.
inline constexpr Time kCalm = 1 * kSecond;

struct Options {
  std::size_t nodes = 3;
  std::array<bool, kFaults> live{};  // the faults that may happen in this run
  std::vector<Fault> aimed;          // those that Fault::kAimAtChange injects
  /// Of the planned faults only these happen, by their numbers. Not set: all. Used to find few
  /// faults that are enough for a failure.
  std::optional<std::set<std::uint64_t>> only_faults;
  std::uint64_t first_fault = 1;  // the number of the first planned one
  Time calm = kCalm;              // the time before the first fault
  Time fault_time = 5 * kSecond;  // for how long faults happen
  Range fault_gap{50 * kMillisecond, 900 * kMillisecond};
  /// Losses and forced removals may take away the majority (majority.h). Otherwise they avoid that,
  /// so that the rest of the run has a cluster that works.
  bool reckless = false;
  bool forces = true;            // the operator changes members with --force
  bool hasty = false;            // the operator sends several changes at once
  std::size_t least_voters = 2;  // the operator removes voters down to so many
  /// These faults last when all others are healed, until a write and a read have succeeded.
  bool member_stays_away = false;
  bool clock_stays_wrong = false;
  /// Bounds after the last fault is healed: until a write commits, and then until all members hold
  /// the same.
  Time write_bound = 3 * kSecond;
  Time converge_bound = 6 * kSecond;

  /// After the faults the run goes on until clients have begun this many operations, for a minute
  /// at most. A history with fewer than 20 shows nothing.
  std::size_t operations_min = 20;
  std::size_t clients = 5;
  std::size_t holders = 3;  // clients that take one lock in turn
  /// So many of the holders call any member without a session, as clients of etcd do.
  std::size_t managed_holders = 0;
  std::size_t watchers = 2;
  std::size_t writers = 1;    // clients with several writes under way at once
  std::size_t strangers = 0;  // clients that write in the sessions of others
  std::size_t readers = 1;    // clients that read at a past time, and from followers
  /// Clients that call any member once, as those of etcd do; none, or at least two.
  std::size_t managed_clients = 0;
  Time managed_timeout = 7 * kSecond;
  std::size_t calls_per_connection = 4096;  // at a pipeline
  /// Now and then a member refuses a request as if its mailbox or its disk were full.
  bool spurious_refusals = false;
  kv::Limits limits{};
  Time rest = 0;               // for so long all clients pause, every two seconds
  std::size_t keys = 4;        // in use at a time
  std::size_t key_life = 250;  // after so many operations, clients use other keys
  Range think{2 * kMillisecond, 30 * kMillisecond};  // pause of a client between two operations
  Range client_timeout{150 * kMillisecond, 600 * kMillisecond};
  Range back_off{3 * kMillisecond, 40 * kMillisecond};  // pause of a client after a refusal
  std::uint64_t max_value_bytes = 3000;                 // one value in twenty is large
  /// Chunks of snapshots are small, so that a transfer has many steps.
  std::size_t chunk_bytes = 2000;

  /// The worlds that follow one another. The last begins after the faults, all others before their
  /// end. Empty: the fast world, which has only the delays below.
  std::vector<World> worlds;
  /// The worst of each speed in any of them.
  Speeds slowest;
  Range link_delay{100, 800};
  Range sync_delay{200, 2 * kMillisecond};
  Range apply_delay{20, 300};
  Range mailbox_delay{5, 300};  // between the door thread and the loop thread
  /// How much CPU time each write and each read takes of the apply thread. With many clients, a
  /// high cost overloads the members. It can also be changed while they run: Node::engine().
  Time request_cost = 10;
  /// Members refuse requests while too much work waits, with the server's own rule.
  bool shedding = true;
  bool turns = true;  // false: no write window and no fair queue, as with --protections-off=turns
  /// How long the disk thread takes to cut the log. The log thread goes on meanwhile.
  Range cut_delay{50, 2 * kMillisecond};
  /// How long it takes until an installed snapshot is the state.
  Range install_delay{20, 2 * kMillisecond};
  /// The engine also flushes the state by itself, so that the log may be cut at its newest entries.
  bool flushes_often = false;
  std::uint64_t log_bytes = 64 << 20;
  /// Some members keep a longer log than others. So one may still have entries that another one
  /// replaces by a snapshot.
  bool uneven_logs = false;
  raft::Options raft;  // `self`, `incarnation`, `opening` and `seed` are set by each node
  Mistakes mistakes;
  /// If false, the checks know only what was committed and what clients were told.
  bool look_into_disks = true;
  /// Members observe each other's health as in the server, and a slow leader hands over.
  bool observers = true;
  /// Each loop waits so many times as long for the CPU as it runs (server/loop/cpu_wait.h).
  std::uint64_t cpu_rivals = 0;
  std::uint64_t scrub_every_ms = 0;  // 0: never
  /// The cluster begins with the default retention policy, so a leader compacts its history once
  /// puts have filled the volumes.
  bool compacts_for_room = false;
  /// Members learn of a newer generation when they dial, and of their removal by a refused
  /// certificate. Members of another cluster call them, too.
  bool handshakes = false;
  /// A node with a new directory claims its place, as with --auto-join. No operator replaces its
  /// old one, unless that still runs.
  bool claims = false;
  /// Copies of running nodes start beside them (copies.h).
  bool copies = false;
  /// A bit for each node that has open watches, and so is told of each commit at once.
  std::uint64_t watched = 0;
  /// All nodes begin with a program that knows the cluster versions up to `old_program`. While
  /// faults happen, an operator upgrades them, rolls them back and finalizes at random
  /// (upgrades.h).
  bool upgrades = false;
  kv::ClusterVersion old_program = kv::kFirstClusterVersion;

  /// Once the faults are healed, all nodes restart on empty directories, and get their volumes back
  /// after this time. 0: they do not.
  Time late_volumes = 0;
  Ending ending = Ending::kNone;
  std::uint64_t generation = 0;  // how many generations there were before
  /// No clock was wrong in any earlier generation. Otherwise the log may hold timestamps from the
  /// future, and the next generation must continue after them.
  bool inherits_true_time = true;

  /// What the slowest world adds to one write: a round trip, its own fsync and the one before it,
  /// and a large value.
  Time write_time() const {
    return slowest.round_trip + 2 * slowest.fsync + slowest.transmission(max_value_bytes);
  }
  bool is_live(Fault fault) const { return live[static_cast<std::size_t>(fault)]; }
  void set(Fault fault, bool on = true) { live[static_cast<std::size_t>(fault)] = on; }
};

/// How long a seed runs. kWhole: at least 60 simulated seconds and 20 faults. kShort: 4 to 11
/// seconds, to run many seeds in little time.
enum class Length : std::uint8_t { kShort, kWhole };

/// Which seeds draw their worlds (world.h). kMixed: a third of them. The others keep the fast
/// world, where most happens in a second, so that it is the best place to look for bugs in safety.
enum class Worlds : std::uint8_t { kMixed, kFast, kDrawn };

inline constexpr std::size_t kMostNodes = 7;
/// The number of nodes, from 1 to kMostNodes. Most seeds have 3, 4 or 5.
std::size_t draw_nodes(std::uint64_t seed);
/// 5 for a quarter of the seeds, otherwise 3: the sizes for which diagnoses are checked.
std::size_t draw_usual_nodes(std::uint64_t seed);
/// The options of the next generation, after Options::ending. It is short, whatever the length of
/// the first one.
Options options_of_next(Options options, std::uint64_t seed);
/// Draws which faults may happen, and how fast everything is.
Options draw_options(std::uint64_t seed, std::size_t nodes, Length length = Length::kShort,
                     Worlds worlds = Worlds::kFast);

}  // namespace sim

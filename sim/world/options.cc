#include "sim/world/options.h"

#include <algorithm>

#include "base/check.h"

namespace sim {

std::string_view name_of(Fault fault) {
  static constexpr std::array<std::string_view, kFaults> kNames = {
      "loss",          "delay",          "reset",       "cut-one-way",
      "partition",     "isolate-leader", "crash-one",   "crash-some",
      "crash-all",     "hang-log",       "slow-log",    "slow-apply",
      "hang-apply",    "fail-log",       "pause",       "clock-offset",
      "shutdown",      "lose-data",      "lose-state",  "members",
      "move-leader",   "swizzle",        "full-log",    "clock-drift",
      "roll-back",     "replace",        "new-leaders", "hang-truncations",
      "rivals",        "late-answers",   "lose-vote",   "lose-flushes",
      "spoil-state",   "fail-state",     "new-member",  "orphan",
      "aim-at-change", "little-room",    "long-entry",  "wrong-digest"};
  return kNames.at(static_cast<std::size_t>(fault));
}

/// A third of the seeds spend their time on changes of the members and losses of data.
static bool is_focused(std::uint64_t seed) {
  return base::Random(seed ^ 0x666f637573u).chance(3);
}

std::size_t draw_nodes(std::uint64_t seed) {
  using Sizes = std::array<std::size_t, 16>;
  constexpr Sizes kUsual = {1, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 5, 5, 5, 5};
  // Three voters survive no loss while one of them leaves, so most of these clusters are larger.
  constexpr Sizes kFocused = {2, 2, 3, 3, 3, 4, 4, 4, 4, 4, 5, 5, 5, 5, 6, kMostNodes};
  const Sizes& sizes = is_focused(seed) ? kFocused : kUsual;
  return sizes[base::Random(seed ^ 0x6e6f646573u).below(sizes.size())];
}

std::size_t draw_usual_nodes(std::uint64_t seed) {
  return seed % 4 == 3 ? 5 : 3;
}

namespace {

/// After the faults, a cluster may need as long as so many writes take: for elections, of which
/// some fail, for a member to catch up, and for a client to time out and try again.
constexpr Time kWritesToRecover = 16;

Ending draw_ending(std::uint64_t seed, std::uint64_t generation) {
  base::Random random(seed ^ 0x656e64696e67u);
  // Only a few runs have more than two generations.
  if (generation > 0 && !random.chance(4)) return Ending::kNone;
  if (random.chance(4)) return Ending::kRecovery;
  return random.chance(5) ? Ending::kRestore : Ending::kNone;
}

/// Draws the worlds, and fits clients, faults and bounds to them.
void enter_worlds(base::Random& random, Options& options) {
  options.worlds = draw_worlds(random, options.nodes, random.between(2, 4));
  for (const World& world : options.worlds)
    options.slowest = slower(options.slowest, slowest(world));
  options.link_delay = options.sync_delay = {0, 20};
  // Raft gets the server's timeouts and windows. With one entry a round trip no member would ever
  // catch up.
  raft::Options raft;
  raft.cache_bytes = options.raft.cache_bytes;
  raft.step_down_on_stall = options.raft.step_down_on_stall;
  options.raft = raft;
  // A value and a chunk may each fill the narrowest link for longer than an election timeout.
  if (random.chance(2)) options.max_value_bytes <<= random.below(6);
  options.chunk_bytes =
      static_cast<std::size_t>(random.between(1, 4) * options.max_value_bytes * 2);

  const Time write = options.write_time();
  options.client_timeout.low += 2 * write;
  options.client_timeout.high += 4 * write;
  options.back_off.high += write / 4;
  options.managed_timeout += 4 * write;
  // The members converge only in a moment in which no entry is under way.
  if (options.scrub_every_ms != 0) options.scrub_every_ms += 4 * write / kMillisecond;
  const Speeds first = slowest(options.worlds.front());
  options.calm += 4 * first.round_trip + 6 * first.fsync;
  // Faults come further apart, or no election would end between them.
  const Time percent = std::min<Time>(100 + write / (2 * kMillisecond), 400);
  options.fault_time = options.fault_time * percent / 100;
  options.fault_gap.high = options.fault_gap.high * percent / 100;
  options.write_bound += kWritesToRecover * write;
}

}  // namespace

Options options_of_next(Options options, std::uint64_t seed) {
  ++options.generation;
  options.ending = draw_ending(seed, options.generation);
  options.first_fault += 1000;
  options.fault_time = base::Random(seed).between(2, 4) * kSecond;
  options.operations_min = Options().operations_min;
  options.converge_bound = Options().converge_bound;
  return options;
}

/// Half of the seeds have so few sessions that some are evicted. Half have windows so small that
/// they are full now and then.
static void draw_sessions(base::Random random, Options& options) {
  options.writers = random.below(3);
  options.strangers = random.below(2);
  if (random.chance(3)) options.rest = random.between(200, 1000) * kMillisecond;
  const std::size_t writing = options.clients + options.holders + options.writers;
  if (random.chance(2)) options.limits.sessions = random.between(writing - 1, writing + 6);
  if (random.chance(2)) options.limits.session_window = random.between(3, 8);
}

/// Half of the seeds have them. Most deadlines are so short that they pass during a fault.
static void draw_managed_clients(base::Random random, Options& options) {
  if (random.chance(2)) return;
  options.managed_clients = random.between(3, 7);
  options.spurious_refusals = true;
  if (!random.chance(3)) options.managed_timeout = random.between(300, 3000) * kMillisecond;
  if (random.chance(4)) options.calls_per_connection = random.between(1, 3);
}

static void draw_upgrades(base::Random random, Options& options) {
  options.upgrades = random.chance(3);
  options.old_program = static_cast<kv::ClusterVersion>(
      random.between(kv::kFirstClusterVersion, kv::kMaxClusterVersion - 1));
}

static void draw_deployment(std::uint64_t seed, Options& options) {
  base::Random claims(seed ^ 0x636c61696d73u), watches(seed ^ 0x77617463686564u);
  options.claims = claims.chance(2) || claims.chance(3);  // two of three: few seeds lose a disk
  options.copies = true;
  if (watches.chance(3)) options.watched = watches.next();
  if (base::Random cpu(seed ^ 0x726976616c73u); cpu.chance(4))
    options.cpu_rivals = cpu.between(4, 7);
  base::Random upkeep(seed ^ 0x75706b656570u);
  if (upkeep.chance(2)) options.scrub_every_ms = upkeep.between(500, 3000);
  options.compacts_for_room = upkeep.chance(2);
  options.handshakes = base::Random(seed ^ 0x68616e6473u).chance(2);
  base::Random volumes(seed ^ 0x766f6c756d6573u);
  if (volumes.chance(6)) options.late_volumes = volumes.between(200, 2000) * kMillisecond;
}

/// The disk thread may cut the log long after it was asked to, and an installation may take longer
/// than an election.
static void draw_threads(base::Random threads, Options& options) {
  if (threads.chance(2)) options.cut_delay.high = threads.between(10, 1500) * kMillisecond;
  options.flushes_often = threads.chance(2);
  // The log is so small that each member cuts it right after the last applied entry.
  if (threads.chance(5)) options.log_bytes = threads.between(100, 1000);
  if (threads.chance(2)) {
    options.install_delay = {20 * kMillisecond, threads.between(100, 1500) * kMillisecond};
  }
  // The only member that is missing for a majority may have an unreadable state. It then installs a
  // snapshot in vain, ends, and installs another one.
  options.write_bound += 2 * options.install_delay.high;
}

static void draw_operator(base::Random random, Length length, Options& options) {
  // A whole seed would spend most of its time without a majority.
  options.reckless = random.chance(8) && length == Length::kShort;
  options.forces = random.chance(2);
  options.hasty = random.chance(3);
  options.least_voters = std::min<std::size_t>(random.between(1, 3), options.nodes - 1);
  options.managed_holders = random.below(options.holders + 1);
  options.member_stays_away = random.chance(4);
  options.clock_stays_wrong = random.chance(4);
  // The faults begin before the cluster has formed. Only a reckless seed may lose data then.
  if (random.chance(options.reckless ? 3 : 10)) options.calm = 0;
}

static void aim_at_live_faults(Options& options) {
  for (std::size_t i = 0; i < kFaults; ++i) {
    const auto fault = static_cast<Fault>(i);
    if (options.live[i] && fault != Fault::kAimAtChange) options.aimed.push_back(fault);
  }
}

/// Such a seed has few clients, and so few kinds of faults that each kind often hits a step of a
/// change. A lost vote matters only in few orders of events, so it is drawn more often.
static void focus_on_changes(base::Random random, Options& options) {
  constexpr std::array kLosses = {Fault::kLoseData,    Fault::kLoseState,  Fault::kRollBack,
                                  Fault::kReplace,     Fault::kLoseVote,   Fault::kLoseVote,
                                  Fault::kLoseFlushes, Fault::kSpoilState, Fault::kNewMember};
  for (bool& live : options.live) live = live && random.chance(12);
  for (std::uint64_t kinds = random.between(1, 2); kinds > 0; --kinds)
    options.set(kLosses[random.below(kLosses.size())]);
  aim_at_live_faults(options);
  if (!random.chance(3)) options.live = {};  // faults happen only at the steps
  options.set(Fault::kAimAtChange);
  options.fault_gap.high = random.between(150, 500) * kMillisecond;
  options.clients = 2;
  options.holders = options.managed_holders = 0;
  options.writers = options.strangers = options.readers = 0;
  options.watchers = 1;
  options.managed_clients = std::min<std::size_t>(options.managed_clients, 2);
  options.limits.sessions = kv::Limits().sessions;
  options.copies = random.chance(4);
}

Options draw_options(std::uint64_t seed, std::size_t nodes, Length length, Worlds worlds) {
  CHECK(nodes >= 1 && nodes <= kMostNodes);
  base::Random random(seed ^ 0x6f7074696f6e73u);
  Options options;
  options.nodes = nodes;
  // In a quarter of the seeds only crashes happen. In the others about a third of all faults may
  // happen.
  const bool calm = random.chance(4);
  for (std::size_t i = 0; i < kFaults; ++i) options.live[i] = !calm && random.chance(3);
  if (calm || random.chance(2)) options.set(Fault::kCrashOne);
  if (random.chance(2)) options.set(Fault::kCrashAll);
  options.fault_time = random.between(3, 10) * kSecond;
  options.fault_gap.high = random.between(150, 1200) * kMillisecond;
  if (length == Length::kWhole) {
    options.fault_time += 55 * kSecond;
    options.operations_min = 2000;
    // A member that was away for most of the run may lack thousands of entries. With the smallest
    // window and the slowest disk it gets only a hundred a second.
    options.converge_bound = 120 * kSecond;
  }
  options.clients = random.between(3, 7);
  options.keys = random.between(1, 6);
  options.think.high = random.between(5, 50) * kMillisecond;
  options.link_delay.high = random.between(200, 3000);
  options.sync_delay.high = random.between(300, 6000);
  options.apply_delay.high = random.between(50, 2000);
  if (random.chance(2)) options.log_bytes = random.between(2, 40) * 1024;
  // At the smallest value each message has one entry. A leader may then fail after it has sent an
  // older entry and before it sends its own (Raft paper, figure 8).
  if (random.chance(2))
    options.raft.append_bytes = random.chance(3) ? 1 : random.between(200, 8000);
  if (random.chance(2)) options.raft.window_messages = random.between(1, 8);
  if (random.chance(3)) options.raft.window_bytes = random.between(1000, 20000);
  if (random.chance(2)) options.raft.cache_bytes = random.between(0, 8) * 1000;
  if (random.chance(4)) options.raft.uncommitted_bytes = random.between(2000, 40000);
  // Short timeouts often fire together, which gives several candidates in one term.
  if (random.chance(4)) {
    options.raft.election_ticks = static_cast<std::uint32_t>(random.between(7, 15));
    options.raft.check_quorum_ticks = 2 * options.raft.election_ticks;
  }
  options.ending = draw_ending(seed, 0);
  draw_threads(base::Random(seed ^ 0x74687265616473u), options);
  options.uneven_logs = base::Random(seed ^ 0x756e6576656eu).chance(2);
  options.observers = base::Random(seed ^ 0x6f62736572766572u).chance(2);
  draw_deployment(seed, options);
  draw_upgrades(base::Random(seed ^ 0x75706772616465u), options);
  draw_sessions(base::Random(seed ^ 0x73657373696f6e73u), options);
  draw_managed_clients(base::Random(seed ^ 0x6d616e61676564u), options);
  options.request_cost = base::Random(seed ^ 0x636f7374u).between(1, 500);
  // The leader then does not step down when it stalls, and its followers must notice.
  if (random.chance(4)) options.raft.step_down_on_stall = false;
  draw_operator(base::Random(seed ^ 0x6f70657261746f72u), length, options);
  if (is_focused(seed)) {
    focus_on_changes(base::Random(seed ^ 0x6368616e676573u), options);
  } else {
    aim_at_live_faults(options);
  }
  base::Random world(seed ^ 0x776f726c64u);
  const bool drawn = world.chance(3);
  if (worlds == Worlds::kMixed ? drawn : worlds == Worlds::kDrawn) enter_worlds(world, options);
  return options;
}

}  // namespace sim

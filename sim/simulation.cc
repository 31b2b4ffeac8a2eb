#include "sim/simulation.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "base/check.h"
#include "sim/checks/linearizability.h"
#include "sim/checks/revision_check.h"
#include "sim/excuses.h"

namespace sim {
namespace {

constexpr Time kStep = 20 * kMillisecond;
constexpr std::size_t kKeysARead = 500;
/// The time between an operator's requests to take members back.
constexpr Time kAsk = 250 * kMillisecond;
constexpr Time kLongestLease = 1500 * kMillisecond;

}  // namespace

Simulation::Simulation(std::uint64_t seed, Options options, Time begin, const Inheritance* from)
    : seed_(seed),
      options_(std::move(options)),
      began_(begin),
      random_(seed),
      queue_(begin),
      journal_(queue_),
      checks_(journal_, options_.nodes, options_.look_into_disks, options_.limits),
      cluster_(queue_, journal_, checks_, options_, random_.next()),
      workload_{queue_,        journal_,         checks_,
                options_,      cluster_.nodes(), base::Random(random_.next()),
                Judge(checks_)},
      nemesis_(queue_, journal_, checks_, options_, cluster_, plan_seed(seed)),
      holders_(workload_, options_.holders),
      watchers_(workload_, options_.watchers),
      writers_(workload_, options_.writers),
      strangers_(workload_, options_.strangers),
      readers_(workload_, options_.readers),
      managed_(workload_, options_.managed_clients),
      succession_(cluster_, checks_, journal_, options_.limits, ~seed) {
  checks_.ledger().on_lease_ended([this](base::LeaseId lease) { holders_.lease_ended(lease); });
  checks_.ledger().on_write([this](const kv::Write& write) {
    managed_.committed(write);
    if (write.transaction.by.own) note_own_write(write.transaction);
  });
  for (std::size_t i = 0; i < options_.clients; ++i) {
    clients_.push_back(std::make_unique<Client>(workload_, i + 1));
  }
  checks_.allow_for(options_.slowest.round_trip);
  if (from != nullptr) inherit(*from);
}

/// A leader compacts by itself only if volumes have run short of room.
void Simulation::note_own_write(const kv::Transaction& transaction) {
  for (const kv::Operation& each : transaction.then) {
    const auto* compact = std::get_if<kv::CompactOperation>(&each);
    if (compact == nullptr) continue;
    if (!options_.compacts_for_room || !journal_.counts().contains("volume short of room"))
      journal_.violation("a leader has compacted the history without need");
    workload_.compacted = std::max(workload_.compacted, compact->revision);
  }
}

void Simulation::start() {
  if (!options_.worlds.empty()) cluster_.enter(options_.worlds.front());
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    queue_.after(random_.below(100) * kMillisecond, [this, i] { cluster_.start(i); });
  }
  for (auto& client : clients_) client->begin();
  holders_.begin();
  watchers_.begin();
  writers_.begin();
  strangers_.begin();
  readers_.begin();
  managed_.begin();
}

void Simulation::run_until(Time time) {
  while (!journal_.violation() && !queue_.empty() && queue_.next_at() <= time) queue_.run_next();
}

void Simulation::set_clients(std::size_t count) {
  workload_.clients_at_work = count;
  while (clients_.size() < count) {
    clients_.push_back(std::make_unique<Client>(workload_, clients_.size() + 1));
    clients_.back()->begin();
  }
}

Time Simulation::first_write_after(Time time) const {
  Time first = kOpen;
  for (const Operation& operation : workload_.history) {
    if (operation.writes() && operation.invoked >= time)
      first = std::min(first, operation.returned);
  }
  return first;
}

/// A leader that has lost its state first applies its whole log again, and answers no write until
/// then. So the bound begins anew whenever a leader that is far behind gets on with old entries.
void Simulation::await_write_after(Time healed_at) {
  constexpr std::uint64_t kFarBehind = 1000;
  const base::Index committed = checks_.ledger().last();
  base::Index replayed;
  waits_since_term_ = highest_term();
  Time deadline = healed_at + options_.write_bound + time_to_copy();
  while (!journal_.violation() && first_write_after(healed_at) == kOpen && now() < deadline) {
    run_until(std::max(now() + kStep, queue_.next_at()));
    const auto leader = cluster_.leader();
    if (!leader) continue;
    const base::Index applied = cluster_.node(*leader).summary().applied;
    if (applied <= replayed || applied + kFarBehind >= committed) continue;
    replayed = applied;
    deadline = std::max(deadline, now() + options_.write_bound);
  }
}

/// How long the slowest link needs for all values, as entries and as a snapshot. Each chunk waits
/// for the answer to the one before.
Time Simulation::time_to_copy() const {
  constexpr std::uint64_t kEntryBytes = 200;
  const auto& ledger = checks_.ledger();
  const std::uint64_t bytes =
      workload_.value_bytes + (ledger.last() - ledger.before()) * kEntryBytes;
  return 2 * options_.slowest.transmission(bytes) +
         bytes / options_.chunk_bytes * options_.slowest.round_trip;
}

void Simulation::plan_worlds() {
  for (std::size_t i = 1; i + 1 < options_.worlds.size(); ++i) {
    queue_.after(options_.fault_time * i / (options_.worlds.size() - 1),
                 [this, i] { cluster_.enter(options_.worlds[i]); });
  }
}

/// The last world begins while nothing is broken. Writes must go on in it, and no link may be
/// flooded.
void Simulation::write_in_the_last_world() {
  constexpr int kWrites = 8;
  cluster_.enter(options_.worlds.back());
  for (int i = 0; i < kWrites && goes_on(); ++i) {
    // A leader takes no answer from a directory that it refuses, and so it goes on probing.
    if (nemesis_.restore_members()) cluster_.network().check_traffic();
    const Time since = now();
    await_write_after(since);
    if (first_write_after(since) != kOpen) continue;
    stands_still("writes stop without a fault, in a world with " +
                 to_string(options_.worlds.back()));
  }
}

base::Term Simulation::highest_term() {
  base::Term highest;
  for (const auto& node : cluster_.nodes())
    if (node->running()) highest = std::max(highest, node->summary().term);
  return highest;
}

/// The known miss "Most disks are very slow, and the majority needs a member whose disk is fast".
bool Simulation::needs_a_fast_disk_among_slow_ones() {
  constexpr Time kVerySlow = 300 * kMillisecond, kTimesFaster = 4;
  std::size_t slow = 0;
  bool is_needed = false, is_one_away = false;
  Time slowest = 0;
  for (const auto& node : cluster_.nodes()) {
    slowest = std::max(slowest, node->disk().fsync);
    slow += node->disk().fsync >= kVerySlow ? 1 : 0;
    is_one_away = is_one_away || node->paused();
  }
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const bool is_fast = cluster_.node(i).disk().fsync * kTimesFaster < slowest;
    is_needed = is_needed || (is_fast && (is_one_away || !nemesis_.majority().holds_without(i)));
  }
  return 2 * slow >= cluster_.size() && is_needed;
}

void Simulation::stands_still(const std::string& what) {
  if (!goes_on()) return;
  const SoundMajority& majority = nemesis_.majority();
  // Under a leader that stays, the disks are no excuse.
  const bool leaders_lose_terms = highest_term().value >= waits_since_term_.value + 2;
  if (!majority.is_lost() && leaders_lose_terms && needs_a_fast_disk_among_slow_ones()) {
    is_excused_ = true;
    return journal_.count(kFastDiskAmongSlow.name);
  }
  if (!majority.is_lost()) return journal_.violation("liveness: " + what + majority.describe());
  is_excused_ = true;
  journal_.count(kMajorityLost.name);
  journal_.line("the cluster has lost its majority");
  if (options_.ending != Ending::kRecovery) return;
  if (auto recovered = succession_.recover(now())) inheritance_ = std::move(recovered);
}

bool Simulation::has_read_after(Time time) const {
  return std::ranges::any_of(workload_.history, [time](const Operation& each) {
    return each.invoked >= time && !each.writes() && each.is_current() && !each.open();
  });
}

/// The members are still those that the faults have left, because a change might hide a standstill.
void Simulation::await_progress() {
  const Time healed_at = now();
  await_write_after(healed_at);
  if (first_write_after(healed_at) == kOpen)
    return stands_still("no write commits within the bound after the last fault");
  journal_.count("simulated milliseconds to a write after the last fault",
                 (now() - healed_at) / kMillisecond);
  const Time end = now() + options_.write_bound;
  while (goes_on() && !has_read_after(healed_at) && now() < end)
    run_until(std::max(now() + kStep, queue_.next_at()));
  if (!has_read_after(healed_at))
    stands_still("no read is answered within the bound after the last fault");
}

/// Not while a loss is unrepaired: the members may have to remember what another one has lost.
void Simulation::mount_volumes_late() {
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    const Node& node = cluster_.node(i);
    if (!node.running() || node.lost_data() || node.lost_state() || cluster_.has_twin(i)) return;
  }
  cluster_.unmount_volumes();
  run_until(now() + options_.late_volumes);
  if (!cluster_.mount_volumes())
    journal_.violation("members with empty directories have founded a cluster");
  if (goes_on()) await_progress();
}

void Simulation::run() {
  start();
  run_until(began_ + options_.calm);
  nemesis_.begin();
  plan_ending();
  plan_worlds();
  run_until(began_ + options_.calm + options_.fault_time);
  if (journal_.violation()) return;
  await_progress();
  nemesis_.heal_what_lasts();
  if (!options_.worlds.empty()) write_in_the_last_world();
  run_until(now() + kSecond / 2);
  if (options_.late_volumes != 0 && goes_on()) mount_volumes_late();
  const Time enough = now() + 60 * kSecond + 20 * options_.write_time();
  while (goes_on() && workload_.history.size() < options_.operations_min && now() < enough) {
    run_until(std::max(now() + kStep, queue_.next_at()));
  }
  finish();
  if (inheritance_ && !journal_.violation()) run_next_generation();
}

std::string Simulation::unsettled() {
  const auto leader = cluster_.leader();
  if (!leader || !cluster_.node(*leader).summary().can_read) return "nobody leads";
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    Node& node = cluster_.node(i);
    const std::string name = "n" + std::to_string(i);
    if (!node.running()) return name + " does not run";
    if (node.summary().quarantined) return name + " is in quarantine";
    if (node.summary().needs_snapshot) return name + " needs a snapshot";
    const auto status = node.status();
    if (status.core.last != checks_.ledger().last()) return name + " has another log";
    if (status.position.applied != checks_.ledger().last()) return name + " is behind";
    if (status.pending_requests > 0) return name + " has requests without an answer";
  }
  return "";
}

void Simulation::finish() {
  workload_.stopping = true;
  waits_since_term_ = highest_term();
  // A member with a new directory fetches the whole log, in the worst case 200 entries a second.
  constexpr Time kEntry = 5 * kMillisecond;
  const auto& ledger = checks_.ledger();
  // Members are taken back one at a time, each with several writes.
  constexpr Time kWrites = 40;
  // The leader grants one claim at a time, after the old directory has been silent for 1.8 s.
  constexpr Time kClaim = 2500 * kMillisecond;
  const auto empty =
      static_cast<Time>(std::ranges::count_if(cluster_.nodes(), [](const auto& node) {
        return node->running() && node->summary().awaits_data;
      }));
  const Time further_claims = options_.claims && empty > 1 ? (empty - 1) * kClaim : 0;
  const Time end = now() + options_.converge_bound + further_claims +
                   kWrites * options_.write_time() + 2 * time_to_copy() +
                   (ledger.last() - ledger.before()) * kEntry;
  bool restored = false;
  Time ask_at = now();
  while (goes_on() && !(restored && unsettled().empty()) && now() < end) {
    if (now() >= ask_at) {
      restored = nemesis_.restore_members();
      ask_at = now() + kAsk;
    }
    run_until(std::max(now() + kStep, queue_.next_at()));
  }
  const std::string why = restored ? unsettled() : "not all nodes are members";
  if (!why.empty()) stands_still("the members do not converge within the bound: " + why);
  if (goes_on() && options_.managed_clients > 0) put_at_each_member();
  if (goes_on()) let_leases_end();
  if (goes_on()) read_everything();
  if (!journal_.violation()) check_history();
}

/// Whatever the faults have left in a pipeline, it must answer all calls, and serve again.
void Simulation::put_at_each_member() {
  constexpr int kTries = 5;
  const auto await_answers = [this] {
    const Time end = now() + 2 * options_.managed_timeout + options_.write_bound;
    while (!journal_.violation() && !managed_.idle() && now() < end)
      run_until(std::max(now() + kStep, queue_.next_at()));
    if (!managed_.idle()) journal_.violation("liveness: a managed call gets no answer");
  };
  await_answers();
  for (std::size_t node = 0; node < cluster_.size(); ++node) {
    for (int tries = 0; !journal_.violation() && (tries == 0 || !managed_.has_put()); ++tries) {
      if (tries == kTries)
        return journal_.violation("liveness: node " + std::to_string(node) + " serves no put");
      // A process may still end because of a fault that is healed.
      if (tries > 0) run_until(now() + kSecond / 2);
      managed_.put_at(node);
      await_answers();
    }
  }
}

/// No client renews its leases any more, so all of them must expire.
void Simulation::let_leases_end() {
  const Time end = now() + kLongestLease + options_.write_bound;
  while (!journal_.violation() && !checks_.ledger().model().leases.empty() && now() < end) {
    run_until(std::max(now() + kStep, queue_.next_at()));
  }
  if (!journal_.violation() && !checks_.ledger().model().leases.empty()) {
    journal_.violation("a lease that nobody renews does not expire");
  }
}

void Simulation::read_everything() {
  std::set<std::string> keys;
  for (const Operation& operation : workload_.history) {
    const bool one = operation.verb != Verb::kRange && operation.verb != Verb::kPastRange &&
                     operation.verb != Verb::kCompact;
    if (one) keys.insert(operation.key);
  }
  // Keys are read in parts, since the size of a reply is limited.
  std::vector<std::string> part;
  for (const std::string& key : keys) {
    part.push_back(key);
    if (part.size() < kKeysARead && key != *keys.rbegin()) continue;
    read_part(std::exchange(part, {}));
    if (journal_.violation()) return;
  }
}

void Simulation::read_part(const std::vector<std::string>& keys) {
  Client reader(workload_, 0);
  bool done = false;
  reader.read_everything(keys, [&done] { done = true; });
  const Time end = now() + options_.write_bound;
  while (!journal_.violation() && !done && now() < end) {
    run_until(std::max(now() + kStep, queue_.next_at()));
  }
  if (!done) journal_.violation("liveness: the last read is not answered within the bound");
  // `reader` must live until its last event has happened.
  const Time rest =
      now() + std::max(kSecond, options_.client_timeout.high + options_.back_off.high);
  while (!journal_.violation() && now() < rest)
    run_until(std::max(now() + kStep, queue_.next_at()));
}

void Simulation::check_history() {
  const std::size_t size = workload_.history.size();
  Resolved resolved(size);
  std::vector<bool> happened(size, true);
  for (std::size_t i = 0; i < size; ++i) {
    const Operation& operation = workload_.history[i];
    if (!operation.open()) continue;
    journal_.count("operation left open");
    const Judgement* run = checks_.ledger().run_of(workload_.writes[i]);
    happened[i] = operation.writes() && run != nullptr;
    if (happened[i] && run->wrote) resolved[i] = run->reply.result.revision;
  }
  if (size < 20 && !is_excused_)
    journal_.violation("fewer than 20 operations: such a short history shows nothing");
  if (auto wrong = check_revisions(workload_.history, resolved)) {
    journal_.violation("not linearizable by revisions: " + *wrong);
  }
  check_each_key(happened);
}

void Simulation::check_each_key(const std::vector<bool>& happened) {
  for (const auto& [key, places] : places_of_keys(workload_.history)) {
    const Linearizable verdict = check_register(calls_on(workload_.history, key, happened, places));
    if (verdict == Linearizable::kYes) continue;
    journal_.violation("key " + key +
                       (verdict == Linearizable::kNo ? " is not linearizable by values"
                                                     : ": linearizability is undecided"));
  }
}

}  // namespace sim

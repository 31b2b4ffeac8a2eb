#include "sim/faults/succession.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/check.h"
#include "server/replica/cluster_id.h"
#include "storage/directory/data_directory.h"
#include "storage/snapshot/snapshot_file.h"

namespace sim {
namespace {

/// Chunks of the snapshot file are so small that it has several.
constexpr std::size_t kChunkBytes = 2000;

template <class T>
T sound(base::Result<T> result) {
  CHECK(result.is_ok(), result.status().to_string());
  return std::move(result).value();
}

std::uint64_t wall_ms_at(Time now) {
  return kWallAtStartMs + now / kMillisecond;
}

/// Changes the model as kv::next_generation() changes a position.
void go_on_at(const kv::Position& position, kv::Model& model) {
  model.revision = model.compacted = position.revision;
  model.compacted_time = position.compacted_time;
}

std::string save(kv::StateSnapshot frozen, const storage::Identity& identity) {
  storage::SnapshotFileSource source(std::move(frozen), identity.cluster, identity.member, 1,
                                     kChunkBytes);
  std::string bytes;
  for (;;) {
    const auto part = sound(source.next());
    bytes += part.data;
    if (part.done) return bytes;
  }
}

storage::SnapshotFile open_file(const std::string& bytes) {
  return sound(storage::SnapshotFile::open(
      "a file in memory",
      [&bytes, at = std::size_t{0}](char* to,
                                    std::size_t size) mutable -> base::Result<std::size_t> {
        const std::size_t n = bytes.copy(to, size, at);
        at += n;
        return n;
      }));
}

}  // namespace

// ---- One survivor ----

std::optional<Inheritance> Succession::recover(Time now) {
  const std::size_t first = random_.below(cluster_.size());
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    if (auto inheritance = recover_from((first + i) % cluster_.size(), now)) return inheritance;
  }
  return std::nullopt;
}

std::optional<Inheritance> Succession::recover_from(std::size_t number, Time now) {
  const Directory old = cluster_.node(number).directory_after_crash(random_);
  const auto log = sound(storage::MemoryLog::open(old.log, random_.next()));
  auto machine =
      kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(old.state), limits_);
  if (!machine) return std::nullopt;  // `holdfast recover` would refuse; another survivor is tried
  const kv::Position stood = machine.value()->position();
  const raft::Recovered recovered = sound(storage::reconcile(*log, stood, {}));
  const auto survivor = server::find_survivor(log->identity(), stood, recovered);
  if (!survivor) {
    journal_.count("recovery refused");
    return std::nullopt;
  }
  if (is_left_behind(stood.applied)) return std::nullopt;
  check_kept(number, recovered);

  const auto state = std::make_shared<storage::MemoryStateDisk>();
  {
    storage::MemoryEngine engine(state);
    auto rows = sound(server::copy_rows(*machine.value(), sound(engine.begin_install())));
    CHECK(engine.install(std::move(rows)).is_ok());
  }
  const kv::Position applied =
      sound(server::apply_log(recovered, std::make_unique<storage::MemoryEngine>(state), limits_));
  storage::Identity identity = log->identity();
  identity.incarnation = base::Incarnation(random_.next() | 1);
  Inheritance inheritance;
  inheritance.position = server::begin_alone(survivor.value(), applied, identity.incarnation,
                                             applied.generation + 1, wall_ms_at(now));
  inheritance.directories.resize(cluster_.size());
  inheritance.directories[number] = begin(identity, state, inheritance.position);
  inheritance.model = checks_.ledger().model_after(stood.applied, recovered.entries);
  go_on_at(inheritance.position, inheritance.model);
  check_state(inheritance.directories[number], inheritance.model);
  fill_up(inheritance, survivor.value());
  const base::Index last = checks_.ledger().last();
  if (survivor->last < last)
    journal_.count("committed entries lost with a quorum", last - survivor->last);
  if (survivor->last > last) journal_.count("uncommitted entries kept by a survivor");
  journal_.count("recovered by one survivor");
  return inheritance;
}

/// Whether a member with this state was left behind in an older generation. An operator knows that,
/// and takes a member of the newest one.
bool Succession::is_left_behind(base::Index applied) {
  if (kv::generation_of(applied) >= kv::generation_of(checks_.ledger().before())) return false;
  journal_.count("a member of an older generation was not taken");
  return true;
}

void Succession::fill_up(Inheritance& inheritance, const server::Survivor& survivor) {
  // One old process alone must not be a majority of its generation, or it would go on serving
  // ("After a `recover`, an old member is fenced only if" in docs/limits.md).
  const bool harmless =
      survivor.configuration.voters.size() > 1 && !survivor.configuration.unbound();
  for (std::size_t i = 0; i < cluster_.size(); ++i) {
    if (inheritance.directories[i].log != nullptr) continue;
    const Node& node = cluster_.node(i);
    // An old directory must hold entries to be left behind. An empty one belongs to no generation
    // yet, so the new members would hear it. The harness cannot tell whether a damaged one still
    // does.
    const bool holds_entries = checks_.committed_and_synced(i) > checks_.ledger().before();
    const bool whole = node.running() && !node.lost_data() && !node.lost_state();
    if (harmless && whole && holds_entries && !inheritance.left_behind && random_.chance(2)) {
      const Directory old = node.directory_after_crash(random_);
      // The survivor may know of more voters, because a leader sends entries before it syncs them.
      if (!takes_itself_for_the_only_voter(old, limits_)) {
        inheritance.left_behind = i;
        inheritance.directories[i] = old;
        continue;
      }
    }
    // A new machine has the same member id as before, or a new one.
    const base::MemberId id = random_.chance(2) ? node.id() : next_id_after(node.id());
    inheritance.directories[i] = {
        std::make_shared<storage::MemoryLogDisk>(storage::Identity{
            survivor.identity.cluster, id, base::Incarnation(random_.next() | 1)}),
        std::make_shared<storage::MemoryStateDisk>()};
  }
}

void Succession::check_kept(std::size_t survivor, const raft::Recovered& log) {
  if (checks_.lost_data(survivor)) return;
  const base::Index kept = checks_.committed_and_synced(survivor);
  // The survivor synced no entry of this generation, so it cannot have lost one.
  if (kept <= checks_.ledger().before()) return;
  const base::Index last = log.marker.index + log.metas.size();
  const bool whole = kept < log.first() || (kept <= last && log.metas[kept - log.first()].hash ==
                                                                checks_.ledger().hash_at(kept));
  if (whole) return;
  journal_.violation("recovery: node " + std::to_string(survivor) + " had synced up to index " +
                     std::to_string(kept.value) + " of what is committed, and goes on without it");
}

// ---- A snapshot file ----

std::optional<Inheritance> Succession::save_and_restore(Time now) {
  std::optional<kv::StateSnapshot> frozen;
  storage::Identity of;
  const std::size_t first = random_.below(cluster_.size());
  for (std::size_t i = 0; i < cluster_.size() && !frozen; ++i) {
    Node& node = cluster_.node((first + i) % cluster_.size());
    frozen = node.freeze();
    of = node.identity();
    if (frozen && is_left_behind(frozen->position.applied)) frozen.reset();
  }
  if (!frozen) return std::nullopt;
  saved_model_ = checks_.ledger().model_after(frozen->position.applied, {});
  saved_ = save(*std::move(frozen), of);
  return restore(now);
}

Inheritance Succession::restore(Time now) {
  storage::SnapshotFile file = open_file(saved_);
  const kv::Position from = file.header().position;
  const base::ClusterId cluster(file.header().cluster.value + 1);
  const auto state = std::make_shared<storage::MemoryStateDisk>();
  storage::MemoryEngine engine(state);
  auto rows = sound(storage::load_snapshot_file(file, sound(engine.begin_install())));
  CHECK(engine.install(std::move(rows)).is_ok());

  raft::Configuration members;
  for (const auto& node : cluster_.nodes())
    members.voters.push_back({next_id_after(node->id()), {}});
  std::ranges::sort(members.voters, {}, &raft::Member::id);
  members = server::with_new_id(std::move(members), from.cluster_version, random_.next());
  Inheritance inheritance{
      kv::next_generation(from, cluster, raft::encode(members), 0, wall_ms_at(now)),
      *saved_model_,
      {},
      {}};
  for (const auto& node : cluster_.nodes()) {
    const storage::Identity identity{cluster, next_id_after(node->id()),
                                     base::Incarnation(random_.next() | 1)};
    inheritance.directories.push_back(
        inheritance.directories.empty()
            ? begin(identity, state, inheritance.position)
            : Directory{std::make_shared<storage::MemoryLogDisk>(identity),
                        std::make_shared<storage::MemoryStateDisk>()});
  }
  go_on_at(inheritance.position, inheritance.model);
  check_state(inheritance.directories[0], inheritance.model);
  journal_.count("restored from a snapshot file");
  return inheritance;
}

// ---- For recovery and restore ----

Directory Succession::begin(const storage::Identity& identity,
                            std::shared_ptr<storage::MemoryStateDisk> state,
                            const kv::Position& position) {
  storage::MemoryEngine engine(state);
  CHECK(kv::write_position(engine, position).is_ok());
  const auto disk = std::make_shared<storage::MemoryLogDisk>(identity);
  const auto log = sound(storage::MemoryLog::open(disk, random_.next()));
  CHECK(storage::begin_log_after(*log, position).is_ok());
  return {disk, std::move(state)};
}

void Succession::check_state(const Directory& directory, kv::Model& model) {
  const auto machine = sound(kv::StateMachine::open(std::make_unique<storage::MemoryEngine>(
      std::make_shared<storage::MemoryStateDisk>(*directory.state))));
  kv::RangeOperation range{{"", std::string(kv::kToTheEnd)}};
  for (bool more = true; more;) {
    kv::Transaction transaction;
    transaction.then = {range};
    const auto held = std::get<kv::RangeResult>(sound(machine->read(transaction)).results.at(0));
    const auto meant = std::get<kv::RangeResult>(model.read(transaction).result.results.at(0));
    if (held != meant) return journal_.violation("the next generation begins with other keys");
    more = held.more;
    if (more) range.range.begin = held.items.back().key + '\0';
  }
  if (machine->sessions() != model.sessions.size()) {
    journal_.violation("the next generation begins with other sessions");
  }
}

}  // namespace sim

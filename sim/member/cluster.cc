#include "sim/member/cluster.h"

#include <algorithm>

#include "server/replica/cluster_id.h"

namespace sim {
namespace {

constexpr Time kClaimEvery = 300 * kMillisecond;
constexpr Range kSupervisor{20 * kMillisecond, 300 * kMillisecond};

}  // namespace

Cluster::Cluster(EventQueue& queue, Journal& journal, Checks& checks, const Options& options,
                 std::uint64_t seed)
    : queue_(queue),
      journal_(journal),
      checks_(checks),
      options_(options),
      random_(seed),
      network_(queue, journal, options, random_.next(),
               {.deliver = [this](std::size_t to,
                                  raft::Message message) { deliver(to, std::move(message)); },
                .deliver_rows =
                    [this](std::size_t to, std::size_t from, const std::string& rows) {
                      node(to).receive_rows(node(from).id(), rows);
                    },
                .link_up = [this](std::size_t at, std::size_t peer) { link_up(at, peer); },
                .link_down = [this](std::size_t at,
                                    std::size_t peer) { node(at).link_down(node(peer).id()); },
                .number_of = [](base::MemberId id) { return number_of(id); }}) {
  raft::Configuration configuration;
  for (std::size_t i = 0; i < options.nodes; ++i) {
    configuration.voters.push_back({first_id_of(i), {}});
  }
  configuration =
      server::with_new_id(std::move(configuration),
                          options.upgrades ? options.old_program : kv::kMaxClusterVersion, seed);
  for (std::size_t i = 0; i < options.nodes; ++i)
    nodes_.push_back(make_node(i, configuration, checks_));
  if (options.claims) claim_places();
}

std::unique_ptr<Node> Cluster::make_node(std::size_t number,
                                         const raft::Configuration& configuration, Checks& checks) {
  NodeSurroundings surroundings;
  surroundings.queue = &queue_;
  surroundings.journal = &journal_;
  surroundings.checks = &checks;
  if (!nodes_.empty()) surroundings.of_token = node(0).identity().cluster;
  surroundings.network = &network_;
  surroundings.pipeline_of = [this](base::MemberId id) {
    Node& there = node(number_of(id));
    return there.id() == id ? there.pipeline() : nullptr;
  };
  surroundings.send = [this](raft::Message message) { network_.send(std::move(message)); };
  surroundings.send_rows = [this, number](base::MemberId to, const std::string& rows) {
    network_.send_rows(number, number_of(to), rows);
  };
  surroundings.lanes = [this, number] {
    std::vector<raft::BulkLane> lanes;
    for (std::size_t peer = 0; peer < nodes_.size(); ++peer) {
      raft::BulkLane lane = network_.bulk_lane(number, peer);
      lane.peer = node(peer).id();
      if (node(peer).paused()) lane.sending = lane.receiving = false;
      if (lane.in_flight || lane.receiving) lanes.push_back(lane);
    }
    return lanes;
  };
  surroundings.refusing = [this](base::MemberId id) {
    std::vector<base::MemberId> refusing;
    for (const auto& each : nodes_) {
      if (each->id() != id && each->refuses(id)) refusing.push_back(each->id());
    }
    return refusing;
  };
  surroundings.noted = [this](std::size_t noted, std::string_view what) {
    if (noted_) noted_(noted, what);
  };
  surroundings.ended = [this](std::size_t other) { ended(other); };
  return std::make_unique<Node>(number, options_, configuration, random_.next(),
                                std::move(surroundings));
}

/// Each claim goes to everybody who believes that he leads.
void Cluster::claim_places() {
  queue_.after(kClaimEvery, [this] { claim_places(); });
  for (const auto& claimant : nodes_) {
    if (!claimant->running() || claimant->paused() || !claimant->summary().awaits_data) continue;
    for (const auto& asked : nodes_)
      if (asked->leads()) asked->claim(claimant->id(), claimant->incarnation());
  }
}

void Cluster::link_up(std::size_t at, std::size_t peer) {
  if (const auto generation = node(peer).generation(); generation && options_.handshakes)
    node(at).hear_generation(node(peer).id(), *generation);
  node(at).link_up(node(peer).id());
}

bool Cluster::has_twin(std::size_t number) const {
  return std::ranges::any_of(displaced_, [number](const auto& each) {
    return each.first == number && each.second->running();
  });
}

void Cluster::deliver(std::size_t to, raft::Message message) {
  for (const auto& [number, displaced] : displaced_) {
    if (number == to && displaced->running() && may_copy()) displaced->receive(message);
  }
  node(to).receive(std::move(message));
}

/// A real network gives each message to one process. Here a displaced process gets a copy, and both
/// answer. A leader that has bound neither directory yet replies to each of these answers. So
/// without a bound the messages would double with each round trip.
bool Cluster::may_copy() {
  constexpr Time kSpan = 10 * kMillisecond;
  constexpr std::uint32_t kMostCopies = 100;
  const Time span = queue_.now() / kSpan;
  if (std::exchange(copied_span_, span) != span) copies_ = 0;
  return ++copies_ <= kMostCopies;
}

Node& Cluster::displace(std::size_t number, base::Incarnation incarnation, Time down) {
  const base::MemberId id = nodes_[number]->id();
  nodes_[number]->displace();
  std::unique_ptr<Node> next = make_node(number, raft::Configuration(), checks_);
  displaced_.emplace_back(number, std::exchange(nodes_[number], std::move(next)));
  nodes_[number]->replace_disks(incarnation, id);
  nodes_[number]->succeed(*displaced_.back().second);
  nodes_[number]->disk().fsync = displaced_.back().second->disk().fsync;
  restart_after(number, down);
  return *displaced_.back().second;
}

void Cluster::unmount_volumes() {
  raft::Configuration first;
  for (std::size_t i = 0; i < size() && options_.mistakes.found_when_empty; ++i)
    first.voters.push_back({first_id_of(i), {}});
  checks_of_unmounted_.emplace(journal_, size());
  for (std::size_t i = 0; i < size(); ++i) {
    unmounted_.push_back(make_node(i, first, *checks_of_unmounted_));
    if (node(i).id() != first_id_of(i))
      unmounted_.back()->replace_disks(base::Incarnation(random_.next() | 1), node(i).id());
  }
  exchange_nodes();
  journal_.count("all started on empty directories");
}

bool Cluster::mount_volumes() {
  const bool stayed_empty = std::ranges::none_of(
      nodes_, [](const auto& each) { return each->running() && each->summary().last; });
  exchange_nodes();
  return stayed_empty;
}

void Cluster::exchange_nodes() {
  for (std::size_t i = 0; i < size(); ++i) {
    crash(i, Crash::kKill, kSupervisor.draw(random_));
    std::swap(nodes_[i], unmounted_[i]);
  }
}

void Cluster::end_displaced(const std::function<bool(std::size_t number, const Node& node)>& ends) {
  for (const auto& [number, node] : displaced_) {
    if (node->running() && ends(number, *node)) node->crash(Crash::kKill);
  }
}

std::optional<std::size_t> Cluster::leader() const {
  std::optional<std::size_t> leader;
  base::Term term;
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    if (!nodes_[i]->leads()) continue;
    const base::Term other = nodes_[i]->summary().term;
    if (leader && other < term) continue;
    leader = i;
    term = other;
  }
  return leader;
}

void Cluster::enter(const World& world) {
  journal_.line("the world has " + to_string(world));
  journal_.count("world entered");
  for (std::size_t i = 0; i < nodes_.size(); ++i) node(i).disk().fsync = world[i].fsync;
  network_.enter(world);
}

void Cluster::start(std::size_t number) {
  if (node(number).running()) return;
  node(number).start();
  if (node(number).running()) network_.start(number);
}

void Cluster::crash(std::size_t number, Crash how, Time down) {
  if (node(number).running()) {
    node(number).crash(how);
    network_.stop(number, how == Crash::kPowerCut);
  }
  restart_after(number, down);
}

void Cluster::ended(std::size_t number) {
  network_.stop(number, false);
  restart_after(number, kSupervisor.draw(random_));
}

void Cluster::restart_after(std::size_t number, Time down) {
  queue_.after(down, [this, number] { start(number); });
}

void Cluster::heal(std::size_t number) {
  Node& healed = node(number);
  healed.disk().sync_delay = options_.sync_delay;
  healed.disk().hangs = false;
  healed.disk().hangs_at_truncations = false;
  healed.disk().full = false;
  healed.set_clock_rate(0);
  healed.set_free_bytes(UINT64_MAX);
  healed.fail_state_disk(false);
  healed.engine().delay = options_.apply_delay;
  healed.engine().request_cost = options_.request_cost;
  healed.engine().install_delay = options_.install_delay;
  healed.engine().hangs = healed.engine().works_meanwhile = false;
  healed.engine().state_sync = 0;
  healed.wake();
  healed.resume();
}

void Cluster::heal() {
  network_.heal();
  for (std::size_t i = 0; i < nodes_.size(); ++i) {
    start(i);
    heal(i);
    node(i).set_clock_right();
  }
}

client::Answers Cluster::ask_members() const {
  client::Answers answers;
  for (const auto& each : nodes_) answers.emplace(member_name(each->id()), each->member_status());
  return answers;
}

}  // namespace sim

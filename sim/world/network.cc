#include "sim/world/network.h"

#include <algorithm>
#include <utility>

namespace sim {
namespace {

constexpr Range kReconnect{2 * kMillisecond, 60 * kMillisecond};
constexpr std::size_t kPacketBytes = 1400;
constexpr Time kRetransmit = 200 * kMillisecond;
constexpr Time kRetransmitMost = 120 * kSecond;  // as in Linux
/// A connection is given up if nothing was answered on it for so long (as in net/peer/link.h).
constexpr Time kGivenUp = 2 * kSecond;
/// A receiver tells the progress of a message that takes longer than this to come in.
constexpr Time kLarge = 100 * kMillisecond;
constexpr Range kStraggle{1 * kMillisecond, 300 * kMillisecond};

}  // namespace

Network::Network(EventQueue& queue, Journal& journal, const Options& options, std::uint64_t seed,
                 NetworkPorts ports)
    : queue_(queue),
      journal_(journal),
      random_(seed),
      nodes_(options.nodes),
      ports_(std::move(ports)),
      calm_delay_(options.link_delay),
      delay_{options.link_delay, options.link_delay},
      running_(options.nodes),
      pairs_(options.nodes * options.nodes),
      links_(options.nodes * options.nodes) {}

// ---- Messages ----

void Network::send(raft::Message message) {
  const Ends ends{ports_.number_of(message.from), ports_.number_of(message.to)};
  if (!pair(ends.from, ends.to).up) return;
  if (loss_one_in_ > 0 && random_.chance(loss_one_in_)) return journal_.count("message lost");
  Link& on = link(ends.from, ends.to);
  if (!on.cut) return transmit(ends, std::move(message));
  if (on.holds && on.held.size() < kHeldMessages) {
    on.held.push_back(std::move(message));
  } else {
    journal_.count("message lost in a cut");
  }
}

void Network::send_rows(std::size_t from, std::size_t to, std::string rows) {
  const Ends ends{from, to};
  if (!pair(from, to).up || link(from, to).cut) return;
  if (loss_one_in_ > 0 && random_.chance(loss_one_in_)) return;
  const std::size_t bytes = rows.size();
  if (swallowed(ends, raft::Lane::kLiveness, bytes)) return;
  put_on_the_wire(
      ends, raft::Lane::kLiveness, bytes,
      [this, ends, sent = stream_of(ends, raft::Lane::kLiveness), rows = std::move(rows)] {
        const bool whole = stream_of(ends, raft::Lane::kLiveness) == sent;
        if (!whole || link(ends.from, ends.to).cut || !running_[ends.to]) return;
        ports_.deliver_rows(ends.to, ends.from, rows);
      });
}

bool Network::carry(std::size_t from, std::size_t to, std::size_t bytes, Delivery arrived,
                    Delivery lost) {
  if (!pair(from, to).up) return false;
  const Link& on = link(from, to);
  if ((loss_one_in_ > 0 && random_.chance(loss_one_in_)) || on.corrupts ||
      (on.drops_large && bytes > kPacketBytes)) {
    arrived = lost;
  }
  const Time delay = on.speeds.round_trip / 2 + on.speeds.transmission(bytes) + on.more_delay +
                     delay_[static_cast<std::size_t>(raft::Lane::kBulk)].draw(random_);
  queue_.after(delay, [=, this] { land({from, to}, arrived, lost); });
  return true;
}

void Network::land(Ends ends, Delivery arrived, Delivery lost) {
  const Link& on = link(ends.from, ends.to);
  if (!on.cut) return arrived();
  if (!on.holds) return lost();
  queue_.after(kReconnect.draw(random_), [=, this] { land(ends, arrived, lost); });
}

/// Delivers after the delay of the link. If a lost packet holds up the lane, this waits behind it.
void Network::put_on_the_wire(Ends ends, raft::Lane lane, std::size_t bytes, Delivery delivery) {
  Link& on = link(ends.from, ends.to);
  const auto number = static_cast<std::size_t>(lane);
  if (on.loss_percent > 0 && !on.stalls[number] && !arrives(on)) stall(ends, lane);
  if (!on.stalls[number]) {
    queue_.at(arrival(ends, lane, bytes), std::move(delivery));
    return;
  }
  const bool later = !on.stalled[number].empty();
  on.stalled[number].emplace_back(bytes, std::move(delivery));
  const bool sees_the_gap = later && arrives(on), again = later && arrives(on);
  if (sees_the_gap && again) recover(ends, lane);
}

void Network::stall(Ends ends, raft::Lane lane) {
  Link& on = link(ends.from, ends.to);
  const auto number = static_cast<std::size_t>(lane);
  on.stalls[number] = true;
  Time waits = kRetransmit;
  for (Time next = 2 * kRetransmit; !arrives(on); next = std::min(2 * next, kRetransmitMost))
    waits += next;
  queue_.after(waits, [this, ends, lane, stall = ++on.stall[number]] {
    const Link& now = link(ends.from, ends.to);
    if (now.stall[static_cast<std::size_t>(lane)] == stall) recover(ends, lane);
  });
}

void Network::recover(Ends ends, raft::Lane lane) {
  Link& on = link(ends.from, ends.to);
  const auto number = static_cast<std::size_t>(lane);
  on.stalls[number] = false;
  ++on.stall[number];
  for (auto& [bytes, delivery] : std::exchange(on.stalled[number], {}))
    queue_.at(arrival(ends, lane, bytes), std::move(delivery));
}

/// Whether a fault of the link destroys this message.
bool Network::swallowed(Ends ends, raft::Lane lane, std::size_t bytes) {
  Link& on = link(ends.from, ends.to);
  Time& deaf_until = on.deaf_until[static_cast<std::size_t>(lane)];
  if (on.drops_large && bytes > kPacketBytes && deaf_until <= queue_.now()) {
    deaf_until = queue_.now() + kGivenUp;
  }
  if (on.drops_large && deaf_until > queue_.now()) {
    journal_.count("message lost behind a large one");
    return true;
  }
  if (!on.corrupts) return false;
  journal_.count("message corrupted");
  // Not at once, because the sender is within a turn of its own.
  if (random_.chance(2)) queue_.after(0, [this, ends] { reset(ends.from, ends.to); });
  return true;
}

Time Network::arrival(Ends ends, raft::Lane lane, std::size_t bytes) {
  Link& on = link(ends.from, ends.to);
  const auto number = static_cast<std::size_t>(lane);
  Time& last = on.last_delivery[number];
  const bool moves = lane == raft::Lane::kBulk && on.bytes_per_second > 0;
  // Messages queue up before a narrow link. That alone costs no connection, since bytes move.
  Time& busy_until = on.busy_until[number];
  busy_until = std::max(busy_until, queue_.now()) + on.speeds.transmission(bytes);
  const Time without_faults = busy_until + on.speeds.round_trip / 2;
  if (last > without_faults + kGivenUp && !moves) {
    journal_.count("connection given up");
    ++on.stream[number];
    last = queue_.now() + kReconnect.high;
  }
  last = std::max(last, without_faults + delay_[number].draw(random_) + on.more_delay);
  if (on.bytes_per_second > 0) last += bytes * kSecond / on.bytes_per_second;
  if (moves && bytes * kSecond / on.bytes_per_second > kLarge) on.last_large = last;
  if (lane == raft::Lane::kBulk && on.speeds.transmission(bytes) > kLarge) on.last_large = last;
  return last;
}

raft::BulkLane Network::bulk_lane(std::size_t node, std::size_t peer) {
  constexpr auto kBulk = static_cast<std::size_t>(raft::Lane::kBulk);
  const Link &out = link(node, peer), &in = link(peer, node);
  const Time now = queue_.now();
  raft::BulkLane lane;
  if (!pair(node, peer).up || !running_[peer] || out.cut || in.cut) return lane;
  const auto moves = [&](const Link& on) {
    const bool narrow = on.bytes_per_second > 0 || on.speeds.bytes_per_second > 0;
    return narrow && now < on.last_large && !on.stalls[kBulk];
  };
  const Time one_way = out.speeds.round_trip / 2;
  const Time last = out.last_delivery[kBulk], receipt = delay_[kBulk].low + in.more_delay + one_way;
  const Time given_up = std::max(now, out.busy_until[kBulk]) + one_way + kGivenUp;
  lane.in_flight = now < last + receipt && (out.bytes_per_second > 0 || last <= given_up);
  lane.chunk_in_flight = lane.in_flight && now < out.last_chunk + receipt;
  lane.sending = moves(out);
  lane.receiving = moves(in);
  return lane;
}

void Network::count_traffic(Ends ends, const raft::Message& message) {
  if (link(ends.to, ends.from).sender != message.to) return;
  Traffic& traffic = link(ends.from, ends.to).traffic;
  traffic.add(message);
  if (!traffic.flooded()) return;
  journal_.violation(
      "the link from node " + std::to_string(ends.from) + " to node " + std::to_string(ends.to) +
      " is flooded: " + std::to_string(traffic.repeated()) +
      " bytes were sent again for a payload of " + std::to_string(traffic.payload()));
}

void Network::transmit(Ends ends, raft::Message message) {
  link(ends.from, ends.to).sender = message.from;
  if (checks_traffic_) count_traffic(ends, message);
  const std::size_t bytes = raft::size_bytes(message);
  const raft::Lane lane = raft::lane_of(message);
  if (swallowed(ends, lane, bytes)) return;
  // A real link to a member that is gone would be down. So on a narrow or long link, the leader's
  // probes for it must not stand in the way of the member that runs on its node now.
  const raft::MemberId there = link(ends.to, ends.from).sender;
  if (there && there != message.to && link(ends.from, ends.to).speeds.round_trip > 0)
    return straggle(ends, message);
  const bool chunk = std::holds_alternative<raft::InstallSnapshot>(message.body);
  put_on_the_wire(
      ends, lane, bytes,
      [this, ends, sent = stream_of(ends, lane), message = std::move(message)]() mutable {
        arrive(ends, sent, std::move(message));
      });
  Link& on = link(ends.from, ends.to);
  if (chunk) on.last_chunk = on.last_delivery[static_cast<std::size_t>(lane)];
}

void Network::arrive(Ends ends, std::uint64_t stream, raft::Message message) {
  if (stream_of(ends, raft::lane_of(message)) != stream) return straggle(ends, message);
  Link& on = link(ends.from, ends.to);
  if (on.cut) {
    if (on.holds && on.held.size() < kHeldMessages) on.held.push_back(std::move(message));
    return;
  }
  if (running_[ends.to]) ports_.deliver(ends.to, std::move(message));
}

/// A message was on its way when its connection broke. It is lost, or it arrives late, at the
/// process that runs then. Perhaps it was also sent again, and arrives twice.
void Network::straggle(Ends ends, const raft::Message& message) {
  if (random_.chance(2)) return journal_.count("message lost in a reset");
  const std::uint64_t copies = random_.chance(4) ? 2 : 1;
  if (copies == 2) journal_.count("message duplicated");
  journal_.count("message overtaken");
  for (std::uint64_t i = 0; i < copies; ++i) {
    queue_.after(kStraggle.draw(random_), [this, ends, message] {
      if (running_[ends.to] && !link(ends.from, ends.to).cut) ports_.deliver(ends.to, message);
    });
  }
}

// ---- Connections ----

void Network::enter(const World& world) {
  for (std::size_t from = 0; from < nodes_; ++from) {
    for (std::size_t to = 0; to < nodes_; ++to)
      link(from, to).speeds = slower(world[from], world[to]);
  }
}

void Network::start(std::size_t node) {
  running_[node] = true;
  for (std::size_t peer = 0; peer < nodes_; ++peer) {
    if (peer == node) continue;
    // A peer that was not told that the old process ended learns it from the new one's attempt to
    // connect.
    disconnect(node, peer, false, running_[peer]);
    if (running_[peer]) connect_later(node, peer);
  }
}

void Network::stop(std::size_t node, bool silent) {
  running_[node] = false;
  for (std::size_t peer = 0; peer < nodes_; ++peer) {
    if (peer == node || silent) continue;
    const bool heard = !link(node, peer).cut;
    if (heard) disconnect(node, peer, false, running_[peer]);
  }
}

void Network::reset(std::size_t a, std::size_t b) {
  disconnect(a, b, running_[a], running_[b]);
  connect_later(a, b);
}

void Network::disconnect(std::size_t a, std::size_t b, bool tell_a, bool tell_b) {
  Pair& between = pair(a, b);
  if (!between.up) return;
  between.up = false;
  ++between.connection;
  for (Link* on : {&link(a, b), &link(b, a)}) {
    on->held.clear();
    if (on->speeds.bytes_per_second == 0) continue;
    // The next connection does not wait behind what this one had queued.
    on->busy_until = on->last_delivery = {};
    on->last_chunk = on->last_large = 0;
  }
  if (tell_a) ports_.link_down(a, b);
  if (tell_b) ports_.link_down(b, a);
}

void Network::connect_later(std::size_t a, std::size_t b) {
  const Time handshakes = 3 * link(a, b).speeds.round_trip;  // TCP, TLS and the greeting
  queue_.after(kReconnect.draw(random_) + handshakes, [this, a, b] {
    Pair& between = pair(a, b);
    if (between.up || !running_[a] || !running_[b]) return;
    if (link(a, b).cut || link(b, a).cut) return connect_later(a, b);
    between.up = true;
    ports_.link_up(a, b);
    ports_.link_up(b, a);
  });
}

// ---- Faults ----

void Network::cut(std::size_t from, std::size_t to, bool holds) {
  link(from, to).cut = true;
  link(from, to).holds = holds;
}

void Network::mend(std::size_t from, std::size_t to) {
  Link& on = link(from, to);
  if (!std::exchange(on.cut, false)) return;
  std::vector<raft::Message> held = std::exchange(on.held, {});
  if (!pair(from, to).up) return;
  journal_.count("message held in a cut", held.size());
  for (auto& message : held) transmit({from, to}, std::move(message));
}

void Network::heal(std::size_t from, std::size_t to) {
  Link& on = link(from, to);
  on.more_delay = 0;
  on.loss_percent = 0;
  on.bytes_per_second = 0;
  on.drops_large = false;
  on.corrupts = false;
  for (const raft::Lane lane : {raft::Lane::kLiveness, raft::Lane::kBulk})
    recover({from, to}, lane);
  mend(from, to);
}

void Network::heal() {
  loss_one_in_ = 0;
  set_delay(calm_delay_);
  for (std::size_t from = 0; from < nodes_; ++from) {
    for (std::size_t to = 0; to < nodes_; ++to) heal(from, to);
  }
}

}  // namespace sim

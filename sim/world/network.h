// The simulated links between members. As in the server, two members have a connection for short
// urgent messages (the liveness lane) and one for entries and snapshots (the bulk lane). Each
// delivers in order while it stands, as TCP does. Part of a Cluster (cluster.h). Runs on the thread
// of the simulation.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <map>
#include <vector>

#include "base/random.h"
#include "raft/message.h"
#include "sim/world/event_queue.h"
#include "sim/world/journal.h"
#include "sim/world/options.h"
#include "sim/world/traffic.h"

namespace sim {

/// How the network tells nodes what arrives and which links are up. Nodes are numbered from 0.
struct NetworkPorts {
  std::function<void(std::size_t to, raft::Message message)> deliver;
  std::function<void(std::size_t to, std::size_t from, const std::string& rows)> deliver_rows;
  std::function<void(std::size_t node, std::size_t peer)> link_up;
  std::function<void(std::size_t node, std::size_t peer)> link_down;
  std::function<std::size_t(base::MemberId)> number_of;
};

/// Invariants:
/// - While a connection stands, it delivers in order.
/// - A message overtakes another one, or arrives twice, only if its connection broke in between.
/// - A cut is silent: nobody is told. What was sent during the cut may arrive once it is healed.
class Network {
 public:
  Network(EventQueue& queue, Journal& journal, const Options& options, std::uint64_t seed,
          NetworkPorts ports);

  void send(raft::Message message);
  /// Sends an observer's rows on the liveness lane. Unlike messages, rows that are sent into a cut
  /// are lost, and none arrives after its connection broke.
  void send_rows(std::size_t from, std::size_t to, std::string rows);

  /// Carries a forwarded call or its answer, beside the lanes. Later either `arrived` or `lost` is
  /// called. Returns false, and calls neither, if the two nodes are not connected.
  bool carry(std::size_t from, std::size_t to, std::size_t bytes, EventQueue::Event arrived,
             EventQueue::Event lost);
  bool is_up(std::size_t a, std::size_t b) { return pair(a, b).up; }
  /// Without faults.
  Time round_trip(std::size_t a, std::size_t b) { return link(a, b).speeds.round_trip; }

  /// What the links of `node` know of the bulk lanes to and from `peer`, without its id.
  raft::BulkLane bulk_lane(std::size_t node, std::size_t peer);

  /// The process of a node started: its connections come up one by one.
  void start(std::size_t node);
  /// The process ended. `silent`: its machine lost power, so that its peers are not told.
  void stop(std::size_t node, bool silent);

  /// From now on links are as long and as narrow as in this world. No fault or healing changes
  /// that.
  void enter(const World& world);
  /// From now on it is a violation if a link carries many times its payload. Requires: no fault is
  /// left, so that nothing has to be sent again.
  void check_traffic() { checks_traffic_ = true; }

  // Faults.
  void set_loss(std::uint64_t one_in) { loss_one_in_ = one_in; }  // 0: none
  void set_delay(Range delay) { delay_ = {delay, delay}; }
  void set_delay(raft::Lane lane, Range delay) { delay_[static_cast<std::size_t>(lane)] = delay; }
  /// Messages on this link take `more` longer.
  void delay(std::size_t from, std::size_t to, Time more) { link(from, to).more_delay = more; }
  /// Loses `percent` of the packets on this link, with the effect that this has under TCP (as in
  /// net/pacer.cc). A lost packet holds up everything behind it for 200 ms, and for twice as long
  /// each time it is lost again. It arrives earlier if something that was sent later shows the gap.
  void lose_packets(std::size_t from, std::size_t to, std::uint64_t percent) {
    link(from, to).loss_percent = percent;
  }
  /// Limits the link to this rate; 0: no limit.
  void narrow(std::size_t from, std::size_t to, std::uint64_t bytes_per_second) {
    link(from, to).bytes_per_second = bytes_per_second;
  }
  /// A message that is larger than a packet never arrives, nor does anything after it on its
  /// connection. The connection is given up two seconds later.
  void drop_large(std::size_t from, std::size_t to) { link(from, to).drops_large = true; }
  /// Bits flip: each message is dropped, and half of them break the connections.
  void corrupt(std::size_t from, std::size_t to) { link(from, to).corrupts = true; }
  /// The connections between two nodes break and come back soon.
  void reset(std::size_t a, std::size_t b);
  /// Nothing passes until mend(). What is sent meanwhile arrives afterwards if `holds`, and is lost
  /// otherwise.
  void cut(std::size_t from, std::size_t to, bool holds);
  /// Ends a cut, and delivers what waited for that.
  void mend(std::size_t from, std::size_t to);
  /// Ends all faults of one link.
  void heal(std::size_t from, std::size_t to);
  /// Ends all faults.
  void heal();

 private:
  static constexpr std::size_t kHeldMessages = 2000;
  using Delivery = std::function<void()>;
  struct Pair {
    bool up = false;
    std::uint64_t connection = 0;  // grows whenever the connections break
  };
  struct Link {
    Speeds speeds;
    Traffic traffic;
    base::MemberId sender;  // of the last message
    bool cut = false;
    bool holds = false;
    Time more_delay = 0;
    std::uint64_t loss_percent = 0;
    std::uint64_t bytes_per_second = 0;
    bool drops_large = false;
    bool corrupts = false;
    // One element for each lane:
    std::array<Time, 2> busy_until{};  // when all that was sent has left, at the world's rate
    std::array<Time, 2> deaf_until{};
    std::array<std::uint64_t, 2> stream{};  // grows whenever the connection is given up
    std::array<std::uint64_t, 2> stall{};   // counts how often a lost packet has held up the lane
    /// What waits behind a lost packet, with its size.
    std::array<std::vector<std::pair<std::size_t, Delivery>>, 2> stalled{};
    std::array<bool, 2> stalls{};
    std::vector<raft::Message> held;
    std::array<Time, 2> last_delivery{};  // when the last message of each lane arrives
    Time last_chunk = 0;                  // when the last chunk of a snapshot does
    Time last_large = 0;                  // and the last message whose progress is told
  };
  struct Ends {
    std::size_t from;
    std::size_t to;
  };

  Pair& pair(std::size_t a, std::size_t b) {
    return pairs_[a < b ? a * nodes_ + b : b * nodes_ + a];
  }
  Link& link(std::size_t from, std::size_t to) { return links_[from * nodes_ + to]; }
  void land(Ends ends, Delivery arrived, Delivery lost);
  bool swallowed(Ends ends, raft::Lane lane, std::size_t bytes);
  Time arrival(Ends ends, raft::Lane lane, std::size_t bytes);
  void put_on_the_wire(Ends ends, raft::Lane lane, std::size_t bytes, Delivery delivery);
  bool arrives(const Link& on) { return random_.below(100) >= on.loss_percent; }
  void stall(Ends ends, raft::Lane lane);
  void recover(Ends ends, raft::Lane lane);
  void count_traffic(Ends ends, const raft::Message& message);
  void transmit(Ends ends, raft::Message message);
  /// Identifies the connection that carries this lane now. It differs once that connection has
  /// broken.
  std::uint64_t stream_of(Ends ends, raft::Lane lane) {
    const Link& on = link(ends.from, ends.to);
    return pair(ends.from, ends.to).connection + on.stream[static_cast<std::size_t>(lane)];
  }
  void arrive(Ends ends, std::uint64_t stream, raft::Message message);
  void straggle(Ends ends, const raft::Message& message);
  void disconnect(std::size_t a, std::size_t b, bool tell_a, bool tell_b);
  void connect_later(std::size_t a, std::size_t b);

  EventQueue& queue_;
  Journal& journal_;
  base::Random random_;
  const std::size_t nodes_;
  const NetworkPorts ports_;
  const Range calm_delay_;
  std::array<Range, 2> delay_;  // of each lane
  std::uint64_t loss_one_in_ = 0;
  bool checks_traffic_ = false;
  std::vector<bool> running_;
  std::vector<Pair> pairs_;
  std::vector<Link> links_;
};

}  // namespace sim

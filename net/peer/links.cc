#include "net/peer/links.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include <kj/async.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/identity.h"
#include "base/text.h"
#include "net/detached_socket.h"
#include "net/peer/codec.h"
#include "net/peer/forwarding.h"
#include "net/peer/link.h"
#include "net/socket.h"
#include "net/ticker.h"

namespace net::peer {
namespace {

constexpr std::uint32_t kMostPeers = 32;
// Two are in use. Old ones may linger when a peer dials again.
constexpr std::uint32_t kConnectionsPerPeer = 8;
/// Results are asked for only so long after a message on the peer's own liveness connection. So
/// they end soon if that is cut. Health reports usually come within this time.
constexpr std::uint64_t kResultsForMs = 120;
constexpr std::uint32_t kMaxCheckMs = 160;  // health reports are less far apart
/// After a longer pause between two checks it was this process that stood still. That hardly
/// counts.
constexpr std::uint32_t kStandstillMs = 2 * kMaxCheckMs, kCountedMs = 50;

using Standing = raft::CopyFence::Standing;

class TcpLinks final : public Links, private kj::TaskSet::ErrorHandler {
 public:
  TcpLinks(Loop& loop, LinksOptions options, Callbacks callbacks)
      : loop_(loop),
        options_(std::move(options)),
        callbacks_(std::move(callbacks)),
        links_(options_.seed),
        incoming_(*this),
        retired_(*this),
        checks_(loop, [this] { check(Link::kCheckMs); }) {}
  ~TcpLinks() noexcept(false) override = default;

  base::Status listen() {
    const auto connections = kMostPeers * kConnectionsPerPeer;
    auto listener = Listener::listen(
        loop_, options_.listen, connections,
        [this](std::shared_ptr<Socket> socket) { accept(std::move(socket)); }, Admits::kMembers);
    if (!listener.is_ok()) return listener.status();
    listener_ = std::move(listener).value();
    return base::Status::ok();
  }

  void start() {
    set_peers(options_.peers);
    checks_.wake_within(Link::kCheckMs);
  }

  void set_peers(const std::vector<PeerAddress>& peers) override {
    for (auto at = peers_.begin(); at != peers_.end();) {
      const bool stays = std::find(peers.begin(), peers.end(), at->second.address) != peers.end();
      at = stays ? std::next(at) : retire(at);
    }
    for (const PeerAddress& address : peers) {
      if (!peers_.contains(address.id)) dial(address);
      peers_.at(address.id).address.incarnation = address.incarnation;
    }
  }

  void send(raft::Message message) override {
    const auto found = peers_.find(message.to);
    if (found == peers_.end()) return;
    Peer& peer = found->second;
    if (message.to == result_for_ && std::holds_alternative<raft::HeartbeatReply>(message.body)) {
      result_for_ = {};
      result_ = std::move(message);
      return void(++peer.counters.sent);
    }
    const bool liveness = raft::lane_of(message) == raft::Lane::kLiveness;
    const auto* heartbeat = std::get_if<raft::Heartbeat>(&message.body);
    const bool takes_reply =
        heartbeat != nullptr && !heartbeat->is_notice && base::boot_ms() < peer.results_until_ms;
    const bool sent = (liveness ? peer.liveness : peer.bulk)->send(message, takes_reply);
    ++(sent ? peer.counters.sent : peer.counters.dropped);
  }

  void send_rows(base::MemberId to, const std::string& rows) override {
    CHECK(rows.size() <= kRowsBytes);
    const auto found = peers_.find(to);
    if (found == peers_.end()) return;
    const bool sent = found->second.liveness->send_rows(rows, callbacks_.cluster());
    ++(sent ? found->second.counters.sent : found->second.counters.dropped);
  }

  void introduce(base::MemberId to) override {
    const auto found = peers_.find(to);
    if (found != peers_.end()) found->second.liveness->introduce();
  }

  std::vector<raft::BulkLane> take_lanes() override {
    std::vector<raft::BulkLane> lanes;
    for (auto& [id, peer] : peers_) {
      lanes.push_back({id, peer.bulk->in_flight(), peer.bulk->chunk_in_flight(),
                       std::exchange(peer.sending, false), std::exchange(peer.receiving, false)});
    }
    return lanes;
  }

  LinkCounters counters(base::MemberId id) const override {
    const auto found = peers_.find(id);
    if (found == peers_.end()) return {};
    LinkCounters counters = found->second.counters;
    for (const Link* link : {found->second.liveness.get(), found->second.bulk.get()}) {
      counters.sent_bytes += link->sent_bytes();
      counters.received_bytes += link->received_bytes();
    }
    counters.silent_ms = base::boot_ms() - found->second.heard_ms;
    return counters;
  }

  Segments segments(base::MemberId id) const override {
    const auto found = peers_.find(id);
    return found == peers_.end() ? Segments() : found->second.bulk->segments();
  }

  void check() override { check(kMaxCheckMs); }

  Reach reach(base::MemberId id) const override {
    const auto found = peers_.find(id);
    if (found == peers_.end()) return {};
    Reach reach = found->second.liveness->reach();
    if (base::boot_ms() < found->second.copy_until_ms) reach.copy_at = found->second.copy_at;
    reach.etcd_address = found->second.etcd_address;
    return reach;
  }
  const std::string& original() const override { return original_; }

  std::uint64_t refused_from_strangers() const override { return strangers_; }
  std::uint64_t refused_connections() const override {
    const ListenerCounters counters = listener_->counters();
    return counters.refused + counters.failed;
  }

  std::string refused_certificate() const override {
    return refused_.empty() ? listener_->counters().stranger : refused_;
  }

  std::uint16_t port() const override { return listener_->port(); }

  void deliver(schema::Envelope::Reader envelope) {
    auto message = decode(envelope, options_.cluster, options_.self);
    const auto found = peers_.find(base::MemberId(envelope.getFrom()));
    const bool known = found != peers_.end();
    if (!message.is_ok()) {
      ++(known ? found->second.counters.refused : strangers_);
      return;
    }
    if (known) ++found->second.counters.received;
    callbacks_.message(std::move(message).value());
  }

  void observe(schema::Peer::ObserveParams::Reader observed) {
    const auto rows = observed.getRows().asChars();
    const auto found = peers_.find(base::MemberId(observed.getFrom()));
    if (found == peers_.end()) return void(++strangers_);
    const bool meant = observed.getCluster() == options_.cluster.value &&
                       observed.getTo() == options_.self.value && rows.size() <= kRowsBytes &&
                       !is_other_cluster(base::ClusterId(observed.getClusterId()));
    if (!meant || observed.getChecksum() != rows_checksum({rows.begin(), rows.size()})) {
      ++found->second.counters.refused;
      return;
    }
    ++found->second.counters.received;
    found->second.results_until_ms = base::boot_ms() + kResultsForMs;
    if (callbacks_.rows) callbacks_.rows(found->first, std::string(rows.begin(), rows.size()));
  }

  void take_progress(schema::Peer::ReceivingParams::Reader told) {
    const auto found = peers_.find(base::MemberId(told.getFrom()));
    if (found == peers_.end() || told.getCluster() != options_.cluster.value) return;
    if (told.getBytes() == 0 || !found->second.bulk->in_flight()) return;
    found->second.bulk->moved();
    found->second.sending = true;
  }

 private:
  /// A connection that another member has made to this one.
  struct Inflow {
    std::weak_ptr<Socket> socket;
    base::MemberId from;                   // zero: not known yet
    std::uint64_t noted_bytes = 0;         // of the socket, at the last call or notice of progress
    bool called = false;                   // since the last check
    std::uint64_t counted_bytes = 0;       // of the socket, in LinkCounters::received_bytes
    std::uint64_t counted_sent_bytes = 0;  // and in LinkCounters::sent_bytes
    std::string ip{};
    base::MemberId caller{};  // with `process`: as its first present() has said
    raft::ProcessId process{};
    bool is_refused = false;  // the caller knows that it is a copy, and hangs up by itself
    std::string original{};   // then: where the member is
    std::optional<PeerAddress> introduced{};  // waits until the caller is heard
  };
  struct Peer {
    PeerAddress address;
    std::unique_ptr<Link> liveness;
    std::unique_ptr<Link> bulk;
    LinkCounters counters;
    bool sending = false, receiving = false;  // as in raft::BulkLane
    std::uint64_t heard_ms = base::boot_ms();
    raft::CopyFence fence;
    bool is_too_old = false;                  // by its last answer to identify()
    std::string copy_at;                      // as in Reach
    std::optional<std::string> etcd_address;  // likewise
    std::uint64_t copy_until_ms = 0, displaced_until_ms = 0, results_until_ms = 0;

    /// Whether it runs on another directory than the one that the configuration binds.
    bool is_other(const raft::ProcessId& process) const {
      return address.incarnation && process.incarnation &&
             process.incarnation != address.incarnation;
    }
    void redial() {
      liveness->redial();
      bulk->redial();
    }
  };

  using Peers = std::map<base::MemberId, Peer>;

  void dial(const PeerAddress& address) {
    Peer& peer = peers_[address.id];
    peer.address = address;
    const base::MemberId id = address.id;
    Link::Hooks hooks{.missed = [this, id] { dial_ended(id); },
                      .refused = [this, at = address.address.to_string()](
                                     const std::string& why) { refused_ = at + ": " + why; },
                      .vet = [this, id](const Identified& found) { return vet(id, found); },
                      .is_copy = [this] { return !original_.empty(); }};
    hooks.up = [this, id] {
      dial_ended(id);
      callbacks_.link_up(id);
    };
    hooks.down = [this, id] { callbacks_.link_down(id); };
    hooks.reply = [this, id](const raft::ProcessId& process, schema::Envelope::Reader reply) {
      if (reply.getFrom() != id.value) return void(++strangers_);
      if (is_heard(id, process)) deliver(reply);
    };
    peer.liveness = std::make_unique<Link>(loop_, options_, address, options_.liveness_queue_bytes,
                                           ++links_, hooks);
    hooks.up = [this, id] { bulk_up(id); };
    hooks.down = [] {};
    peer.bulk =
        std::make_unique<Link>(loop_, options_, address, options_.queue_bytes, ++links_, hooks);
    for (const PeerAddress& first : options_.peers) {
      if (first.id != address.id) continue;
      peer.liveness->also_at(first.address);
      peer.bulk->also_at(first.address);
    }
  }
  void bulk_up(base::MemberId id) {
    const auto found = peers_.find(id);
    if (found != peers_.end() && found->second.liveness->is_up() && callbacks_.bulk_up)
      callbacks_.bulk_up(id);
  }
  void hurry(base::MemberId id) {
    const auto found = peers_.find(id);
    if (found == peers_.end()) return;
    found->second.liveness->hurry();
    found->second.bulk->hurry();
  }
  /// This may run inside a callback of the very link that is removed. So the link is destroyed in a
  /// later turn.
  Peers::iterator retire(Peers::iterator at) {
    auto gone = kj::heap<Peer>(std::move(at->second));
    retired_.add(kj::evalLater([] {}).attach(kj::mv(gone)));
    return peers_.erase(at);
  }

  Peer* find(base::MemberId id) {
    const auto found = peers_.find(id);
    return found == peers_.end() ? nullptr : &found->second;
  }
  Standing standing(base::MemberId id, const raft::ProcessId& process) {
    const Peer* peer = find(id);
    return peer == nullptr ? Standing::kHeard : peer->fence.judge(process);
  }
  /// Returns the reply, if that is to be the result of the call.
  std::optional<raft::Message> take_call(schema::Envelope::Reader envelope, bool takes_reply,
                                         const Inflow& inflow) {
    if (Peer* peer = find(inflow.from)) {
      if (envelope.getLane() == static_cast<std::uint8_t>(raft::Lane::kLiveness))
        peer->results_until_ms = base::boot_ms() + kResultsForMs;
      // A result goes only where a call would go.
      if (takes_reply && peer->liveness->is_up() && peer->liveness->process() == inflow.process)
        result_for_ = inflow.from;
    }
    deliver(envelope);
    result_for_ = {};
    return std::exchange(result_, std::nullopt);
  }
  bool is_heard(const Inflow& inflow) {
    const Peer* peer = find(inflow.from);
    if (peer != nullptr && peer->is_too_old) return false;
    return !inflow.is_refused && is_heard(inflow.caller, inflow.process);
  }
  bool is_heard(base::MemberId id, const raft::ProcessId& process) {
    if (!original_.empty()) return false;
    Peer* peer = find(id);
    if (peer == nullptr) return true;
    if (peer->fence.judge(process) != Standing::kHeard) return false;
    // Long enough for the dials that wait for a frozen process. A caller may be out of their reach.
    if (peer->fence.hears(process))
      peer->displaced_until_ms = base::boot_ms() + 4 * std::uint64_t{options_.silent_ms};
    return true;
  }
  /// Whether this caller is another directory of a member whose bound one answers, such as a
  /// replaced machine that has returned. It does not speak for that member.
  bool is_beside_member(base::MemberId id, const raft::ProcessId& process) {
    const Peer* peer = find(id);
    return peer != nullptr && peer->is_other(process) && peer->liveness->is_up() &&
           !peer->is_other(peer->liveness->process());
  }
  bool is_displaced(base::MemberId id, const raft::ProcessId& process) {
    const Peer* peer = find(id);
    return peer != nullptr && std::ranges::any_of(inflows_, [&](const auto& each) {
             return peer->fence.has_displaced(each->process, process) && !each->is_refused &&
                    base::boot_ms() < peer->displaced_until_ms;
           });
  }
  bool is_other_cluster(base::ClusterId theirs) const {
    return theirs && callbacks_.cluster() && theirs != callbacks_.cluster();
  }
  std::string vet(base::MemberId id, const Identified& found) {
    if (Peer* peer = find(id)) peer->is_too_old = found.protocol < kOldestProtocol;
    if (found.protocol < kOldestProtocol) return kTooOld;
    if (is_other_cluster(found.cluster)) {
      return "it belongs to another cluster, " + base::to_hex(found.cluster.value) + " and not " +
             base::to_hex(callbacks_.cluster().value) +
             ", with the same token: compare the data directories, and any --cluster-id";
    }
    if (original_.empty() && !found.original.empty()) {
      original_ = found.original;
      for (auto& [other, peer] : peers_) peer.redial();
    }
    if (!original_.empty()) return "this process is a copy of the member at " + original_;
    if (const auto own = callbacks_.generation(); own && found.generation > own) {
      if (const Peer* peer = find(id);
          peer != nullptr && !found.is_on_detour && callbacks_.superseded)
        callbacks_.superseded(PeerAddress(peer->address), *found.generation);
      return "it has a newer generation, from `holdfast recover`";
    }
    if (standing(id, found.process) == Standing::kCopy || is_displaced(id, found.process))
      return kCopyAnswers;
    if (Peer* peer = find(id); peer != nullptr && found.etcd_address)
      peer->etcd_address = found.etcd_address;
    return "";
  }
  void dial_ended(base::MemberId id) {
    Peer* peer = find(id);
    if (peer == nullptr) return;
    const Link& link = *peer->liveness;
    link.is_up() ? peer->fence.answers(link.process()) : peer->fence.unreachable();
    for (const auto& each : inflows_)
      if (each->caller == id) review(each);
  }
  /// Takes the next step towards a verdict on a caller. A copy learns it when it dials again.
  void review(const std::shared_ptr<Inflow>& inflow) {
    const auto socket = inflow->socket.lock();
    if (socket == nullptr || inflow->is_refused) return;
    const Standing now = standing(inflow->caller, inflow->process);
    if (now == Standing::kHeard) return follow_introduction(*inflow);
    if (now == Standing::kCopy) return socket->close("the caller is a copy");
    Link& link = *find(inflow->caller)->liveness;
    if (!link.is_up()) return;
    link.confirm([this, inflow](const Identified& found) {
      Peer* peer = find(inflow->caller);
      if (peer == nullptr) return;
      // The links may have followed an old copy, which Raft has refused since.
      if (found.is_quarantined && peer->liveness->is_on_detour()) {
        peer->fence.reinstate();
        return peer->redial();
      }
      peer->fence.answers_after(inflow->process, found.process);
      if (standing(inflow->caller, inflow->process) == Standing::kCopy) review(inflow);
    });
  }
  void meet_caller(const std::shared_ptr<Inflow>& inflow,
                   schema::Peer::PresentParams::Reader said) {
    inflow->caller = base::MemberId(said.getFrom());
    inflow->process = read_process(said.getCaller());
    inflow->is_refused =
        says_copy(said.getCaller()) || standing(inflow->caller, inflow->process) == Standing::kCopy;
    Peer* peer = find(inflow->caller);
    if (!inflow->is_refused || peer == nullptr) return review(inflow);
    const Address original = peer->liveness->reach().moved_to.value_or(peer->address.address);
    inflow->original = original.to_string();
    // The flags of a copy often name the address of its original.
    peer->copy_at = Address{inflow->ip, said.getPort()}.to_string();
    const auto own = parse_address(said.getAddress());
    if (own && own.value() != original && own->host != inflow->ip)
      peer->copy_at = base::printable(own->to_string()) + " (" + inflow->ip + ")";
    peer->copy_until_ms = base::boot_ms() + 2 * std::uint64_t{options_.silent_ms};
  }

  void take_introduction(schema::Peer::IntroduceParams::Reader introduced, Inflow& inflow) {
    auto address = parse_address(introduced.getAddress());
    const base::MemberId from(introduced.getFrom());
    const bool meant = introduced.getCluster() == options_.cluster.value && from && address.is_ok();
    if (!meant || from == options_.self) return void(++strangers_);
    inflow.introduced = {from, std::move(address).value(), {}, introduced.getName().cStr()};
    follow_introduction(inflow);
  }
  void follow_introduction(Inflow& inflow) {
    if (!inflow.introduced || !is_heard(inflow)) return;
    const PeerAddress said = *inflow.introduced;
    if (Peer* peer = find(said.id)) {
      // Of two directories under one name, the links go to the one that the configuration binds.
      if (is_beside_member(said.id, inflow.process)) return;
      for (Link* link : {peer->liveness.get(), peer->bulk.get()}) {
        if (!peer->is_other(inflow.process) && link->is_on_detour() &&
            peer->is_other(link->process()))
          link->redial();
        link->also_at(said.address);
      }
    }
    inflow.introduced.reset();
    if (callbacks_.introduced) callbacks_.introduced(said);
    // Only now, since the callback may have added the peer.
    if (Peer* peer = find(said.id)) {
      peer->liveness->seen_at(inflow.ip);
      peer->bulk->seen_at(inflow.ip);
    }
  }

  /// What other members can call on a connection that they have made to this one.
  class Door final : public schema::Peer::Server {
   public:
    /// `proven` is the member that the certificate of the connection names; zero without one.
    Door(TcpLinks& links, base::MemberId proven, std::shared_ptr<SocketFaults> faults,
         std::shared_ptr<Inflow> inflow)
        : links_(links), proven_(proven), faults_(std::move(faults)), inflow_(std::move(inflow)) {}
    kj::Promise<void> deliver(DeliverContext context) override {
      const auto envelope = context.getParams().getEnvelope();
      if (hears(base::MemberId(envelope.getFrom()))) links_.take_call(envelope, false, *inflow_);
      return kj::READY_NOW;
    }
    kj::Promise<void> exchange(ExchangeContext context) override {
      const auto envelope = context.getParams().getEnvelope();
      if (!hears(base::MemberId(envelope.getFrom()))) return kj::READY_NOW;
      if (const auto reply = links_.take_call(envelope, true, *inflow_)) {
        const capnp::MessageSize size{envelope_bytes(*reply) / sizeof(capnp::word), 0};
        encode(*reply, links_.options_.cluster, context.initResults(size).initReply());
      }
      return kj::READY_NOW;
    }
    kj::Promise<void> observe(ObserveContext context) override {
      const auto observed = context.getParams();
      const base::MemberId from(observed.getFrom());
      if (hears(from) && !links_.is_beside_member(from, inflow_->process)) links_.observe(observed);
      return kj::READY_NOW;
    }
    kj::Promise<void> introduce(IntroduceContext context) override {
      const auto introduced = context.getParams();
      if (arrives(base::MemberId(introduced.getFrom())))
        links_.take_introduction(introduced, *inflow_);
      return kj::READY_NOW;
    }
    kj::Promise<void> receiving(ReceivingContext context) override {
      const auto told = context.getParams();
      if (hears(base::MemberId(told.getFrom()))) links_.take_progress(told);
      return kj::READY_NOW;
    }
    kj::Promise<void> identify(IdentifyContext context) override {
      auto results = context.getResults();
      results.setCluster(links_.options_.cluster.value);
      results.setMember(links_.options_.self.value);
      write_process(links_.options_.process, !links_.original_.empty(), results.initCallee());
      results.setQuarantined(links_.callbacks_.is_quarantined());
      if (inflow_->is_refused) results.setRefuses(inflow_->process.nonce);
      results.setProtocol(kProtocol);
      results.setEtcdAddress(links_.options_.etcd_address);
      results.setEtcdChecksum(address_checksum(links_.options_.etcd_address));
      results.setClusterId(links_.callbacks_.cluster().value);
      if (const auto generation = links_.callbacks_.generation()) {
        results.setGeneration(*generation);
        results.setGenerationChecksum(generation_checksum(links_.options_.self, *generation));
      }
      results.setOriginal(inflow_->original);
      return kj::READY_NOW;
    }
    kj::Promise<void> present(PresentContext context) override {
      const auto said = context.getParams();
      if (links_.original_.empty() && !inflow_->caller &&
          said.getCluster() == links_.options_.cluster.value &&
          (!proven_ || said.getFrom() == proven_.value))
        links_.meet_caller(inflow_, said);
      return kj::READY_NOW;
    }

   private:
    /// Whether to take what claims to come from this member.
    bool hears(base::MemberId from) { return arrives(from) && links_.is_heard(*inflow_); }
    bool arrives(base::MemberId from) {
      if (proven_ && from != proven_) {
        ++links_.strangers_;
        return false;
      }
      inflow_->from = from;
      inflow_->called = true;
      if (faults_ != nullptr) {
        faults_->identified(from);
        // The message was read only to learn who sent it. Behind a cut link it must not arrive.
        if (faults_->on(Direction::kIn).cut) return false;
      }
      if (!std::exchange(heard_, true)) links_.hurry(from);
      return true;
    }

    TcpLinks& links_;
    const base::MemberId proven_;
    const std::shared_ptr<SocketFaults> faults_;  // null: none can be injected
    const std::shared_ptr<Inflow> inflow_;
    bool heard_ = false;
  };

  static base::MemberId proven_by(const Socket& socket) {
    const Identity* other = socket.other();
    return other == nullptr ? base::MemberId() : base::member_id_of(other->cluster, other->name);
  }
  void accept(std::shared_ptr<Socket> socket) {
    auto greeted = read_greeting(loop_, *socket, options_.limits.incomplete_message_ms);
    incoming_.add(greeted.then([this, socket](std::optional<Greeting> greeting) {
      if (!greeting) return serve(socket);
      const base::MemberId proven = proven_by(*socket);
      if (greeting->cluster != options_.cluster || greeting->to != options_.self ||
          (proven && greeting->from != proven) || !callbacks_.forwarding) {
        return void(++strangers_);
      }
      callbacks_.forwarding(greeting->from, std::make_shared<DetachedSocket>(*socket));
    }));
  }
  void serve(std::shared_ptr<Socket> socket) {
    std::shared_ptr<SocketFaults> faults;
    if (options_.faults != nullptr) {
      faults = std::make_shared<SocketFaults>(*options_.faults, base::MemberId(), ++links_);
      socket->meet(faults);
    }
    const base::MemberId proven = proven_by(*socket);
    inflows_.push_back(std::make_shared<Inflow>(Inflow{socket, proven}));
    const std::string remote = socket->remote_address();
    inflows_.back()->ip = remote.substr(0, remote.rfind(':'));
    incoming_.add(serve_rpc(loop_, std::move(socket),
                            kj::heap<Door>(*this, proven, std::move(faults), inflows_.back()),
                            options_.limits));
  }
  /// If bytes come and no call does, a large message is arriving. Its sender is told. It cannot
  /// know from TCP, since a proxy and the kernel of a stopped process acknowledge bytes, too.
  void check(Inflow& inflow, std::uint64_t received_bytes) {
    if (std::exchange(inflow.called, false)) inflow.noted_bytes = received_bytes;
    const auto found = peers_.find(inflow.from);
    if (found == peers_.end() || received_bytes <= inflow.noted_bytes + kPacketBytes) return;
    found->second.liveness->tell_receiving(received_bytes - inflow.noted_bytes);
    found->second.receiving = true;
    inflow.noted_bytes = received_bytes;
  }
  void count(Inflow& inflow, const Socket& socket) {
    const auto found = peers_.find(inflow.from);
    if (found == peers_.end()) return;
    if (inflow.called) found->second.heard_ms = base::boot_ms();
    found->second.counters.received_bytes +=
        socket.received_bytes() - std::exchange(inflow.counted_bytes, socket.received_bytes());
    found->second.counters.sent_bytes +=
        socket.sent_bytes() - std::exchange(inflow.counted_sent_bytes, socket.sent_bytes());
  }
  void check(std::uint32_t again_ms) {
    checks_.wake_after(again_ms);
    const std::uint64_t now_ms = base::boot_ms();
    const std::uint64_t pause_ms = now_ms - std::exchange(checked_ms_, now_ms);
    const auto passed_ms =
        pause_ms > kStandstillMs ? kCountedMs : static_cast<std::uint32_t>(pause_ms);
    for (auto& [id, peer] : peers_) {
      peer.liveness->check(passed_ms);
      peer.bulk->check(passed_ms);
    }
    std::erase_if(inflows_, [](const auto& each) { return each->socket.expired(); });
    for (const auto& each : inflows_) {
      const auto socket = each->socket.lock();
      count(*each, *socket);
      check(*each, socket->received_bytes());
      socket->release_old_held();
    }
  }
  void taskFailed(kj::Exception&&) override {}

  Loop& loop_;
  const LinksOptions options_;
  const Callbacks callbacks_;
  Peers peers_;
  std::uint64_t links_;  // counts connections; each number seeds the random pauses of one
  std::vector<std::shared_ptr<Inflow>> inflows_;
  kj::TaskSet incoming_;
  kj::TaskSet retired_;
  std::unique_ptr<Listener> listener_;
  std::uint64_t strangers_ = 0;
  std::string refused_;   // see refused_certificate()
  std::string original_;  // see original()
  // Only within take_call(): whose heartbeat may get a result, and that result.
  base::MemberId result_for_;
  std::optional<raft::Message> result_;
  std::uint64_t checked_ms_ = base::boot_ms();
  Ticker checks_;
};

}  // namespace

base::Result<std::unique_ptr<Links>> Links::start(Loop& loop, LinksOptions options,
                                                  Callbacks callbacks) {
  auto links = std::make_unique<TcpLinks>(loop, std::move(options), std::move(callbacks));
  if (base::Status status = links->listen(); !status.is_ok()) return status;
  links->start();
  return std::unique_ptr<Links>(std::move(links));
}

}  // namespace net::peer

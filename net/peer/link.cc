#include "net/peer/link.h"

#include <algorithm>
#include <utility>

#include "base/clock.h"
#include "base/identity.h"
#include "net/names.h"
#include "net/peer/codec.h"
#include "net/socket.h"

namespace net::peer {
namespace {

/// What an unanswered call costs besides its message. The RPC system keeps questions and promises
/// for it, which were measured to take 1 to 5 KB.
constexpr std::size_t kCallBytes = 2048;
/// A longer dial would delay the end of a partition: TCP repeats its SYN ever more rarely.
constexpr std::uint32_t kMaxDialTimeouts = 4;

bool is_name(const std::string& host) {
  return host.find(':') == std::string::npos &&
         host.find_first_not_of("0123456789.") != std::string::npos;
}

}  // namespace

Link::Link(Loop& loop, const LinksOptions& options, const PeerAddress& peer,
           std::size_t queue_bytes, std::uint64_t seed, Hooks hooks)
    : loop_(loop),
      options_(options),
      peer_(peer),
      queue_bytes_(queue_bytes),
      hooks_(std::move(hooks)),
      random_(seed),
      backoff_ms_(options.backoff_ms),
      dial_timeout_ms_(options.dial_timeout_ms),
      calls_(*this) {
  dial();
}

Link::~Link() noexcept(false) = default;

/// Whether an injected fault cuts the link. dial() then waits for its time-out, as it would if the
/// packets or their answers got lost.
bool Link::unreachable() const {
  LinkFaults* faults = options_.faults;
  return faults != nullptr && faults->any() &&
         (faults->on(peer_.id, Direction::kOut).cut || faults->on(peer_.id, Direction::kIn).cut);
}

void Link::also_at(const Address& address) {
  if (address != peer_.address) {
    other_ = address;
    return;
  }
  // It is where the configuration has it.
  other_ = {};
  other_failure_ = {};
  other_answers_ = false;
  if (!std::exchange(at_other_, false) || pauses_) return;
  watch_ = nullptr;
  lost();
}

void Link::seen_at(const std::string& ip) {
  if (is_name(peer_.address.host)) seen_ = ip;
}

Reach Link::reach() const {
  Reach reach;
  reach.cluster = cluster_;
  reach.protocol = protocol_;
  if (is_up_) reach.via = via_;
  if (is_up_ && dialled_ != peer_.address) reach.moved_to = dialled_;
  for (const DialFailure* each : {&failure_, &other_failure_}) {
    if (!each->reason.empty()) reach.failures.push_back(*each);
  }
  return reach;
}

void Link::hurry() {
  loop_.names().retry(peer_.address.host, peer_.address.port);
  if (!pauses_ || std::exchange(hurried_, true)) return;
  ++connection_;
  dial();
}

void Link::dial() {
  pauses_ = false;
  dialled_ = at_other_ ? other_ : peer_.address;
  via_ = !at_other_ && via_seen_ ? seen_ : "";
  why_.clear();
  if (unreachable()) {
    why_ = kNoConnection;
    watch_ = loop_.timer()
                 .afterDelay(options_.dial_timeout_ms * kj::MILLISECONDS)
                 .then([this] { lost(); })
                 .eagerlyEvaluate(nullptr);
    return;
  }
  const std::uint64_t began_ms = base::boot_ms();
  watch_ = net::dial(loop_, dialled_, dial_timeout_ms_, Admits::kMembers, via_)
               .then([this, began_ms](std::shared_ptr<Socket> socket) {
                 note_dial(began_ms);
                 connected(std::move(socket));
               })
               .catch_([this, began_ms](kj::Exception&& exception) {
                 note_dial(began_ms);
                 failed(exception);
               })
               .eagerlyEvaluate(nullptr);
}

/// The next dial may take twice as long as this one took, whether it succeeded or timed out.
void Link::note_dial(std::uint64_t began_ms) {
  const std::uint64_t floor_ms = options_.dial_timeout_ms;
  dial_timeout_ms_ = static_cast<std::uint32_t>(
      std::clamp(2 * (base::boot_ms() - began_ms), floor_ms, kMaxDialTimeouts * floor_ms));
}

void Link::failed(const kj::Exception& exception) {
  why_ = why_dial_failed(exception);
  cluster_ = {};
  if (exception.getType() == kj::Exception::Type::FAILED) refused(why_);
  lost();
}

void Link::refused(std::string why) {
  why_ = why;
  hooks_.refused(std::move(why));
}

void Link::connected(std::shared_ptr<Socket> socket) {
  if (const Identity* other = socket->other();
      other != nullptr && base::member_id_of(other->cluster, other->name) != peer_.id) {
    refused("the certificate there is that of '" + other->name + "', another member");
    return lost();
  }
  if (options_.faults != nullptr) {
    socket->meet(std::make_shared<SocketFaults>(*options_.faults, peer_.id, random_.next()));
  }
  const bool socket_names_nobody = socket->other() == nullptr;
  socket_ = socket;
  rpc_ = RpcClient::make(loop_, std::move(socket), options_.limits);
  client_ = rpc_->bootstrap().castAs<schema::Peer>();
  ++connection_;
  under_way_bytes_ = chunks_ = 0;
  unanswered_ms_ = 0;
  calls_.add(rpc_->on_disconnect().then([this, mine = connection_] {
    if (mine == connection_) lost();
  }));
  why_ = "it hangs up without an answer";
  if (!has_answered_) why_ += ": check that this is its peer port";
  identify([this](const Identified& found) { identified(found); });
  // The first message may be a large one, and the peer must know whom to tell of its progress.
  if (socket_names_nobody) tell_receiving(0);
}

/// `take` is called if the peer answers. Otherwise the connection is given up.
void Link::identify(std::function<void(const Identified&)> take) {
  under_way_bytes_ += kCallBytes;
  auto asked = peer::identify(KJ_ASSERT_NONNULL(client_), options_, peer_.id, hooks_.is_copy());
  calls_.add(asked.then(
      [this, mine = connection_, take = std::move(take)](Identified&& found) {
        if (mine != connection_) return;
        under_way_bytes_ -= kCallBytes;
        found.is_on_detour = dialled_ != peer_.address || !via_.empty();
        knows_generation_ = found.generation.has_value();
        cluster_ = found.cluster;
        protocol_ = found.protocol;
        why_ = found.wrong.empty() ? hooks_.vet(found) : found.wrong;
        why_.empty() ? take(found) : lost();
      },
      [this, mine = connection_](kj::Exception&&) {
        if (mine == connection_) lost();
      }));
}

void Link::confirm(std::function<void(const Identified&)> confirmed) {
  identify([this, confirmed = std::move(confirmed)](const Identified& found) {
    found.process == process_ ? confirmed(found) : lost();
  });
}

void Link::redial() {
  if (!is_up_) return;
  at_other_ = false;
  lost();
}

void Link::identified(const Identified& found) {
  process_ = found.process;
  has_answered_ = true;
  if (options_.limits.reads_packed)
    found.protocol >= kProtocolOfDifferences ? rpc_->send_differences(first_payload) : rpc_->pack();
  if (at_other_ && !std::exchange(other_answers_, true)) {
    // The peer may only just have started, and answer at both. It has not moved then.
    backoff_ms_ = options_.backoff_ms;
    return lost();
  }
  other_answers_ = false;
  failure_ = other_failure_ = {};
  unanswered_ms_ = 0;
  is_up_ = true;
  // Not as soon as there is a connection: a peer that accepts connections and closes them at once
  // would be dialled without a pause.
  backoff_ms_ = options_.backoff_ms;
  hooks_.up();
}

/// An answer proves that the loop of the peer works.
void Link::answered() {
  if (is_up_) unanswered_ms_ = 0;
}

/// Why a connection that was up has ended is left to the next attempt to find out.
void Link::note_failure() {
  if (is_up_ || why_.empty() || !via_.empty()) return;
  if (dialled_ == peer_.address) {
    failure_ = {dialled_, why_};
  } else if (dialled_ == other_) {
    other_failure_ = {dialled_, why_};
    other_answers_ = false;
  }
}

/// Closes the connection and dials again after a pause. This may run inside a callback of that
/// connection, so the connection is destroyed in a later turn.
void Link::lost() {
  if (rpc_ != nullptr && !rpc_->refusal().empty()) refused(rpc_->refusal());
  note_failure();
  const std::uint64_t wait_ms = random_.between(backoff_ms_ / 2 + 1, backoff_ms_);
  backoff_ms_ = std::min(backoff_ms_ * 2, options_.backoff_max_ms);
  ++connection_;
  calls_.add(
      kj::evalLater([this, mine = connection_] {
        if (mine != connection_) return;
        sent_bytes_ = sent_bytes();
        received_bytes_ = received_bytes();
        socket_.reset();
        client_ = nullptr;
        rpc_.reset();
        under_way_bytes_ = 0;
        pauses_ = true;
        if (std::exchange(is_up_, false)) {
          via_seen_ = false;
          hooks_.down();
        } else {
          hooks_.missed();
          if (!at_other_) via_seen_ = !via_seen_ && !seen_.empty();
          at_other_ = !at_other_ && other_.port != 0;
        }
      }).then([this, wait_ms] {
          return loop_.timer().afterDelay(wait_ms * kj::MILLISECONDS);
        }).then([this, mine = connection_] {
        if (mine == connection_) dial();
      }));
}

bool Link::has_room(std::size_t bytes) const {
  if (hooks_.is_copy()) return false;
  return client_ != nullptr && (under_way_bytes_ == 0 || under_way_bytes_ + bytes <= queue_bytes_);
}

bool Link::send(const raft::Message& message, bool takes_reply) {
  const std::size_t message_bytes = envelope_bytes(message);
  if (!has_room(message_bytes + kCallBytes)) return false;
  auto& client = KJ_ASSERT_NONNULL(client_);
  const capnp::MessageSize size{message_bytes / sizeof(capnp::word), 0};
  const auto call = [&](auto request) {
    encode(message, options_.cluster, request.initEnvelope());
    return request.send();
  };
  auto take_reply = [this, mine = connection_](auto&& result) {
    if (mine == connection_ && result.hasReply()) hooks_.reply(process_, result.getReply());
  };
  await(takes_reply && is_up_ ? call(client.exchangeRequest(size)).then(kj::mv(take_reply))
                              : call(client.deliverRequest(size)).ignoreResult(),
        message_bytes + kCallBytes, std::holds_alternative<raft::InstallSnapshot>(message.body));
  return true;
}

bool Link::send_rows(const std::string& rows, base::ClusterId cluster) {
  if (!has_room(rows.size() + kCallBytes)) return false;
  constexpr std::size_t kFieldWords = 9;
  auto request = KJ_ASSERT_NONNULL(client_).observeRequest(
      capnp::MessageSize{rows.size() / sizeof(capnp::word) + kFieldWords, 0});
  request.setCluster(options_.cluster.value);
  request.setFrom(options_.self.value);
  request.setTo(peer_.id.value);
  request.setClusterId(cluster.value);
  request.setChecksum(rows_checksum(rows));
  request.setRows(kj::arrayPtr(reinterpret_cast<const kj::byte*>(rows.data()), rows.size()));
  await(request.send().ignoreResult(), rows.size() + kCallBytes);
  return true;
}

void Link::introduce() {
  if (!has_room(kCallBytes)) return;
  auto request = KJ_ASSERT_NONNULL(client_).introduceRequest();
  request.setCluster(options_.cluster.value);
  request.setFrom(options_.self.value);
  request.setAddress(options_.reached_at.to_string());
  request.setName(options_.name);
  await(request.send().ignoreResult(), kCallBytes);
  if (is_up_ && !knows_generation_) confirm([](const Identified&) {});
}

void Link::tell_receiving(std::uint64_t bytes) {
  if (!has_room(kCallBytes)) return;
  auto request = KJ_ASSERT_NONNULL(client_).receivingRequest();
  request.setCluster(options_.cluster.value);
  request.setFrom(options_.self.value);
  request.setBytes(bytes);
  await(request.send().ignoreResult(), kCallBytes);
}

void Link::await(kj::Promise<void> answer, std::size_t bytes, bool chunk) {
  under_way_bytes_ += bytes;
  chunks_ += chunk;
  const auto mine = connection_;
  calls_.add(answer.then(
      [this, bytes, chunk, mine] {
        if (mine != connection_) return;
        under_way_bytes_ -= bytes;
        chunks_ -= chunk;
        answered();
      },
      [this, bytes, chunk, mine](kj::Exception&&) {
        if (mine != connection_) return;
        under_way_bytes_ -= bytes;
        chunks_ -= chunk;
        // A peer fails no call. So whatever made this call fail may make all others fail, too, and
        // the connection is given up. Before the link is up, the answer to identify() decides.
        if (is_up_) lost();
      }));
}

/// Whether an injected fault resets the connection. The socket would notice that only when
/// something is sent or received.
bool Link::reset_by_fault() {
  LinkFaults* faults = options_.faults;
  if (faults == nullptr || !faults->any() || rpc_ == nullptr) return false;
  for (const Direction each : {Direction::kOut, Direction::kIn}) {
    if (!faults->on(peer_.id, each).reset) continue;
    faults->hit(LinkFault::kReset, peer_.id, each);
    return true;
  }
  return false;
}

std::uint64_t Link::sent_bytes() const {
  const std::shared_ptr<Socket> socket = socket_.lock();
  return sent_bytes_ + (socket == nullptr ? 0 : socket->sent_bytes());
}

std::uint64_t Link::received_bytes() const {
  const std::shared_ptr<Socket> socket = socket_.lock();
  return received_bytes_ + (socket == nullptr ? 0 : socket->received_bytes());
}

Segments Link::segments() const {
  const std::shared_ptr<Socket> socket = socket_.lock();
  return socket == nullptr ? Segments() : segments_of(socket->descriptor());
}

void Link::check(std::uint32_t passed_ms) {
  hurried_ = false;
  if (reset_by_fault()) return lost();
  if (rpc_ == nullptr || (is_up_ && under_way_bytes_ == 0)) {
    unanswered_ms_ = 0;
  } else if ((unanswered_ms_ += passed_ms) > options_.silent_ms) {
    unanswered_ms_ = 0;
    why_ = "it accepts the connection, and does not answer";
    lost();
  }
}

void Link::taskFailed(kj::Exception&&) {}

}  // namespace net::peer

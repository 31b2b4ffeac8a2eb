#include "client/channel.h"

#include <algorithm>

#include "client/member_api.h"

namespace client {

std::string describe(const kj::Exception& exception, const std::string& address) {
  const auto text = exception.getDescription();
  const std::string all(text.begin(), text.size());
  if (all.find("not implemented") != std::string::npos &&
      all.find("peer.capnp:Peer") != std::string::npos) {
    return "this is the port for other members: use the member's client port (--listen-client, "
           "7400 by default)";
  }
  std::string description;
  // KJ's text has the form "what; expression = value; …". Only the values help a person.
  for (std::size_t from = 0; from < all.size();) {
    const std::size_t end = std::min(all.find("; ", from), all.size());
    std::string part = all.substr(from, end - from);
    from = end + 2;
    if (const auto equals = part.find(" = "); !description.empty() && equals != std::string::npos)
      part.erase(0, equals + 3);
    if (part != address) description += (description.empty() ? "" : ": ") + part;
  }
  return description.empty() ? "connection lost" : description;
}

base::Result<std::shared_ptr<Channel>> Channel::open(net::Loop& loop, const std::string& address,
                                                     const Options& options, std::uint32_t patience,
                                                     std::function<void(Channel&)> on_change) {
  auto parsed = net::parse_address(address);
  if (!parsed.is_ok()) return parsed.status();
  auto channel = std::make_shared<Channel>(loop, address, parsed.value(), options, patience,
                                           std::move(on_change));
  channel->dial();
  return channel;
}

Channel::Channel(net::Loop& loop, std::string name, net::Address address, const Options& options,
                 std::uint32_t patience, std::function<void(Channel&)> on_change)
    : loop_(loop),
      name_(std::move(name)),
      address_(std::move(address)),
      options_(options),
      dial_timeout_ms_(options.dial_timeout_ms * patience),
      on_change_(std::move(on_change)) {}

void Channel::dial() {
  may_dial_ = false;
  watches_.push_back(
      net::dial(loop_, address_, dial_timeout_ms_)
          .then([this](std::shared_ptr<net::Socket> socket) { dialled(std::move(socket)); })
          .eagerlyEvaluate([this](kj::Exception&& e) {
            if (!connections_.empty()) return;
            const std::string why = describe(e, name_);
            if (e.getType() == kj::Exception::Type::FAILED) dial_refusal_ = why;
            broke(why);
          }));
}

std::string Channel::refusal() const {
  for (const auto& each : connections_)
    if (!each->refusal().empty()) return each->refusal();
  return dial_refusal_;
}

void Channel::dialled(std::shared_ptr<net::Socket> socket) {
  if (state_ == State::kClosed) return;
  connections_.push_back(net::RpcClient::make(loop_, std::move(socket), net::ConnectionLimits{}));
  watches_.push_back(
      connections_.back()
          ->on_disconnect()
          .then([this] { broke("the connection was closed"); })
          .eagerlyEvaluate([this](kj::Exception&& e) { broke(describe(e, name_)); }));
  auto member = connections_.back()->bootstrap().castAs<schema::Holdfast>();
  if (options_.identity == nullptr) return opened(kj::mv(member));
  watches_.push_back(
      introduce(loop_, kj::mv(member), options_.identity)
          .then([this](schema::Holdfast::Client known) { opened(kj::mv(known)); })
          .eagerlyEvaluate([this](kj::Exception&& e) { broke(describe(e, name_)); }));
}

void Channel::opened(schema::Holdfast::Client member) {
  if (state_ == State::kClosed) return;
  members_.push_back(kj::mv(member));
  room_ += std::max(1u, options_.submits_in_flight);
  state_ = State::kOpen;
  may_dial_ = true;
  on_change_(*this);
}

void Channel::broke(const std::string& why) {
  if (state_ == State::kClosed) return;
  close(why);
  on_change_(*this);
}

capnp::Request<schema::Holdfast::SubmitParams, schema::Holdfast::SubmitResults> Channel::submit(
    std::uint64_t size_words, std::uint64_t now_ms) {
  CHECK(has_room(), "a submit needs room on its channel");
  // The silence of the other side begins with the first question that it owes an answer to.
  if (in_flight_++ == 0 && !asking_) heard_ms_ = now_ms;
  if (may_dial_ && members_.size() < options_.connections) dial();
  turn_ = (turn_ + 1) % members_.size();
  return members_[turn_].submitRequest(capnp::MessageSize{size_words, 0});
}

schema::Holdfast::Client Channel::member() {
  CHECK(state_ == State::kOpen, "a member is asked on an open channel");
  return members_.front();
}

std::uint64_t Channel::silent_ms(std::uint64_t now_ms) const {
  if (in_flight_ == 0 && !asking_) return 0;
  return now_ms > heard_ms_ ? now_ms - heard_ms_ : 0;
}

void Channel::note_progress(std::uint64_t now_ms) {
  for (const auto& each : connections_)
    if (each->moved()) heard(now_ms);
}

void Channel::end_round_trip(std::uint64_t now_ms) {
  round_trip_ms_ = std::min(now_ms - asked_ms_, verified_ ? round_trip_ms_ : kMaxRoundTripMs);
}

void Channel::asking(bool on, std::uint64_t now_ms) {
  if (on) begin_round_trip(now_ms);
  if (on && in_flight_ == 0 && !asking_) heard_ms_ = now_ms;
  asking_ = on;
}

void Channel::close(const std::string& why) {
  if (state_ == State::kClosed) return;
  state_ = State::kClosed;
  reason_ = why;
  members_.clear();
}

}  // namespace client

#include "tests/fuzz/ports/recorder.h"

#include <signal.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include <capnp/dynamic.h>
#include <capnp/schema.h>

#include "client/client.h"
#include "net/connection.h"
#include "schema/client.capnp.h"
#include "schema/peer.capnp.h"
#include "tests/fuzz/ports/taps.h"

namespace fuzz {
namespace {

constexpr std::uint64_t kWaitMs = 10'000;

/// Accepts all changes that a watch reports.
class Receiver final : public schema::WatchReceiver::Server {
 public:
  kj::Promise<void> take(TakeContext) override { return kj::READY_NOW; }
};

kj::ArrayPtr<const kj::byte> bytes(const char* text) {
  return kj::StringPtr(text).asBytes();
}

/// Uses every operation of the data model through the client library, at one member.
void use_library(const std::string& endpoint) {
  net::Loop loop;
  client::Options options;
  options.endpoints = {endpoint};
  options.pinned = true;
  auto made = client::Client::make(loop, options);
  client::Client& client = *made.value();
  const auto wait = [&](kj::Promise<client::Outcome> promise) {
    client::Outcome outcome;
    (void)loop.wait(promise.then([&](client::Outcome&& told) { outcome = std::move(told); }),
                    kWaitMs);
    return outcome;
  };
  wait(client.put("fuzz/a", "1"));
  wait(client.cas("fuzz/a", base::Revision(1), "2"));
  wait(client.get("fuzz/a"));
  wait(client.get("fuzz/a", client::Consistency::kSerializable));
  const client::Outcome granted = wait(client.grant(60'000));
  if (!granted.result.results.empty()) {
    const auto* grant = std::get_if<kv::GrantResult>(&granted.result.results.front());
    if (grant != nullptr) wait(client.revoke(grant->lease));
  }
  const kv::KeyRange all{"fuzz/", "fuzz0"};
  kv::Transaction writes;
  writes.compares = {
      kv::Compare{.key = "fuzz/a", .target = kv::CompareTarget::kValue, .value = "2"}};
  writes.then = {kv::PutOperation{.key = "fuzz/b", .value = "3", .previous = true},
                 kv::DeleteOperation{{"fuzz/c", ""}, true}, kv::RangeOperation{.range = all}};
  writes.otherwise = {kv::PutOperation{.key = "fuzz/d", .value = std::string(3000, 'v')}};
  writes.fences = {kv::Fence{"fuzz/lock", base::Revision(1)}};
  wait(client.write(writes));
  writes.fences.clear();
  const client::Outcome written = wait(client.write(writes));
  wait(client.resolve(written.session, written.sequence));
  wait(client.write({.then = {kv::CompactOperation{base::Revision(1)}}}));
  wait(client.write({.then = {kv::RetainOperation{{100'000, 0}}}}));
  kv::Transaction reads;
  reads.then = {kv::RangeOperation{.range = all, .limit = 5, .keys_only = true},
                kv::HistoryOperation{.key = "fuzz/a"}, kv::LeasesOperation{.keys = true}};
  wait(client.read(reads));
  wait(client.members());
  client::MemberChange remove;
  remove.kind = client::MemberChange::Kind::kRemove;
  remove.name = "nobody";
  wait(client.members(remove));
  wait(client.move_leader("nobody"));
  wait(client.close_session());
}

std::unique_ptr<net::RpcClient> connect(net::Loop& loop, const std::string& endpoint) {
  std::unique_ptr<net::RpcClient> rpc;
  (void)loop.wait(net::dial(loop, net::parse_address(endpoint).value(), 5000)
                      .then([&](std::shared_ptr<net::Socket> socket) {
                        rpc = net::RpcClient::make(loop, std::move(socket), {});
                      }),
                  kWaitMs);
  return rpc;
}

void use_tools(const std::string& endpoint) {
  net::Loop loop;
  const auto wait = [&](auto promise) { (void)loop.wait(promise.ignoreResult(), kWaitMs); };
  wait(client::status(loop, endpoint, 2000));
  wait(client::health(loop, endpoint, 2000));
  wait(client::traces(loop, endpoint, 2000));
  wait(client::fault(loop, endpoint, {}, 2000));
  wait(client::fault(loop, endpoint, {client::FaultChange::Kind::kClear, "", {}, 0}, 2000));
  client::SnapshotRequest request;
  request.write = [](std::string_view) { return base::Status::ok(); };
  wait(client::snapshot(loop, endpoint, std::move(request)));
  if (const auto rpc = connect(loop, endpoint)) {
    auto opened = rpc->bootstrap().castAs<schema::Holdfast>().snapshotRequest().send();
    (void)loop.wait(
        opened.getSnapshot().measureRequest().send().then([](auto&&) {}, [](kj::Exception&&) {}),
        5000);
  }
}

/// Makes the calls that use_library() does not cause. The client library uses other calls instead,
/// or makes these only after a long time.
void use_interface(const std::string& endpoint, std::uint32_t wait_ms) {
  net::Loop loop;
  const auto rpc = connect(loop, endpoint);
  if (rpc == nullptr) return;
  auto member = rpc->bootstrap().castAs<schema::Holdfast>();
  const auto wait = [&](auto promise) {
    (void)loop.wait(promise.ignoreResult().catch_([](kj::Exception&&) {}), kWaitMs);
  };
  auto identify = member.identifyRequest();
  identify.setToken("0123456789abcdef0123456789abcdef.1");
  identify.setUser("fuzz");
  wait(identify.send());
  auto leases = member.leasesRequest();
  leases.initIds(2).set(0, 12345);
  leases.setRenew(true);
  wait(leases.send());
  auto watch = member.watchRequest();
  watch.setReceiver(kj::heap<Receiver>());
  auto stream = watch.send().getStream();
  auto add = stream.addRequest();
  add.setWatch(1);
  add.initRequest().initRange().setBegin(bytes("fuzz/watched"));
  add.getRequest().setPrevious(true);
  wait(add.send());
  auto events = member.eventsRequest();
  events.initWatch().initRange().setBegin(bytes("fuzz/watched"));
  events.setWaitMs(wait_ms);
  const auto poll = events.send().ignoreResult().eagerlyEvaluate(nullptr);
  // Meanwhile the member reports its progress to the watch.
  loop.wait(loop.timer().afterDelay(600 * kj::MILLISECONDS), 2000);
  auto cancel = stream.cancelRequest();
  cancel.setWatch(1);
  wait(cancel.send());
}

using Ways = std::set<std::pair<std::uint64_t, std::uint16_t>>;  // interface and method

void note_calls(const Conversation& conversation, Ways& seen) {
  for (const Message& message : conversation.messages) {
    Reading reading(message);
    const auto root = reading.root();
    if (root.isCall()) seen.emplace(root.getCall().getInterfaceId(), root.getCall().getMethodId());
  }
}

}  // namespace

std::vector<Conversation> record_clients(cluster::Nodes& nodes, std::vector<std::string>& missing) {
  std::vector<std::uint16_t> ports;
  for (std::size_t i = 0; i < nodes.size(); ++i) ports.push_back(nodes.client_port(i));
  const std::size_t leader = nodes.leader().value_or(0);
  Taps taps(ports);
  use_library(taps.address(leader));
  use_library(taps.address((leader + 1) % ports.size()));
  for (std::size_t i = 0; i < ports.size(); ++i) {
    use_tools(taps.address(i));
    for (const std::uint32_t wait_ms : {1u, 200u, 3000u, 60'000u}) {
      use_interface(taps.address(i), wait_ms);
    }
  }
  std::vector<Conversation> conversations;
  Ways seen;
  for (auto& [from, stream] : taps.take()) {
    Conversation said{from.first, take_messages(stream)};
    if (said.messages.empty()) continue;
    note_calls(said, seen);
    conversations.push_back(std::move(said));
  }
  for (const capnp::InterfaceSchema each :
       {capnp::InterfaceSchema(capnp::Schema::from<schema::Holdfast>()),
        capnp::InterfaceSchema(capnp::Schema::from<schema::WatchStream>()),
        capnp::InterfaceSchema(capnp::Schema::from<schema::Snapshot>())}) {
    for (const auto method : each.getMethods()) {
      if (seen.contains({each.getProto().getId(), method.getOrdinal()})) continue;
      missing.emplace_back(method.getProto().getName().cStr());
    }
  }
  return conversations;
}

namespace {

/// A copy of the call with another question number.
Message renumbered(capnp::rpc::Message::Reader root, std::uint32_t question) {
  capnp::MallocMessageBuilder builder(root.totalSize().wordCount + 8);
  builder.setRoot(root);
  auto call = builder.getRoot<capnp::rpc::Message>().getCall();
  call.setQuestionId(question);
  // A member's calls go to the interface that the other side offers at the beginning of a
  // connection, which is the answer to question 0.
  call.initTarget().initPromisedAnswer().setQuestionId(0);
  return to_message(builder);
}

std::optional<std::string> kind_of(capnp::rpc::Message::Reader root) {
  if (!root.isCall() || root.getCall().getInterfaceId() != capnp::typeId<schema::Peer>()) return {};
  if (root.getCall().getMethodId() != 0) return "observe";
  const auto envelope =
      root.getCall().getParams().getContent().getAs<schema::Peer::DeliverParams>().getEnvelope();
  const auto body = envelope.getBody();
  auto words = kj::heapArray<capnp::word>(body.size() / sizeof(capnp::word));
  std::copy(body.begin(), body.begin() + words.size() * sizeof(capnp::word),
            words.asBytes().begin());
  capnp::FlatArrayMessageReader reader(words);
  const capnp::DynamicStruct::Reader read(reader.getRoot<schema::Body>());
  KJ_IF_MAYBE (field, read.which()) return std::string(field->getProto().getName().cStr());
  return {};
}

void keep(const Message& message, std::map<std::string, std::vector<PeerCall>>& calls) {
  constexpr std::size_t kMostOfAKind = 100;
  Reading reading(message);
  const auto kind = kind_of(reading.root());
  if (!kind || calls[*kind].size() >= kMostOfAKind) return;
  PeerCall call{renumbered(reading.root(), 0), 0};
  const Message other = renumbered(reading.root(), ~std::uint32_t{0});
  while (call.question_at < other.size() &&
         call.message[call.question_at] == other[call.question_at]) {
    ++call.question_at;
  }
  calls[*kind].push_back(std::move(call));
}

/// Changes the address under which the other members reach each member.
void move_peer_ports(cluster::Nodes& nodes, const std::function<std::string(std::size_t)>& to) {
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    const auto moved =
        nodes.holdfast({"member", "update", nodes.name(i), "--peer-address", to(i), "--force"});
    if (moved.exit_code != 0) std::fprintf(stderr, "%s", moved.err.c_str());
  }
}

/// Writes, and reads at a follower: at a time that has not come yet, and with a bound on how old
/// the state may be.
void write_and_read(cluster::Nodes& nodes, std::size_t follower) {
  net::Loop loop;
  client::Options options;
  options.endpoints = nodes.endpoints();
  auto writer = client::Client::make(loop, options);
  options.endpoints = {nodes.client_address(follower)};
  options.pinned = true;
  options.timeout_ms = 500;  // long enough for the follower to ask the leader
  auto reader = client::Client::make(loop, options);
  const auto wait = [&](kj::Promise<client::Outcome> promise) {
    client::Outcome outcome;
    (void)loop.wait(promise.then([&](client::Outcome&& told) { outcome = std::move(told); }),
                    kWaitMs);
    return outcome;
  };
  client::Outcome put;
  for (int i = 0; i < 40; ++i) {
    put = wait(writer.value()->put("fuzz/peers", std::string(5000, 'v')));
  }
  for (int i = 0; i < 2; ++i) {
    // This time has not come yet. So the follower has to tell the leader that a read waits for it.
    const base::HybridTime soon(put.header.time.milliseconds() + 400, 0);
    kv::Transaction now;
    now.then = {kv::RangeOperation{.range = {"fuzz/peers", ""}, .time = soon}};
    wait(reader.value()->read(now, client::Consistency::kSerializable, 1));
    now.then = {kv::RangeOperation{.range = {"fuzz/peers", ""}}};
    wait(reader.value()->read(now, client::Consistency::kSerializable, 1));
  }
}

/// Makes the members send messages of all kinds: one member falls behind, one loses its data, and
/// leaders are killed, paused and asked to hand over.
void live_through_everything(cluster::Nodes& nodes) {
  const auto leader = [&] { return nodes.leader().value_or(0); };
  const std::size_t behind = (leader() + 1) % nodes.size();
  nodes.kill(behind);
  for (int i = 0; i < 3; ++i) write_and_read(nodes, (leader() + 1) % nodes.size());
  nodes.start(behind);
  (void)nodes.wait_ready();
  nodes.holdfast({"move-leader", nodes.name(behind)});
  for (int i = 0; i < 6; ++i) {
    // One of the two remaining members may have fewer entries. It then pulls them before it stands
    // for election.
    const std::size_t old = leader();
    const std::size_t late = (old + 1) % nodes.size();
    nodes.signal(late, SIGSTOP);
    write_and_read(nodes, (old + 2) % nodes.size());
    nodes.kill(old);
    nodes.signal(late, SIGCONT);
    (void)nodes.wait_ready();
    nodes.start(old);
    (void)nodes.wait_ready();
  }
  nodes.holdfast({"move-leader", nodes.name((leader() + 1) % nodes.size())});
  (void)nodes.wait_ready();
  const std::size_t lost = (leader() + 1) % nodes.size();
  nodes.kill(lost);
  std::error_code ignored;
  std::filesystem::remove_all(nodes.data_dir(lost), ignored);
  nodes.start(lost);
  cluster::wait_until(3000, [] { return false; });  // meanwhile the others refuse it
  nodes.holdfast({"member", "replace", nodes.name(lost), "--wait"}, 60'000);
  (void)nodes.wait_ready();
}

}  // namespace

PeerCalls record_members(cluster::Nodes& nodes) {
  std::vector<std::uint16_t> ports;
  for (std::size_t i = 0; i < nodes.size(); ++i) ports.push_back(nodes.peer_port(i));
  Taps taps(ports);
  move_peer_ports(nodes, [&](std::size_t i) { return taps.address(i); });
  live_through_everything(nodes);
  move_peer_ports(nodes, [&](std::size_t i) { return nodes.peer_address(i); });
  // After this change of leader, all recorded messages have old terms, like any message that
  // arrives late.
  const std::size_t leader = nodes.leader().value_or(0);
  nodes.holdfast({"move-leader", nodes.name((leader + 1) % nodes.size())});
  (void)nodes.wait_ready();
  PeerCalls calls;
  calls.by_member.resize(nodes.size());
  std::set<std::string> seen;
  for (auto& [from, stream] : taps.take()) {
    auto& mine = calls.by_member[from.first];
    for (const Message& message : take_messages(stream)) keep(message, mine);
    for (const auto& [kind, messages] : mine) seen.insert(kind);
  }
  const capnp::StructSchema body = capnp::Schema::from<schema::Body>();
  for (const auto field : body.getUnionFields()) {
    const std::string kind = field.getProto().getName().cStr();
    if (!seen.contains(kind)) calls.missing.push_back(kind);
  }
  if (!seen.contains("observe")) calls.missing.emplace_back("observe");
  return calls;
}

}  // namespace fuzz

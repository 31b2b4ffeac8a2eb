#include "tests/client/fake_cluster.h"

#include <capnp/any.h>

#include "base/check.h"
#include "base/hash.h"
#include "client/call.h"
#include "schema/codec.h"

namespace client {

/// One client's transfer of the member's snapshot file.
class FakeMember::Snapshot final : public schema::Snapshot::Server {
 public:
  explicit Snapshot(FakeMember& member) : member_(member) {}
  kj::Promise<void> read(ReadContext context) override {
    const std::size_t at = next_++;
    const std::string& part = member_.snapshot.at(at);
    const Trouble trouble =
        at == member_.snapshot_trouble_at ? member_.snapshot_trouble : Trouble::kNone;
    if (trouble == Trouble::kHold) return kj::NEVER_DONE;
    if (trouble == Trouble::kDrop) {
      member_.loop_.post([member = &member_] { member->drop_connections(); });
      return kj::NEVER_DONE;
    }
    auto results = context.getResults();
    if (trouble == Trouble::kRefuse) {
      results.setCode(static_cast<std::uint16_t>(base::Code::kUnavailable));
      results.setDetail("as told");
      return kj::READY_NOW;
    }
    results.setData(kj::arrayPtr(reinterpret_cast<const kj::byte*>(part.data()), part.size()));
    results.setChecksum(base::hash64(trouble == Trouble::kAlter ? part + "x" : part));
    results.setDone(next_ == member_.snapshot.size());
    return kj::READY_NOW;
  }

 private:
  FakeMember& member_;
  std::size_t next_ = 0;
};

class FakeMember::Server final : public schema::Holdfast::Server {
 public:
  explicit Server(FakeMember& member) : member_(member) {}

  kj::Promise<void> status(StatusContext context) override {
    if (member_.frozen) return kj::NEVER_DONE;
    auto status = context.getResults().initStatus();
    write_header(status.initHeader());
    status.setName("n" + std::to_string(member_.id_));
    status.setRole(member_.leads ? "leader" : "follower");
    auto peers = status.initPeers(static_cast<unsigned>(member_.peers.size()));
    for (unsigned i = 0; i < peers.size(); ++i) peers[i].setClientAddress(member_.peers[i]);
    damage(context.getResults());
    return member_.before_status ? member_.before_status() : kj::READY_NOW;
  }

  /// Answers that every lease has 10 s left.
  kj::Promise<void> leases(LeasesContext context) override {
    if (member_.frozen) return kj::NEVER_DONE;
    ++member_.lease_questions;
    if (member_.submit == Submit::kHold) return kj::NEVER_DONE;
    auto results = context.getResults();
    if (!member_.leads) {
      results.setCode(static_cast<std::uint16_t>(base::Code::kNotLeader));
      results.setLeaderAddress(member_.leader_hint);
      return kj::READY_NOW;
    }
    const auto ids = context.getParams().getIds();
    auto leases = results.initLeases(ids.size());
    for (unsigned i = 0; i < leases.size(); ++i) {
      leases[i].setId(ids[i]);
      leases[i].setTtlMs(10'000);
      leases[i].setLeftMs(10'000);
    }
    damage(context.getResults());
    return member_.loop_.timer().afterDelay(member_.leases_after_ms * kj::MILLISECONDS);
  }

  kj::Promise<void> snapshot(SnapshotContext context) override {
    write_header(context.getResults().initHeader());
    context.getResults().setSnapshot(kj::heap<Snapshot>(member_));
    return kj::READY_NOW;
  }

  kj::Promise<void> submit(SubmitContext context) override {
    if (member_.frozen) return kj::NEVER_DONE;
    auto calls = context.getParams().getCalls();
    member_.batches.push_back(calls.size());
    const auto seen = context.getParams().getSeen();
    member_.seen.applied = base::Index(seen.getApplied());
    member_.seen.generation = seen.getGeneration();
    member_.seen.hash.value = seen.getHash();
    member_.seen.time = base::HybridTime(seen.getTime());
    const Submit how = member_.submit;
    if (member_.times > 0 && --member_.times == 0) member_.submit = Submit::kServe;
    KJ_REQUIRE(how != Submit::kThrowIfMany || calls.size() == 1, "the reply is too large");
    auto outcomes = context.getResults().initOutcomes(calls.size());
    for (unsigned i = 0; i < calls.size(); ++i) answer(how, calls[i], outcomes[i]);
    context.getResults().setCallsLetIn(member_.calls_let_in);
    damage(context.getResults());
    if (how == Submit::kHold) return kj::NEVER_DONE;
    if (how == Submit::kApplyAndDrop) {
      // Posted to the loop, because this code runs inside the connection that drop_connections()
      // ends.
      member_.loop_.post([member = &member_] { member->drop_connections(); });
      return kj::NEVER_DONE;
    }
    return member_.before_outcomes ? member_.before_outcomes() : kj::READY_NOW;
  }

 private:
  /// Damages the answer as a flipped bit on the wire may do: its first pointer then leads to a list
  /// of the wrong type.
  void damage(capnp::AnyStruct::Builder answer) {
    if (member_.damaged == 0) return;
    --member_.damaged;
    answer.getPointerSection()[0].initAs<capnp::List<bool>>(3);
  }

  void write_header(schema::HeaderMessage::Builder to) {
    to.setCluster(member_.cluster);
    to.setMember(member_.id_);
    to.setTerm(member_.term);
    to.setRevision(member_.state_.revision);
    to.setGeneration(3);
    to.setApplied(member_.state_.revision);
    to.setHash(member_.state_.revision * 7);
    to.setTime(member_.state_.revision << 16);
  }

  void fail(schema::Outcome::Builder to, base::Code code) {
    to.setCode(static_cast<std::uint16_t>(code));
    to.setDetail("as told");
    to.setLeaderAddress(member_.leader_hint);
  }

  void answer(Submit how, schema::Call::Reader call, schema::Outcome::Builder to) {
    write_header(to.initHeader());
    note(call);
    if (how == Submit::kRefuse || how == Submit::kHold) return fail(to, member_.code);
    const bool anyone = call.isRead() && call.getRead().getSerializable();
    if (!member_.leads && !anyone) return fail(to, base::Code::kNotLeader);
    apply(call, to);
    if (how == Submit::kApplyAndFail) fail(to, member_.code);
    if (how == Submit::kApplyOnly) to.getResult().initResults(0);
  }

  void note(schema::Call::Reader call) {
    member_.calls.emplace_back(kj::str(call).cStr());
    if (call.isRead()) ++member_.reads;
    if (!call.isWrite()) return;
    auto write = call.getWrite();
    auto then = write.getTransaction().getThen();
    std::string key;
    if (then.size() > 0 && then[0].isPut())
      key.assign(then[0].getPut().getKey().asChars().begin(),
                 then[0].getPut().getKey().asChars().end());
    member_.writes.push_back({write.getSession(), write.getSequence(), write.getAcknowledgedBelow(),
                              key, call.getTrace()});
  }

  void apply(schema::Call::Reader call, schema::Outcome::Builder to) {
    FakeState& state = member_.state_;
    if (call.isOpenSession()) {
      state.sessions.insert(++state.last_session);
      to.setSession(state.last_session);
    } else if (call.isCloseSession()) {
      state.sessions.erase(call.getCloseSession());
    } else if (call.isWrite()) {
      write(call.getWrite(), to);
    } else {
      read(call.getRead(), to);
    }
  }

  void write(schema::Write::Reader write, schema::Outcome::Builder to) {
    FakeState& state = member_.state_;
    if (!state.keeps_sessions || !state.sessions.contains(write.getSession()))
      return fail(to, base::Code::kUnknownSession);
    const auto id = std::make_pair(write.getSession(), write.getSequence());
    const auto before = state.applied.find(id);
    if (before != state.applied.end()) {
      ++state.repeated;
      to.setRepeated(true);
    } else if (write.getSeal()) {
      return fail(to, base::Code::kSealed);
    } else {
      state.applied[id] = ++state.revision;
      auto transaction = schema::read(write.getTransaction());
      CHECK(transaction.is_ok());
      for (const auto& operation : transaction.value().then)
        if (const auto* put = std::get_if<kv::PutOperation>(&operation))
          state.values[put->key] = put->value;
    }
    kv::TransactionResult result;
    result.succeeded = true;
    result.revision = base::Revision(state.applied[id]);
    result.results.push_back(kv::PutResult{});
    schema::write(result, to.initResult());
  }

  void read(schema::Read::Reader read, schema::Outcome::Builder to) {
    auto transaction = schema::read(read.getTransaction());
    CHECK(transaction.is_ok());
    kv::TransactionResult result;
    result.succeeded = true;
    for (const kv::Operation& operation : transaction.value().then) {
      kv::RangeResult range;
      const auto& key = std::get<kv::RangeOperation>(operation).range.begin;
      const auto found = member_.state_.values.find(key);
      if (found != member_.state_.values.end()) {
        kv::KeyValue item;
        item.key = key;
        item.value = found->second;
        range.items.push_back(item);
        range.count = 1;
      }
      result.results.push_back(range);
    }
    schema::write(result, to.initResult());
  }

  FakeMember& member_;
};

FakeMember::FakeMember(net::Loop& loop, FakeState& state, std::uint64_t id)
    : loop_(loop), state_(state), id_(id) {
  start();
}

FakeMember::~FakeMember() = default;

std::string FakeMember::address() const {
  return "127.0.0.1:" + std::to_string(port_);
}

void FakeMember::start() {
  auto listener = net::Listener::listen(
      loop_, net::Address{"127.0.0.1", port_}, 64, [this](std::shared_ptr<net::Socket> socket) {
        ++connections;
        served_.push_back(net::serve_rpc(loop_, std::move(socket), kj::heap<Server>(*this),
                                         net::ConnectionLimits{})
                              .eagerlyEvaluate([](kj::Exception&&) {}));
      });
  CHECK(listener.is_ok(), listener.status().to_string());
  listener_ = std::move(listener).value();
  port_ = listener_->port();
}

void FakeMember::stop() {
  listener_.reset();
  drop_connections();
}

void FakeMember::drop_connections() {
  served_.clear();
}

}  // namespace client

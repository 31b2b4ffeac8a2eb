// Simulates a member whose memory fails: it sends wrong numbers under its right identity to real
// members. Every numeric field of schema/peer.capnp gets values that no honest member can reach.
// The receivers must go on, and must not keep such a number (docs/rationale.md).
//
// The test finds the fields by reflection, so a new field is tested without a change here.
#include <capnp/message.h>
#include <capnp/serialize.h>
#include <fcntl.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <algorithm>
#include <map>
#include <set>

#include "net/peer/codec.h"
#include "raft/bounds.h"
#include "schema/peer.capnp.h"
#include "storage/log/identity.h"
#include "storage/volume/files.h"
#include "tests/schema/false_numbers.h"
#include "tests/server/running_node.h"

namespace server::testing {
namespace {

using ::schema::testing::with_false_numbers;

/// Computes the entries' chain hashes again, so that they fit the wrong numbers. A member that
/// makes entries with wrong numbers would send such hashes.
void mend_chain(schema::Body::Builder body) {
  if (!body.isAppendEntries()) return;
  base::ChainHash hash{body.getAppendEntries().getPreviousHash()};
  for (auto each : body.getAppendEntries().getEntries()) {
    raft::Entry entry;
    entry.term = base::Term(each.getTerm());
    entry.index = base::Index(each.getIndex());
    entry.kind = static_cast<raft::EntryKind>(each.getKind());
    entry.time = base::HybridTime(each.getTime());
    const auto payload = each.getPayload().asChars();
    entry.payload = std::string(payload.begin(), payload.size());
    hash = raft::chain_hash(hash, entry);
    each.setHash(hash.value);
  }
}

class ConfusedPeer : public ::testing::Test {
 protected:
  static constexpr std::size_t kSender = 2;

  ConfusedPeer() {
    for (std::size_t i = 0; i < 3; ++i) ports_.push_back(free_port());
    log_fd_ = ::open((logs_.path() + "/lines").c_str(), O_CREAT | O_APPEND | O_WRONLY, 0600);
    start_all();
  }
  ~ConfusedPeer() override {
    nodes_.clear();
    ::close(log_fd_);
  }

  void start_all() {
    for (std::size_t i = 0; i < 3; ++i) {
      Config config = loopback_config(i, ports_, directories_[i].path());
      config.log_level = LogLevel::kWarn;
      nodes_[i] = std::make_unique<RunningNode>(std::move(config), log_fd_);
    }
  }
  Caller caller(std::size_t i) { return {loop_, nodes_.at(i)->client_port()}; }

  /// Writes a key at the member that leads. Repeats that while the members still elect a leader.
  void write(const std::string& key) {
    for (int attempt = 0; attempt < 600; ++attempt) {
      for (const auto& [i, node] : nodes_) {
        Caller client = caller(i);
        const Answer session = client.open_session();
        if (session.code != base::Code::kOk) continue;
        if (client.put(session.session, 1, key, "value").code == base::Code::kOk) return;
      }
      loop_.wait(loop_.timer().afterDelay(100 * kj::MILLISECONDS), 1000);
    }
    FAIL() << "nothing can be written";
  }

  /// Stops the third member. From now on the test sends messages under its identity.
  void take_its_place() {
    const std::string member = directories_[kSender].path() + "/member";
    const Config config = nodes_.at(kSender)->config();
    cluster_ = config.cluster;
    raft::Message& as = honest_;
    as.from = config.self;
    as.incarnation = storage::read_identity(member).value()->incarnation;
    nodes_.erase(kSender);
    as.opening = storage::read_opening(member).value().value();
    for (const auto& [i, node] : nodes_) {
      openings_[i] = storage::read_opening(directories_[i].path() + "/member").value().value();
    }
    as.durable = {as.opening.epoch, 100};
    as.recovered = {as.opening.epoch, 0};
    ASSERT_TRUE(caller(0).wait_for_status([&](schema::MemberStatusMessage::Reader status) {
      as.term = base::Term(status.getHeader().getTerm());
      commit_ = base::Index(status.getCommit());
      return commit_.value > 0;
    }));
  }

  /// One honest message of each kind, as the stopped member could send it.
  std::vector<raft::MessageBody> honest_bodies() const {
    const base::Term before(honest_.term.value - 1);
    raft::ProgressReport progress{commit_, commit_, commit_, commit_};
    auto entry = std::make_shared<raft::Entry>();
    entry->term = honest_.term;
    entry->index = commit_.next();
    entry->time = base::HybridTime(std::uint64_t{1'700'000'000'000}, std::uint16_t{0});
    raft::AppendEntries append;
    append.previous_index = commit_;
    append.previous_term = before;
    append.entries = {entry};
    append.commit = commit_;
    raft::PullReply pulled;
    pulled.previous_index = commit_;
    pulled.entries = {entry};
    pulled.last_index = commit_.next();
    pulled.last_term = honest_.term;
    raft::InstallSnapshot install;
    install.transfer = 1;
    install.snapshot = {commit_.next(), before, {}, entry->time, ""};
    install.data = std::make_shared<const std::string>("data");
    const raft::RoundToken round{honest_.term, honest_.opening.epoch, 1};
    return {raft::RequestVote{false, true, commit_, before},
            raft::RequestVote{true, false, commit_, before},
            raft::RequestVoteReply{false, true, commit_, before},
            append,
            raft::AppendEntriesReply{true, commit_, commit_, false, false, progress},
            raft::Heartbeat{commit_, round, base::Index(), progress},
            raft::HeartbeatReply{round, true, progress},
            raft::TimeoutNow{},
            raft::Refusal{raft::RefusalReason::kRolledBack, {}},
            install,
            raft::InstallSnapshotReply{1, commit_, 1, false, progress},
            raft::Pull{commit_, before, {}},
            pulled,
            raft::ReadIndexRequest{1},
            raft::ReadIndexReply{1, base::Code::kOk, commit_},
            raft::WantTime{entry->time}};
  }

  schema::Peer::Client peer(std::size_t i) {
    auto& client = links_[i];
    if (client == nullptr) {
      EXPECT_TRUE(loop_.wait(net::dial(loop_, {"127.0.0.1", ports_[i]}, 5000)
                                 .then([&](std::shared_ptr<net::Socket> socket) {
                                   client = net::RpcClient::make(loop_, std::move(socket), {});
                                 }),
                             10'000));
    }
    return client->bootstrap().castAs<schema::Peer>();
  }

  /// Sends the message to both other members. If it names no receiver, each gets it under its own
  /// name. `seals`: with a valid checksum.
  void deliver(schema::Envelope::Reader envelope, bool seals = true) {
    for (const auto& [i, node] : nodes_) {
      auto request = peer(i).deliverRequest();
      request.setEnvelope(envelope);
      if (envelope.getTo() == 0) {
        request.getEnvelope().setTo(node->config().self.value);
        // Names the receiver's opening. Otherwise the receiver would ignore messages that are
        // replies.
        request.getEnvelope().getToOpening().setEpoch(openings_[i].epoch);
        request.getEnvelope().getToOpening().setNonce(openings_[i].nonce);
      }
      if (seals) {
        request.getEnvelope().setChecksum(net::peer::checksum(request.getEnvelope().asReader()));
      }
      answers_->add(request.send().ignoreResult());
    }
  }
  void deliver(const raft::Message& message, schema::Body::Reader body) {
    capnp::MallocMessageBuilder builder;
    auto envelope = builder.initRoot<schema::Envelope>();
    net::peer::encode(message, cluster_, envelope);
    capnp::MallocMessageBuilder whole;
    whole.setRoot(body);
    envelope.setBody(capnp::messageToFlatArray(whole).asBytes());
    deliver(envelope);
  }

  /// Sends the message many times, each time with another wrong number in it. With `in_new_terms`,
  /// each message has a new term, as from a member that was just elected.
  void confuse(const raft::MessageBody& body, bool in_new_terms) {
    raft::Message message = honest_;
    message.body = body;
    capnp::MallocMessageBuilder builder;
    auto envelope = builder.initRoot<schema::Envelope>();
    net::peer::encode(message, cluster_, envelope);
    const auto bytes = envelope.getBody();
    auto words = kj::heapArray<capnp::word>(bytes.size() / sizeof(capnp::word));
    std::copy(bytes.begin(), bytes.end(), words.asBytes().begin());
    capnp::FlatArrayMessageReader reader(words);
    const auto honest = reader.getRoot<schema::Body>();
    kinds_.insert(static_cast<unsigned>(honest.which()));
    numbers_ += with_false_numbers<schema::Body>(honest, [&](schema::Body::Builder said) {
      if (in_new_terms) message.term = honest_.term = honest_.term.next();
      deliver(message, said.asReader());
      mend_chain(said);
      deliver(message, said.asReader());
    });
    await_answers();
  }

  /// Waits until the members have handled everything that was sent.
  void await_answers() {
    EXPECT_TRUE(loop_.wait(kj::joinPromises(answers_->releaseAsArray()), 30'000)) << "no answer";
  }

  void confuse_envelopes() {
    raft::Message message = honest_;
    message.body = honest_bodies()[5];
    capnp::MallocMessageBuilder builder;
    auto envelope = builder.initRoot<schema::Envelope>();
    net::peer::encode(message, cluster_, envelope);
    numbers_ += with_false_numbers<schema::Envelope>(envelope.asReader(),
                                                     [&](schema::Envelope::Builder said) {
                                                       deliver(said.asReader());
                                                       deliver(said.asReader(), false);
                                                     });
  }

  void confuse_rows() {
    capnp::MallocMessageBuilder builder;
    auto row = builder.initRoot<schema::ObserverRows>().initRows(1)[0];
    row.setObserver(honest_.from.value);
    row.setEpoch(honest_.opening.epoch);
    row.setSequence(1'000'000);
    row.initPeers(1)[0].setMember(nodes_.at(0)->config().self.value);
    const auto honest = builder.getRoot<schema::ObserverRows>().asReader();
    numbers_ +=
        with_false_numbers<schema::ObserverRows>(honest, [&](schema::ObserverRows::Builder said) {
          capnp::MallocMessageBuilder whole;
          whole.setRoot(said.asReader());
          const auto words = capnp::messageToFlatArray(whole);
          const auto text = words.asChars();
          for (const auto& [i, node] : nodes_) {
            auto request = peer(i).observeRequest();
            request.setCluster(cluster_.value);
            request.setFrom(honest_.from.value);
            request.setTo(node->config().self.value);
            request.setChecksum(net::peer::rows_checksum({text.begin(), text.size()}));
            request.setRows(words.asBytes());
            answers_->add(request.send().ignoreResult());
          }
        });
    await_answers();
  }

  void expect_sound_members() {
    for (const auto& [i, node] : nodes_) {
      EXPECT_TRUE(caller(i).wait_for_status([&](schema::MemberStatusMessage::Reader status) {
        return !status.getQuarantined() && status.getLeader() != 0;
      })) << node->config().name;
      EXPECT_TRUE(caller(i).status_is([&](schema::MemberStatusMessage::Reader status) {
        return status.getHeader().getTerm() < honest_.term.value + 1000 &&
               status.getCommit() < commit_.value + 1000;
      })) << node->config().name
          << " has kept a wrong number";
    }
  }

  /// How many warnings and errors about the sender each member has logged: "LEVEL MEMBER" to count.
  /// The real member is stopped. What is said of that comes after a time, and does not count.
  std::map<std::string, int> lines_about_sender() const {
    const std::string text = storage::read_file(logs_.path() + "/lines")->value_or("");
    std::map<std::string, int> found;
    for (std::size_t at = 0; at < text.size();) {
      const std::size_t end = std::min(text.find('\n', at), text.size());
      const std::string line = text.substr(at, end - at);
      at = end + 1;
      const bool complains = line.find("peer=\"n3\"") != std::string::npos &&
                             line.find("condition") == std::string::npos &&
                             line.find("cannot reach a member") == std::string::npos;
      for (const char* level : {"warn", "error"}) {
        const std::size_t place = line.find(std::string(" ") + level + " ");
        if (complains && place != std::string::npos) {
          ++found[line.substr(place + 1, line.find(':', place) - place - 1)];
        }
      }
    }
    return found;
  }

  net::Loop loop_;
  TemporaryDirectory directories_[3], logs_;
  std::vector<std::uint16_t> ports_;
  std::map<std::size_t, std::unique_ptr<RunningNode>> nodes_;
  std::map<std::size_t, std::unique_ptr<net::RpcClient>> links_;
  int log_fd_ = -1;
  base::ClusterId cluster_;
  raft::Message honest_;  // the fields that all of its messages share
  base::Index commit_;
  std::map<std::size_t, base::Opening> openings_;  // the openings of the members that run
  using Answers = kj::Vector<kj::Promise<void>>;
  std::unique_ptr<Answers> answers_ = std::make_unique<Answers>();
  std::size_t numbers_ = 0;
  std::set<unsigned> kinds_;
};

TEST_F(ConfusedPeer, HarmsNobodyWhateverItsNumbers) {
  write("before");
  take_its_place();
  for (const bool in_new_terms : {false, true}) {
    for (const raft::MessageBody& body : honest_bodies()) confuse(body, in_new_terms);
    confuse_envelopes();
    confuse_rows();
  }
  EXPECT_EQ(kinds_.size(), capnp::Schema::from<schema::Body>().getUnionFields().size())
      << "schema/peer.capnp has a kind of message that this test does not send";
  EXPECT_GT(numbers_, 200u);
  for (int i = 0; i < 6000 && !lines_about_sender().contains("warn n1"); ++i) ::usleep(10'000);
  EXPECT_EQ(lines_about_sender().count("warn n1"), 1u)
      << "n1 should log a warning about the sender";
  for (const auto& [who, count] : lines_about_sender()) {
    EXPECT_LE(count, 1) << who << " writes more than a line a minute about one peer";
  }
  links_.clear();
  write("after");
  expect_sound_members();

  nodes_.clear();
  start_all();
  write("after the restart");
  expect_sound_members();
}

}  // namespace
}  // namespace server::testing
